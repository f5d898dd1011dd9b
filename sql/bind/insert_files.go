package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// insertSelect binds the query of an INSERT into some columns, of which listed are named in the statement.
//
// INSERT assigns by position, so each Hive partition key that * adds implicitly must be assigned to the column of its name.
func (b *Binder) insertSelect(sel *pg.SelectStmt, s *scope, rel *desc.Relation, columns []int16, listed int) (*logical.Query, error) {
	q, err := b.selectStmt(sel, s)
	if err != nil || b.hiveKeys == nil || !selectsStar(sel) || listed == len(VisibleTargets(q)) {
		return q, err
	}
	for i, t := range VisibleTargets(q) {
		if slices.Contains(b.hiveKeys, t.Name) && (i >= len(columns) || !strings.EqualFold(rel.Columns[columns[i]-1].Name, t.Name)) {
			return nil, pgerr.Newf(pgerr.SyntaxError, "Hive partition key \"%s\" meets no target column of its name", t.Name).
				WithHint("List the columns, or leave the keys out with hive_partitioning => false.")
		}
	}
	return q, nil
}

// selectsStar reports whether the select list of a query, or of the first branch of a set operation, has a *.
func selectsStar(sel *pg.SelectStmt) bool {
	for sel.Larg != nil {
		sel = sel.Larg
	}
	return slices.ContainsFunc(sel.TargetList, func(t *pg.Node) bool {
		fields := t.GetResTarget().GetVal().GetColumnRef().GetFields()
		return len(fields) > 0 && fields[len(fields)-1].GetAStar() != nil
	})
}
