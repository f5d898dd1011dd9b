package deparse

import (
	"datapunk/internal/compat"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// has reports whether a change applies to the output. None applies to the stored form.
func (p *printer) has(c compat.Change) bool {
	return !p.stored() && p.names.Format() != nil && c.In(p.names.Format().Level)
}

// unqualifiedView is the outermost query of a view whose columns are printed without their relation.
type unqualifiedView struct {
	query    *logical.Query
	columns  []string // the names of its output
	grouping bool     // GROUP BY is being printed, where input columns take precedence
}

// singleSource reports whether a query has exactly one range table entry.
func singleSource(q *logical.Query) bool {
	if q.SetOp != nil || len(q.From) != 1 {
		return q.Rows != nil
	}
	_, join := q.From[0].(*logical.Join)
	return !join
}

// needsPrefix reports whether an unqualified sort key would be read as a different output column of the same name.
func (p *printer) needsPrefix(c *expr.Column) bool {
	v := p.unqualified
	if v == nil || v.grouping {
		return false
	}
	for i, t := range v.query.Targets {
		if !t.Junk && i < len(v.columns) && v.columns[i] == p.bare(c) && !expr.Equal(t.Expr, c) {
			return true
		}
	}
	return false
}
