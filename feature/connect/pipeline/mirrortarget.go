package pipeline

import (
	"cmp"
	"maps"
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
func (p *pipeline) setMode(mode any) error {
	if p.Mirror { // any property may change the rows
		p.position = ""
	}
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
	p.Mirror, p.Stop, p.StopsByDefault, p.position = true, true, true, ""
	return nil
}

// checkMirror refuses a target in which a mirror would remove the rows of others.
func (p *pipeline) checkMirror(s ext.Session, target *desc.Relation) error {
	if !p.Mirror {
		return nil
	}
	if target.Kind != desc.Table {
		return pgerr.New(pgerr.WrongObjectType, "the target of a mirror must be a table")
	}
	if err := cmp.Or(needPrivilege(s, target, "DELETE"), s.Install(extension)); err != nil {
		return err
	}
	// The target's descendants lose rows too, and a pipeline into one of its ancestors may give it some.
	related, err := s.System(`WITH RECURSIVE below (oid) AS (SELECT $1::oid UNION SELECT inhrelid FROM pg_inherits JOIN below ON inhparent = oid),
			above (oid) AS (SELECT $1::oid UNION SELECT inhparent FROM pg_inherits JOIN above ON inhrelid = oid)
		SELECT oid, (SELECT min(conname) FROM pg_constraint WHERE confrelid = r.oid AND conrelid NOT IN (TABLE above UNION TABLE below))
		FROM (TABLE above UNION TABLE below) r`, target.OID)
	if err != nil {
		return err
	}
	sources, _, err := writers(s)
	others := -int(min(p.id, 1))
	for _, r := range related {
		if others += sources[types.OID(r.Int(0))]; r[1] != nil && !p.Upsert {
			return invalid("a mirror would delete all rows of \"%s\", to which foreign key \"%s\" refers", target.Name, r.Text(1)).
				WithHint("With upsert => true it updates rows in place, and deletes only those that the files lack.")
		}
	}
	if others > 0 {
		return invalid("a mirror cannot share \"%s\" with another pipeline", target.Name)
	}
	return err
}

// replace replaces the rows of the target, and the pipeline's rejected rows, by those that loadAll gives a loader.
func (x *mirrorSource) replace(s ext.Session, l *load.Loader, loadAll func(*load.Loader) error) error {
	snapshot, err := s.Catalog()
	if err == nil && l.Errors != nil {
		err = runAsOwner(s, nil, safesql.Format("DELETE FROM %s WHERE pipeline = %s", ext.RelationName(snapshot, l.Errors), safesql.Literal(x.name)))
	}
	if err != nil {
		return err
	}
	m := &merger{s: s, target: ext.RelationName(snapshot, l.Target), key: load.PrimaryKey(l.Target), batches: map[string]int{}}
	if !l.Upsert {
		if err := runAsOwner(s, nil, safesql.Format("DELETE FROM %s", m.target)); err != nil {
			return err
		}
		return loadAll(l)
	}
	if err := m.collectKeys(l.Options, loadAll); err != nil {
		return err
	}
	x.filled = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(x.filled, maps.Keys(m.batches)))))
	// A deleted row may free a unique value for another, but one of a hierarchy may still be referred to.
	steps := []func() error{m.prune, func() error { return m.resetOmitted(l.Target, x.filled) }, func() error { return loadAll(l) }}
	if slices.ContainsFunc(l.Target.ForeignKeys, func(k desc.ForeignKey) bool { return k.Target == l.Target.OID }) {
		steps = append(steps[1:], m.prune)
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return m.checkKeys(l)
}

func runAsOwner(s ext.Session, input *ext.Input, sql safesql.SQL) error {
	_, err := s.Run(ext.Query{SQL: sql.String(), UserSQL: true, Input: input})
	return err
}

// merger has the keys of the files' records in a temporary table, each with the names of the columns that its record has.
type merger struct {
	s       ext.Session
	target  safesql.SQL
	key     []string
	batches map[string]int // by column: how many have it
	total   int
}

func (m *merger) sameKey() safesql.SQL {
	return safesql.Join(safesql.Map(m.key, func(name string) safesql.SQL { return safesql.Format("k.%[1]s = t.%[1]s", safesql.Ident(name)) }), " AND ")
}

// collectKeys reads the files once without writing to the target.
func (m *merger) collectKeys(o load.Options, loadAll func(*load.Loader) error) error {
	o.Errors, o.NewColumns = nil, load.Ignore
	l, names := load.New(m.s, o), safesql.Idents(m.key)
	l.Write = func(b *load.Batch, _ []int32, input *ext.Input) (load.Written, error) {
		rows, columns, err := l.Source(b.Columns)
		if i := slices.IndexFunc(m.key, func(name string) bool { return !slices.Contains(columns, name) }); i >= 0 && err == nil {
			err = pgerr.Newf(pgerr.NotNullViolation, "a record lacks column \"%s\" of the primary key", m.key[i])
		}
		if err != nil {
			return load.Written{}, err
		}
		m.total++
		for _, name := range columns {
			m.batches[name]++
		}
		return load.Written{}, runAsOwner(m.s, input, safesql.Format("INSERT INTO pg_temp.mirrored SELECT %s, ARRAY[%s] FROM %s q",
			names, safesql.Join(safesql.Map(columns, safesql.Literal), ", "), rows))
	}
	err := runAsOwner(m.s, nil, safesql.Format(`CREATE TEMPORARY TABLE pg_temp.mirrored ON COMMIT DROP AS
		SELECT %s, NULL::pg_catalog.text[] AS "#columns" FROM %s WITH NO DATA`, names, m.target))
	if err != nil {
		return err
	}
	return loadAll(l)
}

func (m *merger) prune() error {
	return runAsOwner(m.s, nil, safesql.Format("DELETE FROM %s t WHERE NOT EXISTS (SELECT FROM pg_temp.mirrored k WHERE %s)", m.target, m.sameKey()))
}

// resetOmitted gives the columns that records have had their defaults, in the rows whose records lack them now.
func (m *merger) resetOmitted(target *desc.Relation, filled []string) error {
	for _, name := range filled {
		if n, _ := target.Column(name); n <= 0 || m.batches[name] == m.total {
			continue
		}
		err := runAsOwner(m.s, nil, safesql.Format(`UPDATE %s t SET %s = DEFAULT FROM pg_temp.mirrored k WHERE %s AND %s <> ALL (k."#columns")`,
			m.target, safesql.Ident(name), m.sameKey(), safesql.Literal(name)))
		if err != nil {
			return err
		}
	}
	return nil
}

// checkKeys fails if rows were stored under other keys than those by which the old ones were deleted.
func (m *merger) checkKeys(l *load.Loader) error {
	query := safesql.Format("SELECT pg_catalog.count(*) FROM pg_temp.mirrored k WHERE NOT EXISTS (SELECT FROM %s t WHERE %s)", m.target, m.sameKey())
	_, err := m.s.Run(ext.Query{SQL: query.String(), UserSQL: true, Each: func(r ext.Row) error {
		if r.Int(0) <= l.Rejected+l.Filtered || l.Transform != "" && l.Rejected > 0 { // one record may have several rows
			return nil
		}
		return pgerr.Newf(pgerr.DataException, "rows of \"%s\" have other keys than their records", l.Target.Name).
			WithHint("If a trigger changes the key, compute it in a transform instead.")
	}})
	return err
}
