package plancache

import (
	"maps"
	"math/bits"
	"slices"

	"datapunk/catalog/stat"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Comparisons are the predicates through which parameters influence a statement's plan, grouped by column. Values for which each group
// selects about as many rows are in one Class, and share a plan. This is known as parameter-sensitive planning, or adaptive cursor sharing.
type Comparisons [][]plan.Comparison

// Class has a byte for each group of Comparisons: the base-4 logarithm of its estimated rows.
type Class [8]uint8

// Statistics provides the current statistics of tables.
type Statistics interface {
	Table(types.OID) *stat.Table
	Rows(types.OID) float64
}

// ComparisonsOf returns the comparisons of a plan, and the numbers of the parameters that have influenced it in another way.
func ComparisonsOf(p *plan.Plan) (groups Comparisons, others []int) {
	params := slices.Sorted(maps.Keys(p.Weighed))
	for _, n := range params {
		if p.Compared[n] == nil {
			others = append(others, n)
		}
		for _, c := range p.Compared[n] {
			i := slices.IndexFunc(groups, func(g []plan.Comparison) bool { return g[0].ID == c.ID && g[0].Table == c.Table })
			if i < 0 {
				i, groups = len(groups), append(groups, nil)
			}
			groups[i] = append(groups[i], c)
		}
	}
	if len(groups) > len(Class{}) {
		return nil, params
	}
	return groups, others
}

// Class returns the class of some values of the parameters.
func (groups Comparisons) Class(params []*vector.Vector, stats Statistics, env *function.Env) (class Class) {
	for i, group := range groups {
		first := group[0]
		column := estimate.Column{Rows: stats.Rows(first.Table), Table: stats.Table(first.Table), Number: first.Number, ID: first.ID, Env: env}
		if column.Table == nil {
			continue
		}
		column.Stats = column.Table.Columns[first.Number]
		conds := make([]expr.Expr, len(group))
		for k, c := range group {
			conds[k] = expr.Rewrite(c.Call, func(e expr.Expr) expr.Expr {
				if p, ok := e.(*expr.Param); ok {
					return &expr.Const{Typing: p.Typing, Value: params[p.N-1]}
				}
				return e
			})
		}
		rows := column.Rows * estimate.All(conds, func(expr.ColumnID) (estimate.Column, bool) { return column, true })
		class[i] = uint8(bits.Len64(uint64(max(rows, 0))) / 2)
	}
	return class
}
