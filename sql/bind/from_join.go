package bind

import (
	"maps"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
)

// aliased reports whether an item of FROM ends with an alias.
func aliased(n *pg.Node) bool {
	if j := n.GetJoinExpr(); j != nil {
		return j.Alias != nil || aliased(j.Rarg)
	}
	return n.GetRangeVar().GetAlias() != nil || n.GetRangeSubselect().GetAlias() != nil || n.GetRangeFunction().GetAlias() != nil
}

func (b *Binder) join(s *scope, n *pg.JoinExpr) (logical.FromItem, error) {
	j := &logical.Join{}
	switch n.Jointype {
	case pg.JoinType_JOIN_LEFT:
		j.Kind = logical.Left
	case pg.JoinType_JOIN_RIGHT:
		j.Kind = logical.Right
	case pg.JoinType_JOIN_FULL:
		j.Kind = logical.Full
	}
	first := len(s.items)
	var err error
	if j.Left, err = b.fromItem(s, n.Larg); err != nil {
		return nil, err
	}
	middle := len(s.items)
	if s.items[middle-1].name == "asof" && !b.stored && b.viewDepth == 0 && aliased(n.Larg) {
		if at := parser.AsOfJoin(b.sql); at >= 0 {
			return nil, b.Errorf(int32(at), pgerr.FeatureNotSupported, "ASOF JOIN is not supported").
				WithDetail("The word would be taken for an alias. If it is meant as one, write AS before it.").WithHint("%s", parser.AsOfHint)
		}
	}
	// LATERAL on the right of RIGHT and FULL JOIN cannot see the left.
	if j.Kind == logical.Right || j.Kind == logical.Full {
		for _, item := range s.items[first:] {
			item.reach, item.barred, item.outer = false, true, true
		}
	}
	if j.Right, err = b.fromItem(s, n.Rarg); err != nil {
		return nil, err
	}
	for _, item := range s.items[first:middle] {
		item.reach, item.barred, item.outer = true, false, false
	}
	left, right := s.items[first:middle:middle], s.items[middle:]
	if err := b.checkNames(s, middle); err != nil {
		return nil, err
	}
	leftCols, rightCols := visibleCols(left), visibleCols(right)
	using := Names(n.UsingClause)
	if n.IsNatural {
		j.Natural = true
		for _, l := range leftCols {
			for _, r := range rightCols {
				if l.col.Name == r.col.Name && !l.col.Shadow {
					using = append(using, l.col.Name)
					break
				}
			}
		}
	}
	var conditions []expr.Expr
	merged := &source{visible: true, reach: true, exprs: map[expr.ColumnID]expr.Expr{}}
	mergedNames := map[string]bool{}
	for _, name := range using {
		if mergedNames[name] {
			return nil, pgerr.Newf(pgerr.DuplicateColumn, "column name \"%s\" appears more than once in USING clause", name)
		}
		mergedNames[name] = true
		l, err := usingColumn(leftCols, name, "left")
		if err != nil {
			return nil, err
		}
		r, err := usingColumn(rightCols, name, "right")
		if err != nil {
			return nil, err
		}
		le, re := b.columnExpr(s, s, l.from, l.col), b.columnExpr(s, s, r.from, r.col)
		call, err := b.operate(s.q, "=", b.usingOperator(n.JoinUsingAlias, le.Type(), re.Type()), le, re, -1)
		if err != nil {
			return nil, err
		}
		conditions = append(conditions, call)
		pair := []expr.Expr{le, re}
		t, err := b.toCommon(pair, "JOIN/USING", nil)
		if err != nil {
			return nil, err
		}
		mod := commonMod([]expr.Expr{le, re}, t)
		for i, e := range pair {
			if e.Mod() != mod {
				pair[i] = retyped(e, mod)
			}
		}
		var value expr.Expr
		switch j.Kind {
		case logical.Right:
			value = pair[1]
		case logical.Full:
			value = &expr.Coalesce{Typing: expr.Typing{T: t, M: mod, C: pair[0].Collation()}, Args: pair}
			if !legacyCollations(b.Catalog) {
				if value, err = b.collated(value, pair); err != nil {
					return nil, err
				}
			}
		default:
			value = pair[0]
			if _, plain := pair[1].(*expr.Column); plain && j.Kind == logical.Inner { // prefer the side that needs no cast
				if _, plain := value.(*expr.Column); !plain {
					value = pair[1]
				}
			}
		}
		id := b.newColumn(s.q)
		j.Merged = append(j.Merged, logical.MergedCol{ID: id, Expr: value})
		col := logical.Col{ID: id, Name: name, Type: t, Mod: value.Mod(), Collation: value.Collation()}
		merged.cols = append(merged.cols, col)
		merged.exprs[id] = value
	}
	j.Using = using
	quals := n.Quals
	if b.stored && quals.GetAConst() != nil { // ON TRUE stands for no condition; one that was written is a cast
		quals = nil
	}
	j.Cross = quals == nil && !n.IsNatural && len(n.UsingClause) == 0 && j.Kind == logical.Inner
	if quals != nil {
		saved := s.q.clause
		s.q.clause = inJoin
		// The condition may reference only the two sides and outer queries.
		inner := &scope{parent: s.parent, q: s.q, ctes: s.ctes, hidden: s.hidden}
		for i, item := range s.items {
			copied := *item
			copied.reach = i >= first
			inner.items = append(inner.items, &copied)
		}
		on, err := b.expr(inner, quals)
		s.q.clause = saved
		if err != nil {
			return nil, err
		}
		if on, err = b.toBool(on, "JOIN/ON", Location(quals)); err != nil {
			return nil, err
		}
		conditions = append(conditions, on)
	}
	j.On = expr.Conjoin(conditions)
	for i, item := range s.items[first:] {
		item.joined = true
		if j.Kind == logical.Full || j.Kind == logical.Right && first+i < middle || j.Kind == logical.Left && first+i >= middle {
			item.maybe = true
		}
	}
	if len(using) > 0 {
		// The merged columns come first. Each side's own columns remain accessible only by qualified names.
		rest := &source{visible: true, reach: true, exprs: map[expr.ColumnID]expr.Expr{}}
		for _, side := range [][]sideCol{leftCols, rightCols} {
			for _, c := range side {
				if !mergedNames[c.col.Name] {
					rest.cols = append(rest.cols, *c.col)
					if e, ok := c.from.exprs[c.col.ID]; ok {
						rest.exprs[c.col.ID] = e
					}
				}
			}
		}
		for _, item := range s.items[first:] {
			item.visible = false
		}
		merged.cols = append(merged.cols, rest.cols...)
		maps.Copy(merged.exprs, rest.exprs)
		merged.item = j
		j.Cols = merged.cols
		s.items = append(s.items, merged)
		if n.JoinUsingAlias != nil {
			name := n.JoinUsingAlias.Aliasname
			j.UsingAlias = name
			if given, ok := token.ReadUsingAlias(name); ok && b.stored { // it may have had none
				j.UsingAlias = given
			}
			s.items = append(s.items, &source{name: name, cols: merged.cols[:len(using)], exprs: merged.exprs, item: j, named: true, reach: true})
		}
	}
	if n.Alias != nil {
		j.Alias = n.Alias.Aliasname
		all := &source{name: j.Alias, visible: true, named: true, reach: true, item: j, exprs: map[expr.ColumnID]expr.Expr{}}
		for _, c := range visibleCols(s.items[first:]) {
			all.cols = append(all.cols, *c.col)
			if e, ok := c.from.exprs[c.col.ID]; ok {
				all.exprs[c.col.ID] = e
			}
		}
		aliases := Names(n.Alias.Colnames)
		name, storedAlias := token.ReadJoinAlias(j.Alias)
		if storedAlias = storedAlias && b.stored; storedAlias { // it hides nothing
			j.Alias, all.name, all.named = name, "", false
			nameByPlace(j, all.cols, aliases)
			aliases = nil
		}
		if len(aliases) > len(all.cols) {
			return nil, pgerr.Newf(pgerr.InvalidColumnReference, "join expression \"%s\" has %d columns available but %d columns specified", j.Alias, len(all.cols), len(aliases))
		}
		for i, name := range aliases {
			all.cols[i].Name, all.cols[i].Aliased = name, true
		}
		if j.Cols = all.cols; storedAlias {
			for _, item := range s.items[first:] {
				item.visible = false
			}
			s.items = append(s.items, all)
			return j, nil
		}
		for _, item := range s.items[first:] {
			if _, ok := item.item.(*logical.Join); !ok {
				s.hidden = append(s.hidden, item.name)
			}
		}
		s.items = append(s.items[:first:first], all) // the alias hides the join's inner names
	}
	return j, nil
}

// nameByPlace names columns of a join by the aliases of a stored query (logical.Join.Place).
func nameByPlace(j *logical.Join, cols []logical.Col, aliases []string) {
	byPlace := token.ReadPlaces(aliases)
	for i := range cols {
		item, number := j.Place(cols[i].ID)
		if name, ok := byPlace[token.Place{Item: item, Number: number}]; ok {
			cols[i].Name, cols[i].Aliased = name, true
		}
	}
}

type sideCol struct {
	from *source
	col  *logical.Col
}

func visibleCols(items []*source) []sideCol {
	var out []sideCol
	for _, item := range items {
		if !item.visible {
			continue
		}
		for i := range item.cols {
			if !item.cols[i].Hidden {
				out = append(out, sideCol{item, &item.cols[i]})
			}
		}
	}
	return out
}

func usingColumn(cols []sideCol, name, side string) (sideCol, error) {
	found := -1
	for i, c := range cols {
		if c.col.Name == name {
			if found >= 0 {
				return sideCol{}, pgerr.Newf(pgerr.AmbiguousColumn, "common column name \"%s\" appears more than once in %s table", name, side)
			}
			found = i
		}
	}
	if found < 0 {
		return sideCol{}, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" specified in USING clause does not exist in %s table", name, side)
	}
	return cols[found], nil
}
