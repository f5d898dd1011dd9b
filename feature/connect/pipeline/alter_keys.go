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

// followCascades gives a target the foreign keys whose actions the source does not log, instead of those of its former state.
func (t *transaction) followCascades(table int, formerState string) error {
	x, m := t.source, t.source.members[table]
	before, none := x.database.migrator.Definition(t.s.Env(), x.database.request, table, formerState)
	if none != nil || !m.state.Automatic || m.Transform != "" || remote.Bool(x.relations[table].request.Table.Options, "ignore_cascades", false) {
		return nil
	}
	after, err := x.database.migrator.Definition(t.s.Env(), x.database.request, table, m.state.Source)
	if err != nil || len(before.Cascades)+len(after.Cascades) == 0 {
		return err
	}
	a := t.alteration(table)
	has := func(match func(r *desc.Relation, f desc.ForeignKey) bool) bool {
		r, err := relation(t.s, m.target, "target")
		return err == nil && slices.ContainsFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return match(r, f) })
	}
	for _, c := range before.Cascades {
		if !slices.ContainsFunc(after.Cascades, func(now record.Cascade) bool { return reflect.DeepEqual(now, c) }) &&
			has(func(_ *desc.Relation, f desc.ForeignKey) bool { return f.Name == c.Name }) {
			if err := a.exec(m.target, safesql.Format("DROP CONSTRAINT %s", safesql.Ident(c.Name))); err != nil {
				return err
			}
		}
	}
	relations, err := x.database.readSchema(t.s)
	if err != nil {
		return err
	}
	for _, key := range relations[table].Cascades {
		if has(func(r *desc.Relation, f desc.ForeignKey) bool { return apply.Repeats(r, &f, key.Cascade) }) {
			continue
		}
		err := a.optionally(func() error { // without it, the applier says what is missing
			return addCascade(t.s, m.target, x.members[key.Parent].target, key, x.described[table].Key, safesql.Text("NOT VALID"))
		})
		if err == nil {
			err = t.retarget(x.members[key.Parent])
		}
		if err != nil {
			return err
		}
	}
	return t.retarget(m)
}
