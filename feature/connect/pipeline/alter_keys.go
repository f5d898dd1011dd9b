package pipeline

import (
	"reflect"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/apply"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types/safesql"
)

// An automatic copy gives a target the keys of its source. Before a resync, that is up to the user.

// keys returns the source's key before and after, by the names of records, and whether it has other columns.
func keys(changes []*columnChange) (before, after []string, changed bool) {
	for _, c := range changes {
		was, is := c.before != nil && c.before.Key, c.after != nil && c.after.Key
		if changed = changed || was != is; was {
			before = append(before, c.name)
		}
		if is {
			after = append(after, c.name)
		}
	}
	return before, after, changed
}

func (a *alteration) errKey(changes []*columnChange, cause error) error {
	if cause != nil && !isRefusal(pgerr.Of(cause)) {
		return cause
	}
	var key []string
	for _, c := range changes {
		if c.after != nil && c.after.Key {
			key = append(key, c.after.Name)
		}
	}
	e := a.drift("its key is now (%s)", strings.Join(key, ", ")).
		WithHint("Give the target that key, and call datapunk.resync_pipeline for foreign table \"%s\".", a.foreign.Name)
	if cause != nil {
		e.Detail = pgerr.Of(cause).Message
	}
	return e
}

// dropKey drops the target's primary key if it is the source's former one.
func (a *alteration) dropKey(changes []*columnChange) error {
	former, _, changed := keys(changes)
	target, err := relation(a.s, a.m.target, "target")
	if err != nil || !changed || !a.m.state.Automatic {
		return err
	}
	primary := load.PrimaryKey(target)
	switch mirrors := a.m.Transform+a.m.Scope == "" && !a.shared && len(primary) == len(former) &&
		!slices.ContainsFunc(former, func(name string) bool {
			return !slices.ContainsFunc(primary, func(other string) bool { return strings.EqualFold(name, other) })
		}); {
	case former == nil:
		a.needsKey = mirrors
		return nil
	case !mirrors:
		return a.errKey(changes, nil)
	}
	name := target.Uniques[slices.IndexFunc(target.Uniques, func(u desc.Unique) bool { return u.Primary })].Name
	if err := a.exec(a.m.target, safesql.Format("DROP CONSTRAINT %s", safesql.Ident(name))); err != nil {
		return a.errKey(changes, err)
	}
	a.needsKey = true
	return nil
}

// addKey adds the source's new key, once the target has its columns.
func (a *alteration) addKey(changes []*columnChange) error {
	_, key, _ := keys(changes)
	if !a.needsKey || key == nil {
		return nil
	}
	add := func() error { return a.exec(a.m.target, safesql.Format("ADD PRIMARY KEY (%s)", safesql.Idents(key))) }
	err := add()
	if err != nil && pgerr.Of(err).Code[:2] == "23" {
		err = a.withoutRows(err, add)
	}
	if err != nil {
		return a.errKey(changes, err)
	}
	return nil
}

// withoutRows repeats a statement that has failed for rows which the copy cannot match with the source's anyway. It deletes them,
// unless other tables refer to them or they have columns of the target's own.
func (a *alteration) withoutRows(failure error, again func() error) error {
	snapshot, err := a.s.Catalog()
	if err != nil {
		return err
	}
	target := snapshot.Relation(a.m.target)
	own := func(c desc.Column) bool {
		return !c.Dropped && !c.Generated && !slices.Contains(a.m.state.Dropped, c.Name) && a.column(a.m.source, c.Name) == nil &&
			!slices.ContainsFunc(a.after.Columns, func(remote connector.Column) bool { return remote.Name == c.Name })
	}
	if !a.copying || a.shared || a.m.Scope != "" || len(target.References) > 0 || slices.ContainsFunc(target.Columns, own) {
		return failure
	}
	if _, err := a.s.Run(ext.Query{SQL: safesql.Format("DELETE FROM %s", ext.RelationName(snapshot, target)).String()}); err != nil {
		return err
	}
	return again()
}

// followsCascades reports whether the pipeline maintains the foreign keys of a target whose actions the source does not log.
func (x *streamSource) followsCascades(table int) bool {
	m := x.members[table]
	return m.state.Automatic && m.Transform == "" && !remote.Bool(x.relations[table].request.Table.Options, "ignore_cascades", false)
}

// dropCascades drops those foreign keys that the snapshot lacks, or that would keep their columns from getting its types.
func (t *transaction) dropCascades(table int) error {
	x, m := t.source, t.source.members[table]
	before, none := x.database.migrator.Definition(t.s.Env(), x.database.request, table, m.state.Source)
	if none != nil || !x.followsCascades(table) {
		return nil
	}
	after, err := x.database.migrator.Definition(t.s.Env(), x.database.request, table, x.snapshot.State(table))
	if err != nil {
		return err
	}
	typeIn := func(d *connector.Definition, name string) string {
		if i := slices.IndexFunc(d.Columns, func(c connector.Column) bool { return c.Name == name }); i >= 0 {
			return d.Columns[i].Type
		}
		return ""
	}
	a := t.alteration(table)
	for _, c := range before.Cascades {
		i := slices.IndexFunc(a.target.ForeignKeys, func(f desc.ForeignKey) bool { return f.Name == c.Name[:min(len(c.Name), maxName)] })
		if i < 0 || slices.ContainsFunc(after.Cascades, func(now record.Cascade) bool { return reflect.DeepEqual(now, c) }) &&
			!slices.ContainsFunc(c.Columns, func(name string) bool { return typeIn(before, name) != typeIn(after, name) }) {
			continue
		}
		f := a.target.ForeignKeys[i]
		if err := a.exec(m.target, safesql.Format("DROP CONSTRAINT %s", safesql.Ident(f.Name))); err != nil {
			return err
		}
		changed := []*member{m}
		if parent := slices.IndexFunc(x.members, func(other *member) bool { return other.target == f.Target }); parent >= 0 {
			changed = append(changed, x.members[parent])
			err = a.dropCascadeKeys(t.targets[parent].Loader.Target)
		}
		for _, m := range changed {
			if err == nil {
				err = t.retarget(m)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dropCascadeKeys drops the unique constraints that addCascade has given to a table, unless a foreign key still needs them.
func (a *alteration) dropCascadeKeys(parent *desc.Relation) error {
	for _, u := range parent.Uniques {
		if !strings.HasSuffix(u.Name, cascadeKeySuffix) {
			continue
		}
		if err := a.optionally(func() error { return a.exec(parent.OID, safesql.Format("DROP CONSTRAINT %s", safesql.Ident(u.Name))) }); err != nil {
			return err
		}
	}
	return nil
}

// addCascades adds the foreign keys that a target lacks.
func (t *transaction) addCascades(table int) error {
	x, m := t.source, t.source.members[table]
	if !x.followsCascades(table) || len(x.described[table].Cascades) == 0 {
		return nil
	}
	relations, err := x.database.readSchema(t.s)
	if err != nil {
		return err
	}
	a := t.alteration(table)
	for _, key := range relations[table].Cascades {
		r, err := relation(t.s, m.target, "target")
		if err != nil {
			return err
		} else if slices.ContainsFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return apply.Repeats(r, &f, key.Cascade) }) {
			continue
		}
		parent := x.members[key.Parent]
		err = a.optionally(func() error { // without it, the applier says what is missing
			err := addCascade(t.s, m.target, parent.target, key, x.described[table].Key, safesql.Text("NOT VALID"))
			if !copies(parent) && (pgerr.Is(err, pgerr.UndefinedColumn) || pgerr.Is(err, pgerr.DatatypeMismatch)) { // the log has its migration yet
				return t.alteration(key.Parent).recopy("the columns that foreign key \"%s\" refers to were altered", key.Name)
			}
			return err
		})
		if err == nil {
			err = t.retarget(parent)
		}
		if err != nil {
			return err
		}
	}
	return t.retarget(m)
}
