package pipeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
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
	if !slices.ContainsFunc(changes, a.matters) {
		return nil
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

// pairColumns identifies columns by their IDs, or by name in a replaced table.
func (a *alteration) pairColumns() (changes []*columnChange) {
	byName := a.before.Identity != a.after.Identity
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

func (a *alteration) drift(message string, args ...any) *pgerr.Error {
	return fdw.Drift(a.foreign, "remote table of \"%s\" has changed: %s", a.foreign.Name, fmt.Sprintf(message, args...))
}

func (a *alteration) recopy(message string, args ...any) error {
	return &connector.Recopy{Tables: []int{a.index}, Drift: a.drift(message, args...)}
}

// dropColumns removes columns from the foreign table. The target keeps them with their values.
func (a *alteration) dropColumns(changes []*columnChange) error {
	for _, c := range slices.Backward(changes) { // generated columns before their inputs
		if c.after != nil {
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
