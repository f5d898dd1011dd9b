package bind

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"datapunk/internal/budget"
	"datapunk/internal/stack"
	"datapunk/sql/expr"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/vector"
)

// The memory of a value of VALUES as an expression, and in a column.
const valueBytes, columnValueBytes = 250, 32

// valuesRows binds the rows of a VALUES query, and returns its columns. If the statement is to run, the literal rows that the
// parser has packed at the end of a very long list go straight into the columns of Query.Tail.
func (b *Binder) valuesRows(s *scope, lists []*pg.Node) (columns []expr.Typing, err error) {
	q, last := s.q.out, len(lists)-1
	if !b.Inline || b.rule || b.stored || !parser.IsPacked(lists[last]) {
		q.Rows, columns, err = b.valuesLists(s, lists, nil, nil)
		return columns, err
	}
	samples, count, err := b.sampleRows(lists[last:])
	if err != nil {
		return nil, err
	}
	if q.Rows, columns, err = b.valuesLists(s, slices.Concat(lists[:last], samples), nil, nil); err != nil {
		return nil, err
	}
	values := int64(count * len(columns))
	if err := budget.Check(columnValueBytes * values); err != nil {
		return nil, err
	}
	q.Rows, q.Tail = q.Rows[:len(q.Rows)-len(samples)], &vector.Batch{}
	for _, c := range columns {
		q.Tail.Cols = append(q.Tail.Cols, vector.New(c.T, count))
	}
	row := make([]expr.Expr, len(columns))
	for items := range parser.Rows(lists[last:]) {
		stack.Poll()
		for k, item := range items {
			if row[k], err = b.literalAs(item.GetAConst(), columns[k].T); err != nil {
				return nil, err
			}
			if q.Tail != nil && !expr.Is[*expr.Const](row[k]) { // a cast that must be executed, as to a domain
				if err := budget.Check(valueBytes * values); err != nil {
					return nil, err
				}
				q.Rows, q.Tail = q.AllRows(), nil
			}
		}
		if q.Tail == nil {
			q.Rows = append(q.Rows, slices.Clone(row))
			continue
		}
		for k, e := range row {
			q.Tail.Cols[k].Set(q.Tail.N, e.(*expr.Const).Value, 0)
		}
		q.Tail.N++
	}
	return columns, nil
}

// sampleRows counts packed rows, and returns copies of those in which a width, or a column's type, occurs for the first time.
// The samples determine the same column types as all rows, and are invalid if any row has the wrong form.
func (b *Binder) sampleRows(packed []*pg.Node) (samples []*pg.Node, count int, err error) {
	type kind struct {
		width, column int
		t             *types.Type // nil for DEFAULT
	}
	seen := map[kind]bool{}
	for items := range parser.Rows(packed) {
		stack.Poll()
		before := len(seen)
		for i, item := range items {
			k := kind{width: len(items), column: i}
			if literal := item.GetAConst(); literal != nil {
				e, err := b.constant(literal)
				if err != nil {
					return nil, 0, err
				}
				k.t = e.Type()
			}
			seen[k] = true
		}
		if count++; len(seen) > before {
			samples = append(samples, proto.CloneOf(pg.MakeListNode(items)))
		}
	}
	return samples, count, nil
}

// literalAs converts a literal implicitly, to a constant if possible.
func (b *Binder) literalAs(n *pg.A_Const, t *types.Type) (expr.Expr, error) {
	if c := b.typedLiteral(n, expr.Of(t)); c != nil {
		return c, nil
	}
	e, err := b.constant(n)
	if err != nil {
		return nil, err
	}
	return b.convert(e, t, -1, types.Implicit, n.Location)
}
