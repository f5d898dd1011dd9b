package bind

import (
	"strings"

	"datapunk/internal/pgerr"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// The grammar is one in which a subquery in FROM needs no alias. PostgreSQL 15 asks for one.

// unnamed is the error for a subquery in FROM without an alias, at the parenthesis before it.
func (b *Binder) unnamed(n *pg.RangeSubselect) error {
	query, what, example := n.Subquery.GetSelectStmt(), "subquery", "SELECT"
	if len(query.GetValuesLists()) > 0 {
		what, example = "VALUES", "VALUES"
	}
	place := firstPlace(query)
	if place > int32(len(b.sql)) {
		place = -1
	}
	if place >= 0 {
		place = int32(strings.LastIndexByte(b.sql[:place], '('))
	}
	return b.Errorf(place, pgerr.SyntaxError, "%s in FROM must have an alias", what).WithHint("For example, FROM (%s ...) [AS] foo.", example)
}

// firstPlace is where a query begins, or something near its beginning; -1 if nothing of it has a place.
func firstPlace(n *pg.SelectStmt) int32 {
	switch {
	case n == nil:
		return -1
	case n.WithClause != nil:
		return n.WithClause.Location
	case n.Larg != nil:
		return firstPlace(n.Larg)
	case len(n.TargetList) > 0:
		return n.TargetList[0].GetResTarget().GetLocation()
	case len(n.ValuesLists) > 0:
		if items := n.ValuesLists[0].GetList().GetItems(); len(items) > 0 {
			return Location(items[0]) - 1 // before the row's own parenthesis
		}
	}
	return -1
}
