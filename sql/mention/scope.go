package mention

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/catalog/desc"
	"datapunk/sql/parser"
)

// scope is one query level.
type scope struct {
	outer     *scope
	ctes      []*pg.Node
	recursive bool
	items     []fromItem
	target    *pg.RangeVar
	outputs   []*pg.Node // the select list or RETURNING
	order     []*pg.Node
	source    *pg.SelectStmt // of INSERT, which does not see the target
}

// fromItem is a relation or a subquery in FROM.
type fromItem struct {
	name     string
	node     *pg.RangeVar
	relation *desc.Relation
	renamed  int // how many of its columns have aliases
	query    *pg.Node
}

func (s *scope) cte(name string) *pg.CommonTableExpr {
	for ; s != nil; s = s.outer {
		for _, n := range s.ctes {
			if cte := n.GetCommonTableExpr(); cte.Ctename == name {
				return cte
			}
		}
	}
	return nil
}

func (s *scope) lists(n *pg.RangeVar) bool {
	return slices.ContainsFunc(s.items, func(i fromItem) bool { return i.node == n })
}

// enter returns the scope of a node that begins a query level, and otherwise nil.
func (f *finder) enter(m proto.Message, outer *scope) *scope {
	s := &scope{outer: outer}
	var with *pg.WithClause
	var from, assigned []*pg.Node
	switch n := m.(type) {
	case *pg.WithClause:
		if n.Recursive {
			return &scope{outer: outer.outer, ctes: n.Ctes, recursive: true}
		}
		return nil
	case *pg.CommonTableExpr: // it sees the earlier ones, or all that are recursive
		if outer.recursive {
			return nil
		}
		return &scope{outer: outer.outer, ctes: outer.ctes[:slices.IndexFunc(outer.ctes, func(c *pg.Node) bool { return c.GetCommonTableExpr() == n })]}
	case *pg.SelectStmt:
		with, from, s.outputs, s.order = n.WithClause, n.FromClause, n.TargetList, n.SortClause
		if n == outer.source {
			s.outer = &scope{outer: outer.outer, ctes: outer.ctes}
		}
	case *pg.InsertStmt:
		with, s.target, s.outputs, s.source = n.WithClause, n.Relation, n.ReturningList, n.SelectStmt.GetSelectStmt()
		assigned = slices.Concat(n.Cols, n.OnConflictClause.GetTargetList(), n.OnConflictClause.GetInfer().GetIndexElems())
	case *pg.UpdateStmt:
		with, s.target, s.outputs, from, assigned = n.WithClause, n.Relation, n.ReturningList, n.FromClause, n.TargetList
	case *pg.DeleteStmt:
		with, s.target, s.outputs, from = n.WithClause, n.Relation, n.ReturningList, n.UsingClause
	case *pg.MergeStmt:
		with, s.target, s.outputs, from = n.WithClause, n.Relation, n.ReturningList, []*pg.Node{n.SourceRelation}
		for _, when := range n.MergeWhenClauses {
			assigned = append(assigned, when.GetMergeWhenClause().TargetList...)
		}
	default:
		return nil
	}
	if s.ctes = with.GetCtes(); s.target != nil {
		f.addTarget(s, assigned, m)
	}
	for _, n := range from {
		f.addFrom(s, n)
	}
	return s
}

func (f *finder) addTarget(s *scope, assigned []*pg.Node, statement proto.Message) {
	f.addRelation(s, s.target)
	r := s.items[0].relation
	if _, isInsert := statement.(*pg.InsertStmt); isInsert {
		s.items = append(s.items, fromItem{name: "excluded", relation: r})
	}
	for _, n := range assigned {
		if t := n.GetResTarget(); t != nil {
			f.add(Mention{ID: columnID(r, t.Name), Writes: true, location: t.Location})
		} else {
			f.add(Mention{ID: columnID(r, n.GetIndexElem().GetName()), location: -1})
		}
	}
}

func (f *finder) addRelation(s *scope, n *pg.RangeVar) {
	s.items = append(s.items, fromItem{name: cmp.Or(n.Alias.GetAliasname(), n.Relname), node: n, relation: f.relation(n, s),
		renamed: len(n.Alias.GetColnames()), query: s.cte(n.Relname).GetCtequery()})
}

func (f *finder) addFrom(s *scope, n *pg.Node) {
	switch n := n.Node.(type) {
	case *pg.Node_RangeVar:
		f.addRelation(s, n.RangeVar)
	case *pg.Node_RangeTableSample:
		f.addFrom(s, n.RangeTableSample.Relation)
	case *pg.Node_RangeSubselect:
		s.items = append(s.items, fromItem{name: n.RangeSubselect.Alias.GetAliasname(), query: n.RangeSubselect.Subquery})
	case *pg.Node_JoinExpr:
		first, join := len(s.items), n.JoinExpr
		f.addFrom(s, join.Larg)
		f.addFrom(s, join.Rarg)
		for _, item := range s.items[first:] {
			for i := 0; item.relation != nil && i < len(item.relation.Columns); i++ {
				if name := item.relation.Columns[i].Name; join.IsNatural || join.Alias != nil || slices.Contains(words(join.UsingClause), name) {
					f.add(Mention{ID: columnID(item.relation, name), location: -1})
				}
			}
		}
	}
}

// columnID returns the zero ID if there is no such column.
func columnID(r *desc.Relation, name string) desc.ID {
	if r != nil {
		if number, c := r.Column(name); c != nil && number > 0 {
			return desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: number}
		}
	}
	return desc.ID{}
}

func (f *finder) column(n *pg.ColumnRef, in *scope) {
	parts := words(n.Fields)
	name, qualified := parts[len(parts)-1], len(parts) > 1
	if !qualified && hasOutput(in.outputs, name) && slices.ContainsFunc(in.order, func(o *pg.Node) bool { return o.GetSortBy().Node.GetColumnRef() == n }) {
		return
	}
	m := Mention{location: n.Location, needsName: slices.ContainsFunc(in.outputs, func(o *pg.Node) bool {
		return o.GetResTarget().Name == "" && o.GetResTarget().Val.GetColumnRef() == n
	})}
	for s := in; s != nil; s = s.outer {
		for _, item := range s.items {
			if qualified && item.name != parts[len(parts)-2] {
				continue
			}
			if len(parts) > 2 && item.relation != nil {
				f.add(Mention{ID: item.relation.ID(), location: -1})
			}
			if m.ID = columnID(item.relation, name); int(m.ID.Sub) > item.renamed {
				if !qualified && (s != in || len(s.items) > 1 || s.order != nil) {
					m.qualifier = item.name
				}
				f.add(m)
				return
			}
			if item.relation == nil && item.query != nil && f.subqueryColumn(item.query, name, s) || qualified {
				return
			}
		}
	}
}

func hasOutput(outputs []*pg.Node, name string) bool {
	return slices.ContainsFunc(outputs, func(n *pg.Node) bool {
		fields := append([]string{"?column?"}, words(n.GetResTarget().GetVal().GetColumnRef().GetFields())...)
		return cmp.Or(n.GetResTarget().GetName(), fields[len(fields)-1]) == name
	})
}

// subqueryColumn reports whether a subquery may return a column. One that gets its name through a star or a cast cannot be renamed.
func (f *finder) subqueryColumn(query *pg.Node, name string, in *scope) (found bool) {
	first := query.GetSelectStmt()
	for first.GetLarg() != nil {
		first = first.Larg
	}
	if hasOutput(first.GetTargetList(), name) {
		return true
	}
	queries := []*pg.Node{query}
	for i := 0; i < len(queries); i++ {
		parser.Walk(queries[i], func(m proto.Message) bool {
			if n, ok := m.(*pg.RangeVar); ok {
				if id := columnID(f.relation(n, &scope{}), name); id.Sub != 0 {
					f.add(Mention{ID: id, location: -1})
					found = true
				} else if cte := in.cte(n.Relname); cte != nil && !slices.Contains(queries, cte.Ctequery) {
					queries = append(queries, cte.Ctequery)
				}
			}
			return true
		})
	}
	return found
}
