package pipeline

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/safesql"
)

var modeParameter = ext.Parameter{Name: "mode", Type: types.Text,
	Comment: "Of files: `append` (default) loads each record once, and `mirror` replaces the target's rows whenever the files change."}

// setMode applies the parameter mode, before the alterable properties. A mirror stops at a bad row unless those say otherwise.
func (p *pipeline) setMode(mode any, properties ext.Row) error {
	if mode == nil {
		return nil
	}
	name, err := choice("mode", ext.Row{mode}.Text(0), "append", "mirror")
	switch mirror := name == "mirror"; {
	case err != nil || mirror == p.Mirror:
		return err
	case !mirror:
		return invalid("a mirror cannot become a pipeline that appends").WithHint("Drop it, and create another.")
	case p.Files == "":
		return invalid("mode mirror applies only to files")
	}
	p.Mirror, p.Stop, p.position = true, properties[alterableIndex(errorsParameter)] == nil && p.NewColumns != load.Quarantine, ""
	return nil
}

// checkMirror refuses a target in which a mirror would remove the rows of others.
func (p *pipeline) checkMirror(s ext.Session, target *desc.Relation) error {
	if !p.Mirror {
		return nil
	}
	if err := needPrivilege(s, target, "DELETE"); err != nil {
		return err
	}
	if installed, err := ext.Installed(s, extension); err != nil {
		return err
	} else if installed {
		sources, _, err := writers(s)
		if err != nil {
			return err
		} else if sources[target.OID] > int(min(p.id, 1)) {
			return invalid("a mirror cannot share \"%s\" with another pipeline", target.Name)
		}
	}
	referring, err := s.System("SELECT conname FROM pg_constraint WHERE confrelid = $1 AND conrelid <> $1 LIMIT 1", target.OID)
	if len(referring) > 0 && !p.Upsert {
		return invalid("a mirror would delete all rows of \"%s\", to which foreign key \"%s\" refers", target.Name, referring[0].Text(0)).
			WithHint("With upsert => true it updates rows in place, and deletes only those that the files lack.")
	}
	return err
}

// replaceRows prepares a load to replace all rows of its target. prune has to be called after it.
func replaceRows(s ext.Session, l *load.Loader) (prune func() error, err error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	run := func(input *ext.Input, sql safesql.SQL) error {
		_, err := s.Run(ext.Query{SQL: sql.String(), UserSQL: true, Input: input})
		return err
	}
	target, key := ext.RelationName(snapshot, l.Target), load.PrimaryKey(l.Target)
	if !l.Upsert {
		return func() error { return nil }, run(nil, safesql.Format("DELETE FROM %s", target))
	}
	names, keys := safesql.Idents(key), safesql.Text("pg_temp.mirrored_keys")
	l.Write = func(b *load.Batch, _ []int32, input *ext.Input) (load.Written, error) {
		written, err := l.Store(b, b.Op)
		if err != nil {
			return written, err
		}
		rows, columns, err := l.Source(b.Columns)
		if i := slices.IndexFunc(key, func(name string) bool { return !slices.Contains(columns, name) }); i >= 0 && err == nil {
			err = pgerr.Newf(pgerr.NotNullViolation, "a record lacks column \"%s\" of the primary key", key[i])
		}
		if err == nil {
			err = run(input, safesql.Format("INSERT INTO %s SELECT %s FROM %s q", keys, names, rows))
		}
		return written, err
	}
	equal := safesql.Map(key, func(name string) safesql.SQL { return safesql.Format("k.%[1]s = t.%[1]s", safesql.Ident(name)) })
	prune = func() error {
		return run(nil, safesql.Format("DELETE FROM %s t WHERE NOT EXISTS (SELECT FROM %s k WHERE %s)", target, keys, safesql.Join(equal, " AND ")))
	}
	return prune, run(nil, safesql.Format("CREATE TEMPORARY TABLE %s ON COMMIT DROP AS SELECT %s FROM %s WITH NO DATA", keys, names, target))
}
