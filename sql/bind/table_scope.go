package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// TableScope binds the expressions of a definition over the columns of one table: checks, index keys, partition keys and the like.
type TableScope struct {
	b *Binder
	s *scope
}

// TableScope returns a scope with the given columns and tableoid. The table need not exist yet.
func (b *Binder) TableScope(schema types.OID, name string, columns []desc.Column) *TableScope {
	return &TableScope{b, b.columnScope(schema, name, columns)}
}

// DomainScope returns a scope whose only column is VALUE.
func (b *Binder) DomainScope(def *desc.DomainDef) *TableScope {
	t := b.TableScope(0, "", []desc.Column{{Name: "value", Type: def.Base, Mod: def.Mod, Collation: DomainValue(b.Catalog, def)[0].Collation}})
	t.s.items[0].cols = t.Columns()[:1]
	return t
}

// Expr binds an expression. The clause decides which constructs are allowed.
func (t *TableScope) Expr(in Clause, node *pg.Node) (expr.Expr, error) {
	t.s.q.clause = in
	return t.b.expr(t.s, node)
}

// Boolean casts the argument of the construct named what to boolean.
func (t *TableScope) Boolean(e expr.Expr, what string, location int32) (expr.Expr, error) {
	return t.b.toBool(e, what, location)
}

// Columns returns the columns in scope.
func (t *TableScope) Columns() []logical.Col { return t.s.items[0].cols }

// Column returns the user column of a name, or nil.
func (t *TableScope) Column(name string) *logical.Col { return t.s.named(name) }

// ColumnRef binds a reference to a column.
func (t *TableScope) ColumnRef(name string) (expr.Expr, error) { return t.b.column(t.s, name, -1) }

// ColumnNumber returns the column's number if e is a plain column reference, and otherwise 0.
func (t *TableScope) ColumnNumber(e expr.Expr) int16 { return t.s.number(e) }

// Immutable reports whether e is immutable.
func (t *TableScope) Immutable(e expr.Expr) bool { return t.b.immutable(t.s, e) }

// Store returns the stored form of e and the numbers of the columns that it references.
func (t *TableScope) Store(e expr.Expr) (string, []int16, error) { return t.b.store(t.s, e) }

// columnScope returns a scope in which expressions can reference the columns of a table.
func (b *Binder) columnScope(schema types.OID, name string, columns []desc.Column) *scope {
	q := &query{out: &logical.Query{}, outer: map[expr.ColumnID]bool{}}
	src := &source{schema: schema, name: name, visible: true, named: true, reach: true}
	for i := range columns {
		c := &columns[i]
		if c.Dropped {
			continue
		}
		src.cols = append(src.cols, logical.Col{ID: b.newColumn(q), Name: c.Name, Type: b.Catalog.Type(c.Type), Mod: c.Mod, Collation: c.Collation, Number: int16(i + 1), Shadow: c.Shadow})
	}
	table := systemColumns[0]
	table.ID, table.Number = b.newColumn(q), thisTable
	src.cols = append(src.cols, table)
	return &scope{q: q, items: []*source{src}, noOuter: true}
}

// thisTable is the column number of tableoid in the expressions of the table being defined. Only some of them may reference it.
const thisTable = -7

// number returns the column number if e is a plain column, and otherwise 0.
func (s *scope) number(e expr.Expr) int16 {
	if c, ok := e.(*expr.Column); ok {
		for _, k := range s.items[0].cols {
			if k.ID == c.ID {
				return k.Number
			}
		}
	}
	return 0
}

// store returns the stored form of an expression over a columnScope, and the columns that it names. A whole-row reference is
// column 0.
func (b *Binder) store(s *scope, e expr.Expr) (string, []int16, error) {
	item, numbers := s.items[0], map[expr.ColumnID]int16{}
	for _, c := range item.cols {
		if numbers[c.ID] = c.Number; c.Number == thisTable {
			numbers[c.ID] = desc.TableColumn
		}
	}
	text, err := deparse.Stored(e, func(id expr.ColumnID) (int16, bool) {
		n, ok := numbers[id]
		return n, ok
	})
	if table := b.Catalog.RelationNamed(item.schema, item.name); table != nil {
		text = token.KeepRows(text, table.RowType)
	}
	used := map[expr.ColumnID]bool{}
	expr.Columns(e, used)
	var mentions []int16
	if HasWholeRow(e) {
		mentions = append(mentions, 0)
	}
	named := token.Columns(text)
	for _, c := range item.cols {
		switch {
		case !used[c.ID] || !slices.Contains(named, numbers[c.ID]):
		case c.Number == thisTable:
			mentions = append(mentions, systemColumns[0].Number)
		default:
			mentions = append(mentions, c.Number)
		}
	}
	return text, mentions, err
}

// named finds a column of the scope's table by name.
func (s *scope) named(name string) *logical.Col {
	cols := s.items[0].cols
	for i := range cols {
		if cols[i].Name == name && cols[i].Number > 0 {
			return &cols[i]
		}
	}
	return nil
}

// immutable reports whether an expression is immutable. An inlinable SQL function is judged by its body, not its declaration.
func (b *Binder) immutable(s *scope, e expr.Expr) bool {
	inline, builtins := b.Inline, b.inlineBuiltins
	b.Inline, b.inlineBuiltins = true, true
	defer func() { b.Inline, b.inlineBuiltins = inline, builtins }()
	ok := true
	expr.Walk(e, func(e expr.Expr) bool {
		if n, is := e.(*expr.Cast); is && n.Method == expr.ByIO {
			ok = ok && b.immutableFunc(n.Arg.Type().BaseType().Output) && b.immutableFunc(n.T.BaseType().Input)
			return ok
		}
		if !expr.NodeCalls(e, func(f *function.Func) bool { return f.Volatility != function.Immutable }) {
			return ok
		}
		c, is := e.(*expr.Call)
		if !is {
			ok = false
			return false
		}
		body := b.inlined(s, c)
		ok = ok && body != nil && b.immutable(s, body)
		return false
	})
	return ok
}

// immutableFunc reports whether a type's I/O function is immutable.
func (b *Binder) immutableFunc(oid types.OID) bool {
	f := b.Functions.Func(oid)
	return f != nil && f.Volatility == function.Immutable
}
