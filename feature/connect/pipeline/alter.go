package pipeline

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/safesql"
)

// alteration brings a member's foreign table and target from one definition of the remote table to another. Each step looks at the
// local tables first, since their user or another pipeline may have taken it already.
type alteration struct {
	s             ext.Session
	m             *member
	index         int            // of the member
	foreign       *fdw.Table     // before the alteration
	target        *desc.Relation // likewise
	before, after *connector.Definition
	copying       bool                 // all rows are about to be written again
	shared        bool                 // the target has other sources
	settle        func() (bool, error) // precedes the first statement

	altered  bool
	needsKey bool // see dropKey
}

// columnChange is a remote column before and after. One of the two may be nil.
type columnChange struct {
	before, after *connector.Column
	declared      *fdw.Column // or nil
	name          string      // in the records
}

func (c *columnChange) renamed() bool {
	return c.before != nil && c.after != nil && c.before.Name != c.after.Name
}

func (a *alteration) run() error {
	changes := a.pairColumns()
	if a.copying && a.m.state.Rejected > 0 {
		a.recallDeclared(changes)
	}
	if err := a.checkChanges(changes); err != nil || !slices.ContainsFunc(changes, a.matters) {
		return err
	}
	results, _ := a.transformResults() // it may have been adapted to the new columns already
	for _, step := range []func([]*columnChange) error{a.dropKey, a.dropColumns, a.renameColumns, a.alterColumns, a.addColumns, a.addKey} {
		if err := step(changes); err != nil {
			return err
		}
	}
	if a.m.Transform == "" || !a.altered {
		return nil
	}
	return a.followTransform(results, changes)
}

// pairColumns identifies columns by their IDs, or by name in a replaced table. So does the resync of a pipeline that does not follow
// migrations, whose user has adapted the tables.
func (a *alteration) pairColumns() (changes []*columnChange) {
	byName := a.before.Identity != a.after.Identity || a.copying && !a.m.Migrates
	paired := map[*connector.Column]bool{}
	for i := range a.before.Columns {
		old := &a.before.Columns[i]
		c := a.newChange(old.Name)
		if k := slices.IndexFunc(a.after.Columns, func(n connector.Column) bool { return byName && n.Name == old.Name || !byName && n.ID == old.ID }); k >= 0 {
			c.after = &a.after.Columns[k]
			paired[c.after] = true
		}
		c.before, changes = old, append(changes, c)
	}
	for i := range a.after.Columns {
		if added := &a.after.Columns[i]; !paired[added] {
			c := a.newChange(added.Name)
			c.after, changes = added, append(changes, c)
		}
	}
	return changes
}

// recallDeclared takes the foreign table for the former definition where that is narrower, so that a resync repairs a pipeline which
// has passed over a wider type or DROP NOT NULL, and rejected rows since.
func (a *alteration) recallDeclared(changes []*columnChange) {
	for _, c := range changes {
		if c.declared == nil || c.before == nil || c.after == nil {
			continue
		}
		column := a.column(a.m.source, c.name)
		c.before = new(*c.before)
		c.before.NotNull = c.before.NotNull || column.NotNull
		t, mod, missing := a.s.Env().Names.ParseType(c.before.Type)
		if declared := a.typeOf(column); missing == nil && (columnType{t, mod}).holds(declared) && connector.Scale(t, mod) == connector.Scale(declared.Type, declared.mod) {
			c.before.Type = declared.sql(a.s).String()
		}
	}
}

func (a *alteration) newChange(remoteName string) *columnChange {
	c := &columnChange{name: remoteName}
	if c.declared = a.declaredAs(a.foreign, remoteName); c.declared != nil {
		c.name = c.declared.Name
	}
	return c
}

// declaredAs returns the column of a foreign table for a remote one, or nil. MySQL's names ignore case.
func (a *alteration) declaredAs(foreign *fdw.Table, remoteName string) (found *fdw.Column) {
	for i, c := range foreign.Columns {
		if name := remote.ColumnName(c); name == remoteName {
			return &foreign.Columns[i]
		} else if found == nil && strings.EqualFold(name, remoteName) && !a.isRemote(name, remoteName) {
			found = &foreign.Columns[i]
		}
	}
	return found
}

// matters reports whether a column may need a statement.
func (a *alteration) matters(c *columnChange) bool {
	if c.before == nil || c.after == nil {
		return true
	}
	b, n := c.before, c.after
	return b.Name != n.Name || b.Type != n.Type || b.Precise != n.Precise || b.NotNull != n.NotNull || b.Key != n.Key || b.Generated != n.Generated ||
		n.Custom != nil && (a.copying || b.Custom == nil || !slices.Equal(b.Custom.Labels, n.Custom.Labels)) || a.adopts(c)
}

// adopts reports whether a column that is not new at the source is new to a pipeline that adds columns.
func (a *alteration) adopts(c *columnChange) bool {
	return c.declared == nil && a.m.NewColumns == load.Add && !c.after.Hidden && c.after.Generated == ""
}

// checkChanges stops a pipeline that does not follow migrations.
func (a *alteration) checkChanges(changes []*columnChange) error {
	for _, c := range changes {
		switch loaded := c.declared != nil || a.m.NewColumns != load.Ignore; {
		case a.m.Migrates || a.copying:
		case c.renamed() && loaded:
			return a.drift("column \"%s\" was renamed to \"%s\"", c.before.Name, c.after.Name)
		case c.after == nil && c.declared != nil:
			return a.drift("column \"%s\" was dropped", c.before.Name)
		}
	}
	return nil
}

func (a *alteration) drift(message string, args ...any) *pgerr.Error {
	return fdw.Drift(a.foreign, "remote table of \"%s\" has changed: %s", a.foreign.Name, fmt.Sprintf(message, args...))
}

func (a *alteration) recopy(message string, args ...any) error {
	return &connector.Recopy{Tables: []int{a.index}, Drift: a.drift(message, args...)}
}

// dropColumns removes columns from the foreign table. The target keeps them with their values.
func (a *alteration) dropColumns(changes []*columnChange) error {
	for _, c := range slices.Backward(changes) { // generated columns before their inputs
		if c.after != nil || a.copying && !a.m.Migrates && c.declared != nil {
			continue
		}
		if c.declared != nil {
			err := a.inForeignTable(func() error { return a.exec(a.m.source, safesql.Format("DROP %s", safesql.Ident(c.name))) })
			if err != nil {
				return err
			}
		}
		if a.m.Transform == "" {
			if err := cmp.Or(a.dropExpression(a.m.target, c), a.keepDropped(c.name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropExpression stops generating a column if the source has.
func (a *alteration) dropExpression(table types.OID, c *columnChange) error {
	column := a.column(table, c.name)
	if column == nil || !column.Generated || c.before.Generated == "" || c.after != nil && c.after.Generated != "" {
		return nil
	}
	return a.exec(table, safesql.Format("ALTER %s DROP EXPRESSION", safesql.Ident(column.Name)))
}

// maxDropped limits tableState.Dropped. It is a table's limit of columns.
const maxDropped = 1600

// keepDropped makes a column of the target its own.
func (a *alteration) keepDropped(name string) error {
	state := &a.m.state
	state.Filled, state.Omitted = without(state.Filled, name), without(state.Omitted, name)
	column := a.column(a.m.target, name)
	if column == nil {
		return nil
	}
	state.Dropped = append(without(state.Dropped[max(len(state.Dropped)-maxDropped, 0):], column.Name), column.Name)
	return a.dropNotNull(a.m.target, name)
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(names, func(other string) bool { return other == name })
}

// renameColumns renames columns in both tables. Where other things depend on a local name, it only points the foreign table's
// column to the new remote one.
func (a *alteration) renameColumns(changes []*columnChange) error {
	if !slices.ContainsFunc(changes, (*columnChange).renamed) {
		return nil
	}
	readers, err := a.s.System(`SELECT FROM datapunk_pipeline.pipelines WHERE source = $1::oid
		UNION ALL SELECT FROM datapunk_pipeline.tables WHERE source = $1::oid`, a.m.source)
	if err != nil {
		return err
	}
	keepsNames := a.m.Transform+a.m.Scope != "" || a.shared || len(readers) > 1 || a.target.Kind != desc.Table || !owns(a.s, a.target)
	var renamed []*columnChange
	for _, c := range changes {
		if !c.renamed() {
			continue
		}
		if c.declared != nil {
			verb := map[bool]safesql.SQL{true: safesql.Text("ADD"), false: safesql.Text("SET")}[c.declared.Options.Or("column_name", "") == ""]
			err := a.exec(a.m.source, safesql.Format("ALTER %s OPTIONS (%s column_name %s)", safesql.Ident(c.name), verb, safesql.Literal(c.after.Name)))
			if err != nil {
				return err
			}
		}
		if c.declared == nil && a.m.Transform == "" || c.declared != nil && !keepsNames && strings.EqualFold(c.name, remote.LocalName(c.before.Name)) {
			renamed = append(renamed, c)
		}
	}
	for _, c := range renamed { // as in a swap
		if slices.ContainsFunc(renamed, func(other *columnChange) bool { return other != c && strings.EqualFold(other.after.Name, c.name) }) {
			err = cmp.Or(err, a.rename(c, a.freeName(c.name, "_renamed")))
		}
	}
	for _, c := range renamed {
		if err == nil {
			err = a.rename(c, a.newName(c))
		}
	}
	return err
}

// newName returns the local name for a renamed column, which the foreign table may have already.
func (a *alteration) newName(c *columnChange) string {
	if declared := a.declaredAs(a.foreign, c.after.Name); c.declared == nil && declared != nil {
		return declared.Name
	}
	return remote.LocalName(c.after.Name)
}

func (a *alteration) rename(c *columnChange, name string) error {
	renameIn := func(table types.OID, column *desc.Column) error {
		return a.exec(table, safesql.Format("RENAME %s TO %s", safesql.Ident(column.Name), safesql.Ident(name)))
	}
	if c.name == name {
		return nil
	}
	if c.declared != nil {
		if err := renameIn(a.m.source, a.column(a.m.source, c.name)); err != nil {
			return err
		}
	}
	former := c.name
	for _, names := range [][]string{a.m.state.Filled, a.m.state.Omitted} {
		if i := slices.Index(names, former); i >= 0 {
			names[i] = name
		}
	}
	column := a.column(a.m.target, former)
	if c.name = name; column == nil || column.Name == name {
		return nil
	} else if strings.EqualFold(former, name) {
		return renameIn(a.m.target, column)
	}
	return a.takeName(name, func() error { return renameIn(a.m.target, column) })
}

// takeName calls create, which gives the target a column of some name. A column that has the name keeps its values under another,
// and views go over to the new one.
func (a *alteration) takeName(name string, create func() error) error {
	column := a.column(a.m.target, name)
	if column == nil {
		return create()
	}
	moveAside := func() error {
		free := a.freeName(column.Name, "_dropped")
		if err := a.exec(a.m.target, safesql.Format("RENAME %s TO %s", safesql.Ident(column.Name), safesql.Ident(free))); err != nil {
			return err
		}
		a.m.state.Dropped = without(a.m.state.Dropped, column.Name)
		return cmp.Or(a.keepDropped(free), create())
	}
	return a.rebuildingViews(a.m.target, column.Name, func() error { return a.replacing(column, moveAside) })
}

// freeName returns a name with a suffix that neither table has.
func (a *alteration) freeName(name, suffix string) string {
	const room = 48 // of the 63 bytes of a name
	name = strings.ToValidUTF8(name[:min(len(name), room)], "") + suffix
	free := name
	for n := 2; a.column(a.m.source, free) != nil || a.column(a.m.target, free) != nil; n++ {
		free = fmt.Sprint(name, "_", n)
	}
	return free
}

// alterColumns follows the types, labels and NOT NULL of the columns that stay.
func (a *alteration) alterColumns(changes []*columnChange) error {
	for _, c := range changes {
		if c.before == nil || c.after == nil || !a.matters(c) {
			continue
		}
		if c.declared != nil {
			if err := a.inForeignTable(func() error { return a.alterColumn(a.m.source, c) }); err != nil {
				return err
			}
		}
		var err error
		if a.m.Transform == "" {
			err = a.alterColumn(a.m.target, c)
		} else if c.before.NotNull && !c.after.NotNull {
			err = a.dropNotNull(a.m.target, c.name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *alteration) alterColumn(table types.OID, c *columnChange) (err error) {
	column := a.column(table, c.name)
	if column == nil {
		return nil
	}
	if c.before.NotNull && !c.after.NotNull {
		err = a.dropNotNull(table, c.name)
	}
	if err == nil {
		err = a.dropExpression(table, c)
	}
	if err == nil && c.before.Type != "" && (c.before.Type != c.after.Type || c.before.Precise != c.after.Precise) {
		var from, to columnType
		if from, err = a.localType(cmp.Or(c.before.Precise, c.before.Type), nil); err == nil {
			to, err = a.localType(cmp.Or(c.after.Precise, c.after.Type), c.after.Custom)
		}
		if err == nil {
			err = a.changeType(table, column, from, to)
		}
	}
	if err != nil {
		return err
	}
	return a.addLabels(a.column(table, c.name).Type, c.after.Custom)
}

func (a *alteration) dropNotNull(table types.OID, name string) error {
	r, err := relation(a.s, table, "target")
	if column := a.column(table, name); err == nil && column != nil && column.NotNull && !slices.Contains(load.PrimaryKey(r), column.Name) {
		return a.exec(table, safesql.Format("ALTER %s DROP NOT NULL", safesql.Ident(column.Name)))
	}
	return err
}

// addColumns adds the source's new columns as new_columns says.
func (a *alteration) addColumns(changes []*columnChange) error {
	for _, c := range changes {
		if c.after == nil || c.before != nil && !a.adopts(c) {
			continue
		}
		if err := a.addColumn(c); err != nil {
			return err
		}
	}
	return nil
}

func (a *alteration) addColumn(c *columnChange) error {
	source, err := a.m.sourceRelation(a.s)
	if err != nil {
		return err
	}
	adds, isNew := a.m.NewColumns == load.Add, c.before == nil
	if c.declared, c.name = a.declaredAs(source.request.Table, c.after.Name), remote.LocalName(c.after.Name); c.declared != nil {
		c.name = c.declared.Name
	} else if a.column(a.m.source, c.name) != nil { // a renamed column has kept the name
		c.name = a.freeName(c.name, "_new")
	}
	declared, inTarget := c.declared != nil, a.m.Transform == "" && a.column(a.m.target, c.name) != nil
	filled := c.after.Fill != nil && !a.copying && c.after.Generated == ""
	switch {
	case !isNew && (inTarget || declared):
		return nil
	case !isNew && !a.copying && a.m.Migrates && a.m.Transform == "":
		return a.recopy("the target lacks the values of column \"%s\"", c.after.Name)
	case !adds && !inTarget && filled && !declared && !c.after.Hidden && a.m.NewColumns != load.Ignore:
		return pgerr.Newf(pgerr.UndefinedColumn, "the source of \"%s\" has a new column \"%s\", with a value in all rows", a.foreign.Name, c.after.Name).
			WithHint("Call datapunk.alter_pipeline with new_columns => 'add' or 'ignore'.")
	case filled && (declared || inTarget || adds && !c.after.Hidden) && (!a.m.Migrates || a.shared || declared && a.m.Transform != ""):
		return a.recopy("column \"%s\" was added, and existing rows have values in it", c.after.Name)
	case !adds && !inTarget:
		if filled && declared && !slices.Contains(a.m.state.Omitted, c.name) {
			a.m.state.Omitted = append(a.m.state.Omitted, c.name)
		}
		return nil
	}
	t, err := a.localType(c.after.Type, c.after.Custom)
	if err != nil {
		return err
	}
	if adds && !declared && (a.m.Migrates || !c.after.Hidden) {
		option := safesql.Format("OPTIONS (column_name %s)", safesql.Literal(c.after.Name))
		if err := a.optionally(func() error { return a.add(a.m.source, c.name, t, option, c.after) }); err != nil {
			return err
		}
		declared = a.column(a.m.source, c.name) != nil
	}
	if a.m.Transform == "" && (declared || !c.after.Hidden) {
		err = a.addToTarget(c.name, t, c.after)
	}
	if err != nil {
		return err
	}
	return a.addLabels(t.OID, c.after.Custom)
}

// addToTarget adds a column with the value that the source has given to the existing rows. It uses a column that the target's user
// has prepared, but never overwrites other values.
func (a *alteration) addToTarget(name string, t columnType, c *connector.Column) error {
	fill := safesql.Text("NULL")
	if c.Fill != nil {
		fill = safesql.Literal(*c.Fill)
	}
	if column := a.column(a.m.target, name); column != nil {
		if prepared, err := a.usePrepared(column, fill); prepared || err != nil {
			return err
		} else if !a.m.Migrates {
			return a.drift("column \"%s\" was dropped and added again, or the target has other values in it", c.Name)
		}
	}
	if c.Generated != "" { // its functions may be missing
		return a.optionally(func() error {
			return a.takeName(name, func() error { return a.add(a.m.target, name, t, safesql.SQL{}, c) })
		})
	}
	return a.takeName(name, func() error {
		if c.Fill == nil {
			return a.add(a.m.target, name, t, safesql.SQL{}, c)
		}
		if err := a.add(a.m.target, name, t, safesql.Format("DEFAULT %s", fill), c); err != nil {
			return err
		}
		return a.exec(a.m.target, safesql.Format("ALTER %s DROP DEFAULT", safesql.Ident(name)))
	})
}

// usePrepared reports whether a column of the target can stand for a new one: it has the right value or null in all rows.
func (a *alteration) usePrepared(column *desc.Column, fill safesql.SQL) (bool, error) {
	dropped := slices.Contains(a.m.state.Dropped, column.Name)
	if a.shared || a.copying && !(dropped && a.m.Migrates) || column.Generated && !dropped {
		a.m.state.Dropped = without(a.m.state.Dropped, column.Name)
		return true, nil
	} else if dropped {
		return false, nil
	}
	snapshot, err := a.s.Catalog()
	if err != nil {
		return false, err
	}
	table, name := ext.RelationName(snapshot, snapshot.Relation(a.m.target)), safesql.Ident(column.Name)
	value := safesql.Format("%s::%s", fill, a.typeOf(column).sql(a.s))
	n, err := a.s.Run(ext.Query{SQL: safesql.Format("SELECT FROM %s WHERE %s::pg_catalog.text <> coalesce(%s::pg_catalog.text, %[2]s::pg_catalog.text || '.') LIMIT 1", table, name, value).String()})
	if err != nil || n > 0 || fill == safesql.Text("NULL") {
		return n == 0, err
	}
	if err := a.begin(); err != nil {
		return false, err
	}
	_, err = a.s.Run(ext.Query{SQL: safesql.Format("UPDATE %s SET %s = %s WHERE %[2]s IS NULL", table, name, fill).String()})
	return true, err
}

// add adds a column. It is nullable, since the log may have rows from before it was filled.
func (a *alteration) add(table types.OID, name string, t columnType, clause safesql.SQL, c *connector.Column) error {
	definition := safesql.Format("ADD %s %s %s", safesql.Ident(name), t.sql(a.s), clause)
	if len(c.Collation) == 2 {
		collation := safesql.Qualified(c.Collation...)
		if rows, err := a.s.System("SELECT FROM pg_collation c JOIN pg_namespace n ON n.oid = collnamespace WHERE nspname = $1 AND collname = $2",
			c.Collation[0], c.Collation[1]); err != nil {
			return err
		} else if rows != nil {
			definition = safesql.Format("%s COLLATE %s", definition, collation)
		}
	}
	if c.Generated != "" {
		definition = safesql.Format("%s GENERATED ALWAYS AS (%s\n) STORED", definition, safesql.Unchecked(c.Generated))
	}
	return a.exec(table, definition)
}

// column returns a column of the foreign table or the target as it is now, or nil. Like a loader, it accepts another case.
func (a *alteration) column(table types.OID, name string) (found *desc.Column) {
	r, err := relation(a.s, table, "target")
	for i := 0; err == nil && i < len(r.Columns); i++ {
		if c := &r.Columns[i]; !c.Dropped && c.Name == name {
			return c
		} else if !c.Dropped && found == nil && strings.EqualFold(c.Name, name) && !a.isRemote(c.Name, name) {
			found = c
		}
	}
	return found
}

// isRemote reports whether the source has columns of two names.
func (a *alteration) isRemote(names ...string) bool {
	return a.after != nil && !slices.ContainsFunc(names, func(name string) bool {
		return !slices.ContainsFunc(a.after.Columns, func(c connector.Column) bool { return c.Name == name })
	})
}

func owns(s ext.Session, r *desc.Relation) bool {
	snapshot, err := s.Catalog()
	return err == nil && privilege.Inherits(snapshot, s.User().OID, r.Owner)
}

// inForeignTable runs a step that records do not need unless there is a transform, which has the foreign table's types.
func (a *alteration) inForeignTable(step func() error) error {
	if a.m.Transform != "" {
		return step()
	}
	return a.optionally(step)
}

// optionally runs a step, and goes on without it if privileges, dependent objects or rows do not allow it.
func (a *alteration) optionally(step func() error) error {
	if err := a.begin(); err != nil {
		return err
	}
	var cause error // Try returns only the SQL error in it
	err := a.s.Try(func() error { cause = step(); return cause })
	err = cmp.Or(cause, err)
	if _, recopies := errors.AsType[*connector.Recopy](err); err == nil || recopies || errors.Is(err, errChanged) || !isRefusal(pgerr.Of(err)) {
		return err
	}
	return nil
}

func isRefusal(e *pgerr.Error) bool {
	return slices.Contains([]string{"0A", "22", "23", "2B", "3F", "42", "54"}, string(e.Code[:2]))
}

// begin precedes the first statement.
func (a *alteration) begin() error {
	if a.altered {
		return nil
	}
	if err := a.excludeOthers(); err != nil {
		return err
	}
	settled, err := a.settle()
	if a.altered = true; err == nil && !settled {
		return a.recopy("it was altered while rows were in conflict")
	}
	return err
}

// excludeOthers waits for the pipelines that share one of the tables, and restarts the worker if one has altered it meanwhile.
func (a *alteration) excludeOthers() error {
	if done, err := migrated(a.s); !done {
		return err
	}
	_, err := a.s.System(`SELECT FROM datapunk_pipeline.pipelines WHERE source = $1::oid OR target = $2::oid
		OR id IN (SELECT pipeline FROM datapunk_pipeline.tables WHERE source = $1::oid OR target = $2::oid) ORDER BY id FOR UPDATE`, a.m.source, a.m.target)
	if err != nil {
		return err
	}
	source, err := a.m.sourceRelation(a.s)
	if err != nil {
		return err
	}
	target, err := relation(a.s, a.m.target, "target")
	if err == nil && (!reflect.DeepEqual(source.request.Table, a.foreign) || !reflect.DeepEqual(target.Columns, a.target.Columns)) {
		return errChanged
	}
	return err
}

// exec runs an action of ALTER TABLE on the foreign table or the target.
func (a *alteration) exec(table types.OID, action safesql.SQL) error {
	if err := a.begin(); err != nil {
		return err
	}
	snapshot, err := a.s.Catalog()
	if err != nil {
		return err
	}
	r := snapshot.Relation(table)
	statement := safesql.Format("ALTER TABLE %s %s", ext.RelationName(snapshot, r), action)
	err = a.s.Try(func() error { return a.asIfPaused(table, func() error { return define(a.s, statement) }) })
	switch {
	case err == nil:
		return nil
	case pgerr.Is(err, pgerr.ObjectInUse) && !a.copying: // a copy alters the table before it applies changes
		return a.recopy("it was altered while constraints were deferred")
	case !isRefusal(pgerr.Of(err)):
		return err
	}
	e := a.stopped(statement, err)
	if name := ext.QualifiedName(snapshot, r); !owns(a.s, r) {
		e.WithHint("Run ALTER TABLE %s OWNER TO %s, and the pipeline continues.", name, pgformat.QuoteIdent(a.s.User().Name))
	}
	return e
}

// stopped returns the error for a statement that the database has refused.
func (a *alteration) stopped(statement safesql.SQL, cause error) *pgerr.Error {
	c := pgerr.Of(cause)
	e := pgerr.Newf(c.Code, "cannot follow the migration of \"%s\": %s", a.foreign.Name, c.Message).
		WithDetail("%s", strings.TrimSpace(fmt.Sprintf("The statement was: %s. %s", strings.TrimSpace(statement.String()), c.Detail)))
	if c.Code == pgerr.DependentObjectsStillExist || c.Code == pgerr.FeatureNotSupported {
		return e.WithHint("Drop what depends on the column, and the pipeline continues. Then create it again.")
	}
	return e.WithHint("Pause the pipeline, adapt foreign table \"%s\" and its target, call datapunk.resync_pipeline for it, and resume.", a.foreign.Name)
}

// asIfPaused lifts keepColumns while a statement runs, for this pipeline and for others that will follow the same migration.
func (a *alteration) asIfPaused(table types.OID, run func() error) error {
	rows, err := a.s.System(`UPDATE datapunk_pipeline.pipelines SET paused = true
		WHERE NOT paused AND $2::oid IN (source::oid, target::oid) AND (id = $1 OR definition ? 'follows_migrations') RETURNING id`, a.m.id, table)
	if err == nil {
		err = run()
	}
	for i := 0; err == nil && i < len(rows); i++ {
		_, err = a.s.System("UPDATE datapunk_pipeline.pipelines SET paused = false WHERE id = $1", rows[i].Int(0))
	}
	return err
}
