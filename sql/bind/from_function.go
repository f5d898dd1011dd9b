package bind

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

func (b *Binder) rangeFunction(s *scope, n *pg.RangeFunction) (logical.FromItem, error) {
	ref := &logical.FunctionRef{Ordinality: n.Ordinality, Lateral: n.Lateral, RowsFrom: n.IsRowsfrom}
	// Functions in FROM are lateral whether or not it is written.
	saved := s.q.clause
	var aliases []string
	if n.Alias != nil {
		ref.Alias, ref.Aliased = n.Alias.Aliasname, true
		aliases = Names(n.Alias.Colnames)
	}
	var cols []logical.Col
	functions := n.Functions
	functions = spreadUnnest(functions)
	named := b.functionAliases(aliases)
	if named != nil {
		aliases = nil
	}
	for i, f := range functions {
		items := f.GetList().Items
		s.q.clause = inFunctionFrom
		before := s.q.sets
		var coldefs []*pg.Node
		if len(items) > 1 && items[1] != nil && items[1].GetList() != nil {
			coldefs = items[1].GetList().Items
		}
		if len(n.Coldeflist) > 0 {
			coldefs = n.Coldeflist
		}
		e, err := b.functionFrom(b.lateralScope(s, true), items[0], coldefs)
		s.q.sets = before
		s.q.clause = saved
		if err != nil {
			return nil, err
		}
		ref.Lateral = ref.Lateral || b.looksBeside(s, e)
		name := b.ColumnName(items[0])
		if ref.Alias == "" {
			ref.Alias = name
		}
		these, defined, err := b.functionColumns(s, e, name, ref, coldefs, items[0])
		if err != nil {
			return nil, err
		}
		named.give(i, &logical.FunctionCall{Expr: e, Columns: len(these)}, these)
		if call, ok := e.(*expr.Call); ok && len(functions) == 1 && !n.Ordinality && !n.IsRowsfrom {
			q, err := b.expandedCall(s, call)
			if err != nil {
				return nil, err
			}
			if q == nil {
				q = b.inlinedSet(s, call, these)
			}
			if q != nil {
				return b.inPlace(s, q, ref, call.T, these, aliases)
			}
		}
		ref.Calls = append(ref.Calls, logical.FunctionCall{Expr: e, Columns: len(these), Defined: defined})
		cols = append(cols, these...)
	}
	if n.Ordinality {
		last := []logical.Col{{Name: "ordinality", Type: types.Int8, Mod: -1}}
		named.give(len(functions), &logical.FunctionCall{Expr: expr.NullConst(types.Int8), Columns: 1}, last)
		cols = append(cols, last...)
	}
	if len(aliases) > len(cols) {
		return nil, pgerr.Newf(pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", ref.Alias, len(cols), len(aliases))
	}
	for i := range cols {
		if i < len(aliases) {
			cols[i].Name = aliases[i]
		}
		cols[i].ID = b.newColumn(s.q)
		cols[i].Number = int16(i + 1)
	}
	ref.Cols = cols
	s.items = append(s.items, &source{name: ref.Alias, cols: cols, item: ref, visible: true, named: true, reach: true})
	return ref, nil
}

// looksBeside reports whether a call references a column of its own FROM list. It is then printed with LATERAL.
func (b *Binder) looksBeside(s *scope, call expr.Expr) bool {
	mentioned := map[expr.ColumnID]bool{}
	expr.Columns(call, mentioned)
	for id := range mentioned {
		if b.home.of(id) == s.q {
			return true
		}
	}
	return false
}

// functionNames has the column aliases of the functions in a stored query, by call and column number
// (logical.FunctionCall.Numbers).
type functionNames map[token.Place]string

// functionAliases parses the column aliases of a stored function item. It returns nil if there are none.
func (b *Binder) functionAliases(aliases []string) functionNames {
	if !b.stored {
		return nil
	}
	return token.ReadPlaces(aliases)
}

// give names the columns of a call. Columns that were later added to the relation whose rows it returns cannot be referenced.
func (f functionNames) give(call int, of *logical.FunctionCall, cols []logical.Col) {
	if f == nil {
		return
	}
	for k, number := range of.Numbers() {
		name, there := f[token.Place{Item: call, Number: number}]
		if cols[k].Hidden = !there; there {
			cols[k].Name = name
		}
	}
}

// inPlace replaces a function in FROM by its body, as a subquery.
func (b *Binder) inPlace(s *scope, q *logical.Query, f *logical.FunctionRef, row *types.Type, cols []logical.Col, aliases []string) (logical.FromItem, error) {
	if len(aliases) > len(cols) {
		return nil, pgerr.Newf(pgerr.InvalidColumnReference, "table \"%s\" has %d columns available but %d columns specified", f.Alias, len(cols), len(aliases))
	}
	ref := &logical.SubqueryRef{Query: q, Alias: f.Alias, Aliased: f.Aliased, Lateral: true}
	if row.Kind == types.Composite {
		ref.Row = row
	}
	for i, t := range VisibleTargets(q) {
		c := cols[i]
		if i < len(aliases) {
			c.Name = aliases[i]
		}
		b.home.set(t.ID, s.q)
		c.ID, c.Number, c.Mod, c.Collation = t.ID, int16(i+1), t.Expr.Mod(), t.Expr.Collation()
		ref.Cols = append(ref.Cols, c)
	}
	s.items = append(s.items, &source{name: ref.Alias, cols: ref.Cols, item: ref, visible: true, named: true, reach: true})
	return ref, nil
}

// spreadUnnest expands unnest(a, b) to ROWS FROM (unnest(a), unnest(b)).
func spreadUnnest(functions []*pg.Node) []*pg.Node {
	var out []*pg.Node
	for _, f := range functions {
		items := f.GetList().Items
		call := items[0].GetFuncCall()
		if call == nil || len(call.Args) < 2 || len(call.Funcname) != 1 || Names(call.Funcname)[0] != "unnest" || call.FuncVariadic || len(call.AggOrder) > 0 ||
			call.AggFilter != nil || call.AggDistinct || call.AggStar || call.Over != nil {
			out = append(out, f)
			continue
		}
		for _, a := range call.Args {
			one := &pg.FuncCall{Funcname: call.Funcname, Args: []*pg.Node{a}, Funcformat: call.Funcformat, Location: call.Location}
			list := &pg.List{Items: append([]*pg.Node{{Node: &pg.Node_FuncCall{FuncCall: one}}}, items[1:]...)}
			out = append(out, &pg.Node{Node: &pg.Node_List{List: list}})
		}
	}
	return out
}

// functionColumns returns the columns of a function in FROM.
func (b *Binder) functionColumns(s *scope, e expr.Expr, name string, ref *logical.FunctionRef, coldefs []*pg.Node, node *pg.Node) ([]logical.Col, bool, error) {
	if f, ok := e.(*expr.FileRows); ok {
		var cols []logical.Col
		for _, c := range f.Columns {
			cols = append(cols, logical.Col{Name: c.Name, Type: c.Type, Mod: c.Mod, Collation: c.Collation()})
		}
		ref.RowsFrom = ref.RowsFrom && !b.stored // the stored form uses it only to carry the names
		return cols, false, nil
	}
	t := e.Type()
	if len(coldefs) > 0 {
		text := ""
		if call, ok := e.(*expr.Call); t.BaseType().Kind == types.Composite {
			text = "a column definition list is redundant for a function returning a named composite type"
		} else if t != types.Record {
			text = "a column definition list is only allowed for functions returning \"record\""
		} else if ok && len(call.Func.Results()) > 0 {
			text = "a column definition list is redundant for a function with OUT parameters"
		}
		if text != "" {
			return nil, false, b.Errorf(coldefs[0].GetColumnDef().Location, pgerr.SyntaxError, "%s", text)
		}
		var cols []logical.Col
		for _, d := range coldefs {
			c, err := b.definedColumn(d.GetColumnDef())
			if err != nil {
				return nil, false, err
			}
			cols = append(cols, c)
		}
		if call, ok := e.(*expr.Call); ok {
			for _, c := range cols {
				call.Columns = append(call.Columns, types.Field{Name: c.Name, Type: c.Type, Mod: c.Mod})
			}
		}
		return cols, true, nil
	}
	if call, ok := e.(*expr.Call); ok {
		if out := b.resultColumns(call); len(out) > 1 || (len(out) == 1 && t == types.Record) {
			return out, false, nil
		} else if len(out) == 1 && !ref.Aliased {
			return []logical.Col{{Name: out[0].Name, Type: t, Mod: e.Mod(), Collation: e.Collation()}}, false, nil
		} else if len(out) == 1 {
			return []logical.Col{{Name: out[0].Name, Type: t, Mod: e.Mod(), Collation: e.Collation()}}, false, nil
		}
	}
	if t.BaseType().Kind == types.Composite {
		var cols []logical.Col
		for _, f := range t.BaseType().Fields {
			cols = append(cols, logical.Col{Name: f.Name, Type: f.Type, Mod: f.Mod, Collation: f.Collation()})
		}
		return cols, false, nil
	}
	if t == types.Record {
		return nil, false, b.Errorf(Location(node), pgerr.SyntaxError, "a column definition list is required for functions returning \"record\"")
	}
	if ref.Aliased && !ref.RowsFrom {
		name = ref.Alias
	}
	return []logical.Col{{Name: name, Type: t, Mod: e.Mod(), Collation: e.Collation()}}, false, nil
}

// definedColumn binds an entry of a column definition list.
func (b *Binder) definedColumn(d *pg.ColumnDef) (logical.Col, error) {
	t, mod, err := b.TypeName(d.TypeName)
	if err != nil {
		return logical.Col{}, err
	}
	c := logical.Col{Name: d.Colname, Type: t, Mod: mod, Collation: t.Collation}
	if n := d.CollClause; n != nil {
		if c.Collation, err = b.Collation(Names(n.Collname), n.Location); err == nil && !t.Collatable() {
			err = b.Errorf(n.Location, pgerr.DatatypeMismatch, "collations are not supported by type %s", b.FormatType(t))
		}
	}
	return c, err
}

// outColumns lists the OUT and TABLE parameters of a function.
func outColumns(fn *function.Func) []logical.Col {
	return sliceutil.Map(fn.Results(), func(r types.Field) logical.Col { return logical.Col{Name: r.Name, Type: r.Type, Mod: -1} })
}
