package session

import (
	"context"
	"math"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/types"
	"datapunk/types/vector"
)

// names is the catalog as functions see it (function.Names, format.Names). What it
// answers is spread over names.go, register.go (reg* types), privilege.go and
// definition.go.
type names struct{ s *Session }

func (n names) CurrentUser() string       { return n.s.user.Name }
func (n names) SessionUser() string       { return n.s.sessionUser().Name }
func (n names) CurrentUserOID() types.OID { return n.s.user.OID }

func (n names) Secured(relation types.OID) bool {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return false
	}
	r := snapshot.Relation(relation)
	return r != nil && privilege.Secured(snapshot, n.s.user.OID, r, n.s.unforced)
}

func (n names) Readable(relation types.OID, column int16) bool {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return false
	}
	r := snapshot.Relation(relation)
	return r != nil && privilege.Reads(snapshot, n.s.user.OID, r, column)
}

func (n names) Database() string       { return n.s.database.Name }
func (n names) DatabaseOID() types.OID { return n.s.database.OID }

func (n names) SearchPath(implicit bool) []types.OID {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return nil
	}
	return n.s.searchPath(snapshot, implicit)
}

func (n names) MakeCurrentSchema(ctx context.Context) error {
	s := n.s
	snapshot, err := s.snapshot()
	if err != nil || s.temporary(snapshot.Schema) != 0 || !s.tempFirst(snapshot) || s.readOnly || s.notOnStandby("") != nil {
		return err
	}
	if _, err := s.makeTemporary(ctx); err != nil && pgerr.Of(err).Code != pgerr.InsufficientPrivilege {
		return err
	}
	return nil
}

func (n names) SchemaName(oid types.OID) (string, bool) {
	if snapshot, err := n.s.snapshot(); err == nil {
		if x := snapshot.Schema(oid); x != nil {
			return x.Name, true
		}
	}
	return "", false
}

func (n names) RoleName(oid types.OID) (string, bool) {
	if snapshot, err := n.s.snapshot(); err == nil {
		if x := snapshot.Role(oid); x != nil {
			return x.Name, true
		}
	}
	return "", false
}

func (n names) RoleOID(name string) (types.OID, bool) {
	if snapshot, err := n.s.snapshot(); err == nil {
		if x, ok := snapshot.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role); ok {
			return x.OID, true
		}
	}
	return 0, false
}

// Visible tells whether a name without schema finds the object first.
func (n names) Visible(class string, object types.OID) (visible, found bool) {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return false, false
	}
	switch path := n.s.searchPath(snapshot, true); class {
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
		f := n.s.functions(snapshot).Func(object)
		return f != nil && (f.Schema == types.PgCatalog || n.visible(snapshot, f)), f != nil
	case "operator":
		op := n.s.functions(snapshot).Operator(object)
		return op != nil && n.operatorVisible(snapshot, op), op != nil
	}
	c, ok := visibleCatalogs[class]
	if !ok {
		return false, false
	}
	row := n.row(snapshot, c.table, object)
	if row == nil {
		return false, false
	}
	for _, schema := range n.s.searchPath(snapshot, true) {
		columns, values := []int16{c.name, c.name + 1}, []*vector.Vector{row[c.name-1], vector.Value(types.Oid, int64(schema))}
		if c.table == desc.ClassOpClass || c.table == desc.ClassOpFamily { // each access method has names of its own
			const method = 2
			columns, values = append(columns, method), append(values, row[method-1])
		}
		if _, rows := n.s.engine.System.Find(snapshot, c.table, nil, columns, values); len(rows) > 0 {
			return vector.Of[int64](row[c.name])[row[c.name].Index(0)] == int64(schema), true
		}
	}
	return false, true
}

// Updatable says by which statements a relation can be written to.
func (n names) Updatable(relation types.OID, column int16, triggers bool) (int32, error) {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return 0, err
	}
	other := func(rel *desc.Relation) (int32, error) {
		switch {
		case rel.Source != nil:
			return 0, catalog.Unreachable(snapshot, rel)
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
		return n.s.binder("", snapshot, nil, false).Updatable(rel, columns, triggers, other)
	}
	return other(rel)
}

// visibleCatalogs are the tables of the other objects that lie in schemas, and the columns of their
// names, which those of the schemas follow.
var visibleCatalogs = map[string]struct {
	table types.OID
	name  int16
}{"collation": {3456, 2}, "opclass": {2616, 3}, "opfamily": {2753, 3}, "conversion": {2607, 2}, "statistics": {3381, 3},
	"ts_config": {3602, 2}, "ts_dict": {3600, 2}, "ts_parser": {3601, 2}, "ts_template": {3764, 2}}

// row is the catalog row of an object, found by the first column.
func (n names) row(snapshot catalog.Snapshot, table, object types.OID) []*vector.Vector {
	batch, rows := n.s.engine.System.Find(snapshot, table, nil, []int16{1}, []*vector.Vector{vector.Value(types.Oid, int64(object))})
	if len(rows) == 0 {
		return nil
	}
	out := make([]*vector.Vector, len(batch.Cols))
	for i, c := range batch.Cols {
		out[i] = vector.NewConst(c, int(rows[0]))
	}
	return out
}

// Sizes are in blocks as PostgreSQL's are. What was written lately may be in memory alone, so that whatever has something in
// it has a block at least.

// Size is how large something is on disk.
func (n names) Size(class string, object types.OID) (int64, bool) {
	snapshot, err := n.s.snapshot()
	if err != nil {
		return 0, false
	}
	e := n.s.engine
	switch {
	case class == "database":
		return e.databaseSize(object)
	case class == "tablespace" && object == desc.DefaultSpace:
		return inBlocks(e.DB.ApproximateSize(kv.Span{End: kv.StoragePrefix(nil, math.MaxUint32)}), true), true
	case class == "tablespace" && object == desc.GlobalSpace:
		return inBlocks(e.storageSize(catalogStorage), true), true
	case class == "tablespace":
		return e.spaceSize(snapshot, object)
	}
	rel := snapshot.Relation(object)
	if rel == nil {
		return 0, false
	}
	size := e.relationSize(rel)
	switch class {
	case "relation":
		return size, true
	case "indexes":
		size = 0
	}
	if class != "table" {
		for _, x := range rel.Indexes {
			if i := snapshot.Relation(x); x == rel.Primary { // the rows are kept in it
				size += pageSize
			} else if i != nil {
				size += e.relationSize(i)
			}
		}
	}
	return size, true
}

func (n names) FileNode(relation types.OID) types.OID {
	if snapshot, err := n.s.snapshot(); err == nil && snapshot.Relation(relation) != nil {
		return system.FileNode(snapshot, snapshot.Relation(relation))
	}
	return 0
}

func (e *Engine) relationSize(r *desc.Relation) int64 {
	if r.Storage == 0 { // a view has none
		return 0
	}
	return inBlocks(e.storageSize(r.Storage), r.Index != nil || r.Kind == desc.SequenceKind || e.counts.known(r.Storage) > 0)
}

// inBlocks rounds a size up.
func inBlocks(size int64, some bool) int64 {
	if size == 0 && some {
		return pageSize
	}
	return (size + pageSize - 1) / pageSize * pageSize
}

// catalogStorage has what is in the catalogs of all databases.
const catalogStorage = 1

// databaseSize is that of all its relations, and of the catalogs.
func (e *Engine) databaseSize(database types.OID) (int64, bool) {
	snapshot, err := e.Catalog.Latest(database)
	if err != nil {
		return 0, false
	}
	size, seen := inBlocks(e.storageSize(catalogStorage), true), map[uint32]bool{0: true}
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); !seen[r.Storage] {
			seen[r.Storage] = true
			size += e.relationSize(r)
		}
	}
	return size, true
}

// spaceSize is that of what was put into a tablespace.
func (e *Engine) spaceSize(snapshot catalog.Snapshot, space types.OID) (size int64, ok bool) {
	if snapshot.Get(desc.ClassTablespace, space) == nil {
		return 0, false
	}
	for d := range snapshot.All(desc.ClassDatabase) {
		latest, err := e.Catalog.Latest(d.ID().OID)
		if err != nil {
			return 0, false
		}
		for o := range latest.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.Space == space {
				size += e.relationSize(r)
			}
		}
	}
	return size, true
}

func (e *Engine) storageSize(storage uint32) int64 {
	return e.DB.ApproximateSize(kv.Span{Start: kv.StoragePrefix(nil, kv.StorageID(storage)), End: kv.StoragePrefix(nil, kv.StorageID(storage+1))})
}

// Comment is an object's comment; without a catalog, that of any object of the number.
func (n names) Comment(catalog, object types.OID, sub int32) (string, bool) {
	snapshot, err := n.s.snapshot()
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

// SerialSequence is the sequence that a column owns: serial, identity or OWNED BY.
func (n names) SerialSequence(table, column string) (string, bool, error) {
	snapshot, err := n.s.snapshot()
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
			return n.s.ident(schema) + "." + n.s.ident(seq.Name), true, nil
		}
	}
	return "", false, nil
}

func (n names) TypeByOID(oid types.OID) *types.Type {
	if snapshot, err := n.s.snapshot(); err == nil {
		return snapshot.Type(oid)
	}
	return types.Builtin(oid)
}
