package bind

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
)

// FindSchema returns a schema's OID, 0 if there is none. pg_temp is the session's own.
func (ns *namespace) FindSchema(name string) types.OID {
	if name == "pg_temp" {
		return ns.TempSchema
	}
	if s, ok := ns.Catalog.Find(desc.Lookup{Class: desc.ClassSchema, Name: name}).(*desc.Schema); ok {
		return s.OID
	}
	return 0
}

// CheckSchemaUsage checks that the user may look names up in a schema.
func (ns *namespace) CheckSchemaUsage(schema types.OID) error {
	s := ns.Catalog.Schema(schema)
	if s == nil || schema == ns.TempSchema || privilege.Uses(ns.Catalog, ns.User, s) {
		return nil
	}
	return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for schema %s", s.Name)
}

// noArgs finds a function without arguments in pg_catalog.
func (b *Binder) noArgs(name string) *function.Func {
	return sliceutil.First(b.Functions.Named(name), func(fn *function.Func) bool { return len(fn.Args) == 0 })
}

// UseRelation records that the statement reads or writes a relation under a lock.
func (ac *accessTracker) UseRelation(oid types.OID, mode kv.Mode) {
	if ac.defining && ac.viewDepth > 0 {
		return
	}
	if i, ok := ac.uses[oid]; ok {
		if uint8(mode) > ac.useList[i].Mode {
			ac.useList[i].Mode = uint8(mode)
		}
		return
	}
	ac.uses[oid] = len(ac.useList)
	ac.useList = append(ac.useList, logical.Use{Relation: oid, Mode: uint8(mode)})
}

// useAll adds the relation uses that another binder has recorded.
func (ac *accessTracker) useAll(uses []logical.Use) {
	for _, use := range uses {
		ac.UseRelation(use.Relation, kv.Mode(use.Mode))
	}
}

// Uses returns the relations that were read or written by what has been bound, with their lock modes.
func (ac *accessTracker) Uses() []logical.Use { return ac.useList }

// useFamily records the use of a table and, without ONLY, of its descendants. For a partitioned table, the plan determines
// which partitions are read (plan.Parts).
func (ac *accessTracker) useFamily(rel *desc.Relation, inherit bool, mode kv.Mode) {
	ac.UseRelation(rel.OID, mode)
	if !inherit || len(rel.Children) == 0 || rel.Partition != nil || ac.defining {
		return
	}
	for _, r := range partition.Under(ac.Catalog, rel).All[1:] {
		ac.UseRelation(r.OID, mode)
	}
}

// Parameter binds an argument of EXECUTE, and coerces it to its parameter's type.
func (b *Binder) Parameter(node *pg.Node, number int, t *types.Type) (expr.Expr, error) {
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}, clause: inExecuteParam}
	e, err := b.expr(&scope{q: q, noOuter: true}, node)
	if err != nil {
		return nil, err
	}
	if expr.HasSubquery(e) {
		return nil, b.Errorf(Location(node), pgerr.FeatureNotSupported, "cannot use subquery in EXECUTE parameter")
	}
	if !b.CanCoerce(e.Type(), t, types.Assignment) {
		return nil, b.Errorf(Location(node), pgerr.DatatypeMismatch, "parameter $%d of type %s cannot be coerced to the expected type %s", number, b.FormatType(e.Type()), b.FormatType(t)).
			WithHint("You will need to rewrite or cast the expression.")
	}
	return b.Coerce(e, t, -1, types.Assignment, Location(node))
}

// parseStored parses a stored query.
func parseStored(text string) (*pg.Node, error) {
	list, err := parser.Stored(text)
	if err != nil {
		return nil, err
	}
	if len(list) != 1 {
		return nil, pgerr.Internal("stored query is %d statements", len(list))
	}
	return list[0].Node, nil
}

// systemExpr binds an internal expression, such as a built-in function's default argument, with only pg_catalog in the search
// path.
func (b *Binder) systemExpr(text string) (expr.Expr, error) {
	node, err := parser.StoredExpr(text)
	if err != nil {
		return nil, err
	}
	inner := b.fork()
	inner.SearchPath, inner.stored = []types.OID{types.PgCatalog}, false
	inner.viewDepth++
	inner.Routine, inner.Variables = nil, nil
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}}
	e, err := inner.expr(&scope{q: q}, node)
	b.nextID = inner.nextID
	return e, err
}

// firstStored is the first ID of the columns over which stored expressions are bound.
const firstStored = expr.ColumnID(1 << 20)

// StoredColumns returns the columns over which a relation's stored expressions are bound, including dropped ones. Their IDs are
// greater than any that a Binder allocates.
func StoredColumns(r *desc.Relation, typeOf func(types.OID) *types.Type) []logical.Col {
	cols := make([]logical.Col, len(r.Columns))
	for i := range cols {
		c := &r.Columns[i]
		cols[i] = logical.Col{ID: firstStored + expr.ColumnID(i), Name: c.Name, Type: typeOf(c.Type), Mod: c.Mod, Collation: c.Collation, Number: int16(i + 1), Of: r.OID}
	}
	return cols
}

// ShownColumns is like StoredColumns for an expression that will be printed. It appends tableoid.
func ShownColumns(r *desc.Relation, typeOf func(types.OID) *types.Type) []logical.Col {
	cols, table := StoredColumns(r, typeOf), systemColumns[0]
	table.ID, table.Number, table.Hidden = firstStored+expr.ColumnID(len(cols)), desc.TableColumn, false
	table.Of = r.OID
	return append(cols, table)
}

// Stored binds a stored expression over one relation's columns; cols may be nil.
func (b *Binder) Stored(text string, cols []logical.Col) (expr.Expr, error) {
	node, err := parser.StoredExpr(text)
	if err != nil {
		return nil, err
	}
	return b.storedNode(node, cols)
}

// StoredList binds a comma-separated list of stored expressions.
func (b *Binder) StoredList(text string, cols []logical.Col) ([]expr.Expr, error) {
	nodes, err := parser.StoredExprs(text)
	list := make([]expr.Expr, len(nodes))
	for i := range nodes {
		if err == nil {
			list[i], err = b.storedNode(nodes[i], cols)
		}
	}
	return list, err
}

func (b *Binder) storedNode(node *pg.Node, cols []logical.Col) (expr.Expr, error) {
	if err := b.deeper(); err != nil { // a default or a check may lead back to itself
		return nil, err
	}
	inner := b.fork()
	inner.stored, inner.views = true, nil
	inner.ofRelation = byColumn[relationColumn]{} // the user needs no privileges on the columns that a constraint reads
	inner.viewDepth++
	inner.Routine, inner.Variables = nil, nil
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}, clause: InCheck}
	s := &scope{q: q, noOuter: true}
	tokens := make([]logical.Col, len(cols))
	for i, c := range cols {
		tokens[i] = c
		if c.Number > 0 {
			tokens[i].Name = token.ColumnName(c.Number)
		}
	}
	src := &source{cols: tokens, visible: true, reach: true}
	if len(cols) > 0 && cols[0].Of != 0 && !slices.ContainsFunc(cols, func(c logical.Col) bool { return c.Number == desc.TableColumn }) {
		table := logical.Col{ID: firstStored - 1, Name: token.ColumnName(desc.TableColumn), Type: types.Oid, Mod: -1}
		src.cols = append(src.cols, table)
		src.exprs = map[expr.ColumnID]expr.Expr{table.ID: expr.NewConst(types.Oid, int64(cols[0].Of))}
	}
	s.items = []*source{src}
	e, err := inner.expr(s, node)
	b.nextID = inner.nextID
	return e, err
}

// RelKindPlurals has the plural name of each relkind, for error messages.
var RelKindPlurals = map[desc.RelKind]string{desc.Table: "tables", desc.ViewKind: "views", desc.MatView: "materialized views", desc.Index: "indexes",
	desc.SequenceKind: "sequences", desc.CompositeRel: "composite types", desc.ForeignTable: "foreign tables"}
