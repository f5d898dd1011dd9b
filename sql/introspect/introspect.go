// Package introspect answers questions about the catalog from the point of view of one session: the reg* types, object visibility,
// pg_get_*def, pg_identify_object and has_*_privilege. It keeps no state.
package introspect

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/fdw"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/vector"
)

// Inspector implements function.Objects and the catalog lookups of function.Names and format.Names.
type Inspector struct{ env *stmtenv.Env }

// New returns the Inspector of a session.
func New(env *stmtenv.Env) Inspector { return Inspector{env} }

// Names returns the names with which expressions and plans over a catalog snapshot are printed.
func (n Inspector) Names(snapshot catalog.Snapshot) Names { return Names{n.env, snapshot} }

func (n Inspector) ident(name string) string { return n.env.Format().Quoting().Ident(name) }
func (n Names) ident(name string) string     { return n.env.Format().Quoting().Ident(name) }

// Readable implements function.Names.
func (n Inspector) Readable(relation types.OID, column int16) bool {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return false
	}
	r := snapshot.Relation(relation)
	return r != nil && privilege.Reads(snapshot, n.env.User.OID, r, column)
}

// Database implements function.Names.
func (n Inspector) Database() string       { return n.env.Database.Name }
func (n Inspector) DatabaseOID() types.OID { return n.env.Database.OID }

// SearchPath implements function.Names.
func (n Inspector) SearchPath(implicit bool) []types.OID {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return nil
	}
	return n.env.SearchPath(snapshot, implicit)
}

// SchemaName implements function.Names.
func (n Inspector) SchemaName(oid types.OID) (string, bool) {
	if snapshot, err := n.env.Catalog(); err == nil {
		if x := snapshot.Schema(oid); x != nil {
			return x.Name, true
		}
	}
	return "", false
}

// RoleName implements function.Names.
func (n Inspector) RoleName(oid types.OID) (string, bool) {
	if snapshot, err := n.env.Catalog(); err == nil {
		if x := snapshot.Role(oid); x != nil {
			return x.Name, true
		}
	}
	return "", false
}

// RoleOID implements function.Names.
func (n Inspector) RoleOID(name string) (types.OID, bool) {
	if snapshot, err := n.env.Catalog(); err == nil {
		if x, ok := snapshot.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role); ok {
			return x.OID, true
		}
	}
	return 0, false
}

// Visible reports whether search_path resolves the object's unqualified name to it.
func (n Inspector) Visible(class string, object types.OID) (visible, found bool) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return false, false
	}
	switch path := n.env.SearchPath(snapshot, true); class {
	case "relation":
		rel := snapshot.Relation(object)
		if rel == nil {
			return false, false
		}
		for _, schema := range path {
			if r := snapshot.RelationNamed(schema, rel.Name); r != nil {
				return r.OID == object, true
			}
		}
		return false, true
	case "type":
		t := snapshot.Type(object)
		if t == nil {
			return false, false
		}
		for _, schema := range path {
			if x := snapshot.TypeNamed(schema, t.Name); x != nil {
				return x.OID == object, true
			}
		}
		return false, true
	case "function":
		f := n.env.Functions(snapshot).Func(object)
		return f != nil && (f.Schema == types.PgCatalog || n.visible(snapshot, f)), f != nil
	case "operator":
		op := n.env.Functions(snapshot).Operator(object)
		return op != nil && n.operatorVisible(snapshot, op), op != nil
	}
	c, ok := visibleCatalogs[class]
	if !ok {
		return false, false
	}
	row := n.CatalogRow(snapshot, c.table, object)
	if row == nil {
		return false, false
	}
	for _, schema := range n.env.SearchPath(snapshot, true) {
		columns, values := []int16{c.name, c.name + 1}, []*vector.Vector{row[c.name-1], vector.Value(types.Oid, int64(schema))}
		if c.table == desc.ClassOpClass || c.table == desc.ClassOpFamily { // each access method has names of its own
			const method = 2
			columns, values = append(columns, method), append(values, row[method-1])
		}
		if _, rows := n.env.System.Find(snapshot, snapshot.At(compat.PG15).Relation(c.table), nil, columns, values); len(rows) > 0 {
			return vector.Of[int64](row[c.name])[row[c.name].Index(0)] == int64(schema), true
		}
	}
	return false, true
}

// Updatable returns the bit mask of pg_relation_is_updatable.
func (n Inspector) Updatable(relation types.OID, column int16, triggers bool) (int32, error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return 0, err
	}
	other := func(rel *desc.Relation) (int32, error) {
		switch {
		case rel.Source != nil:
			var mask int32
			for i, command := range []fdw.Command{fdw.Update, fdw.Insert, fdw.Delete} {
				if _, _, err := fdw.OpenModifier(snapshot, rel, command); err == nil {
					mask |= 4 << i
				}
			}
			return mask, catalog.Unreachable(snapshot, rel)
		case rel.Kind != desc.Table:
			return 0, nil
		}
		return 1<<2 | 1<<3 | 1<<4, nil
	}
	rel := snapshot.Relation(relation)
	switch {
	case rel == nil:
		return 0, nil
	case rel.Kind == desc.ViewKind && rel.OID >= desc.FirstUser:
		var columns []int16
		if column > 0 {
			columns = []int16{column}
		}
		return n.env.Binder("", snapshot).Updatable(rel, columns, triggers, other)
	}
	return other(rel)
}

// visibleCatalogs maps the remaining schema-qualified object classes to their catalog and name column. The namespace column follows
// the name.
var visibleCatalogs = map[string]struct {
	table types.OID
	name  int16
}{"collation": {3456, 2}, "opclass": {2616, 3}, "opfamily": {2753, 3}, "conversion": {2607, 2}, "statistics": {3381, 3},
	"ts_config": {3602, 2}, "ts_dict": {3600, 2}, "ts_parser": {3601, 2}, "ts_template": {3764, 2}}

// CatalogRow returns the catalog row of an object, found by the first column.
func (n Inspector) CatalogRow(snapshot catalog.Snapshot, table, object types.OID) []*vector.Vector {
	batch, rows := n.env.System.Find(snapshot, snapshot.At(compat.PG15).Relation(table), nil, []int16{1}, []*vector.Vector{vector.Value(types.Oid, int64(object))})
	if len(rows) == 0 {
		return nil
	}
	return sliceutil.Map(batch.Cols, func(c *vector.Vector) *vector.Vector { return vector.NewConst(c, int(rows[0])) })
}

// FileNode implements function.Names.
func (n Inspector) FileNode(relation types.OID) types.OID {
	if snapshot, err := n.env.Catalog(); err == nil && snapshot.Relation(relation) != nil {
		return system.FileNode(snapshot, snapshot.Relation(relation))
	}
	return 0
}

// Comment returns an object's comment; without a catalog, that of any object of the number.
func (n Inspector) Comment(catalog, object types.OID, sub int32) (string, bool) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return "", false
	}
	on := desc.ID{Class: catalog, OID: object, Sub: int16(sub)}
	if c := snapshot.Comment(on); c != nil {
		return c.Text, c.Text != ""
	}
	if catalog == 0 {
		for o := range snapshot.All(desc.ClassComment) {
			if c := o.(*desc.Comment); c.On.OID == object && c.On.Sub == on.Sub {
				return c.Text, c.Text != ""
			}
		}
	}
	if catalog == desc.ClassDatabase {
		return system.DatabaseComment(object)
	}
	return system.Comment(on)
}

// SerialSequence returns the sequence that a column owns: serial, identity or OWNED BY.
func (n Inspector) SerialSequence(table, column string) (string, bool, error) {
	snapshot, err := n.env.Catalog()
	if err != nil {
		return "", false, err
	}
	rel, err := n.relation(snapshot, table)
	if err != nil {
		return "", false, err
	}
	number, col := rel.Column(column)
	if col == nil && rel.Kind != desc.ViewKind && rel.Kind != desc.CompositeRel && rel.Index == nil && bind.SystemColumn(column) {
		return "", false, nil
	}
	if col == nil {
		return "", false, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", column, rel.Name)
	}
	for _, d := range snapshot.Dependents(desc.ID{Class: desc.ClassRelation, OID: rel.OID, Sub: number}) {
		if seq := snapshot.Relation(d.OID); d.Class == desc.ClassRelation && seq != nil && seq.Sequence != nil && seq.Owned != nil && *seq.Owned == (desc.ID{Class: desc.ClassRelation, OID: rel.OID, Sub: number}) {
			schema, _ := n.SchemaName(seq.Schema)
			return n.ident(schema) + "." + n.ident(seq.Name), true, nil
		}
	}
	return "", false, nil
}

// TypeByOID implements function.Names.
func (n Inspector) TypeByOID(oid types.OID) *types.Type {
	if snapshot, err := n.env.Catalog(); err == nil {
		return snapshot.Type(oid)
	}
	return types.Builtin(oid)
}

// forPrinting makes a binder accept stored definitions that cannot be executed.
func forPrinting(b *bind.Binder) *bind.Binder {
	b.DefinitionOnly = true
	return b
}
