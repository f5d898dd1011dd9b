package load

import (
	"cmp"
	"regexp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/sql/parser"
)

var selectKeyword = regexp.MustCompile(`(?i)^\s*select\s`)

// rowwise reports whether each row of a query stems from one row of batch, and a further column of batch would change nothing else.
// It cannot tell an aggregate from a function.
func rowwise(query string) bool {
	statements, err := parser.Parse(query)
	if err != nil || len(statements) != 1 || !selectKeyword.MatchString(query) {
		return false
	}
	s := statements[0].Node.GetSelectStmt()
	if len(s.GetFromClause()) == 0 || len(s.DistinctClause)+len(s.GroupClause)+len(s.SortClause) > 0 || cmp.Or(s.LimitCount, s.LimitOffset) != nil {
		return false
	}
	from := s.FromClause[0]
	for j := from.GetJoinExpr(); j != nil && j.Alias == nil && (j.Jointype == pg.JoinType_JOIN_INNER || j.Jointype == pg.JoinType_JOIN_LEFT); j = from.GetJoinExpr() {
		from = j.Larg
	}
	batch := from.GetRangeVar()
	return batch.GetRelname() == "batch" && len(batch.GetAlias().GetColnames()) == 0 && readsOnlyColumns(s, batch)
}

// readsOnlyColumns reports whether a query has no window function, no reference to a whole row of batch, and no second scan of it.
func readsOnlyColumns(s *pg.SelectStmt, batch *pg.RangeVar) bool {
	name, plain := cmp.Or(batch.GetAlias().GetAliasname(), "batch"), true
	parser.Walk(s, func(m proto.Message) bool {
		switch n := m.(type) {
		case *pg.RangeVar:
			plain = plain && (n == batch || n.Relname != "batch")
		case *pg.WindowDef:
			plain = false
		case *pg.ColumnRef:
			last := n.Fields[len(n.Fields)-1]
			listed := slices.ContainsFunc(s.TargetList, func(t *pg.Node) bool { return t.GetResTarget().GetVal().GetColumnRef() == n })
			plain = plain && last.GetString_().GetSval() != name && (last.GetAStar() == nil || listed)
		}
		return plain
	})
	return plain
}
