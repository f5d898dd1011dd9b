package scan

import (
	"datapunk/executor/op"
	"datapunk/index/bitmap"
	"datapunk/index/column"
	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// bitmapFilter uses bitmap indexes (package index/bitmap) to evaluate a scan's conditions for a whole column segment at
// once. Conditions that the indexes cannot answer are tested on the decoded rows as usual.
type bitmapFilter struct {
	root    *bitCondition
	rest    decodePlan
	indexes []types.OID // the indexes that it uses
	segment int         // the number of the current segment plus 1
	known   bool        // that segment has bitmaps for all these columns
	rows    bitmap.Bits // its rows that meet the conditions
	used    bool        // the bitmaps apply to the current batch of rows
}

// bitCondition is a node of a condition that bitmap indexes evaluate: an AND, an OR, or any condition on one column.
type bitCondition struct {
	args   []*bitCondition
	or     bool
	other  *bitmap.Bits // the rows of an argument
	number int16
	test   []*eval.Eval
	values *vector.Batch // distinct values of the column
}

// newBitmapFilter returns a filter for those of the scan's conditions that bitmap indexes can evaluate, or nil if there
// are none.
func (s *segmentSource) newBitmapFilter() (*bitmapFilter, error) {
	if !s.env.Uses(optimization.BitmapFilters) {
		return nil, nil
	}
	indexed := map[int16]types.OID{}
	for _, x := range s.table.Indexes {
		if def := x.Desc.Index; def.Method == "bitmap" && !def.Invalid && !def.Unused {
			for _, k := range def.Keys {
				if k.Column == 0 || !s.table.Desc.Columns[k.Column-1].ShortRecords { // bitmaps have the values as they are stored
					indexed[k.Column] = x.Desc.OID
				}
			}
		}
	}
	if len(indexed) == 0 || !s.out.pure {
		return nil, nil
	}
	m := &bitmapFilter{root: &bitCondition{}}
	var rest []expr.Expr
	for _, e := range s.out.conds {
		var numbers []int16
		c, err := s.bitCondition(e, indexed, &numbers)
		if err != nil {
			return nil, err
		}
		if c == nil {
			rest = append(rest, e)
			continue
		}
		m.root.args = append(m.root.args, c)
		for _, n := range numbers {
			m.indexes = sliceutil.AppendUnique(m.indexes, indexed[n])
		}
	}
	if m.root.args == nil {
		return nil, nil
	}
	var err error
	m.rest, err = s.out.newDecodePlan(rest, len(s.node.Output()))
	return m, err
}

// bitCondition compiles a condition for evaluation by bitmap indexes, or returns nil if that is impossible. indexed
// maps column numbers to their bitmap indexes. The numbers of the columns used are appended to numbers.
func (s *segmentSource) bitCondition(e expr.Expr, indexed map[int16]types.OID, numbers *[]int16) (*bitCondition, error) {
	mentioned := map[expr.ColumnID]bool{}
	expr.Columns(e, mentioned)
	var own []int
	for i, n := range s.node.Numbers {
		if mentioned[s.node.Out[i].ID] {
			if own = append(own, i); indexed[n] == 0 {
				return nil, nil
			}
		}
	}
	if len(own) == 1 {
		col := s.node.Out[own[0]]
		c := &bitCondition{number: s.node.Numbers[own[0]], values: vector.NewBatch([]*types.Type{col.T}, 1)}
		*numbers = append(*numbers, c.number)
		var err error
		c.test, err = op.Compile([]expr.Expr{e}, plan.Layout([]plan.Column{col}), s.env)
		return c, err
	}
	c := &bitCondition{}
	var args []expr.Expr
	switch e := e.(type) {
	case *expr.And:
		args = e.Args
	case *expr.Or:
		args, c.or = e.Args, true
	case *expr.Not:
		if pushed := negate(e.Arg); pushed != nil {
			return s.bitCondition(pushed, indexed, numbers)
		}
	}
	for _, a := range args {
		part, err := s.bitCondition(a, indexed, numbers)
		if part == nil || err != nil {
			return nil, err
		}
		c.args = append(c.args, part)
	}
	if c.args == nil {
		return nil, nil
	}
	return c, nil
}

// negate returns the negation of an AND, OR or NOT with the NOT moved inwards, or nil for another expression. De Morgan's
// laws hold for NULL too, whereas complementing a bitmap would select the rows for which the condition is NULL.
func negate(e expr.Expr) expr.Expr {
	each := func(args []expr.Expr) (list []expr.Expr) {
		for _, arg := range args {
			list = append(list, &expr.Not{Typing: expr.Of(types.BoolType), Arg: arg})
		}
		return list
	}
	switch e := e.(type) {
	case *expr.And:
		return &expr.Or{Typing: e.Typing, Args: each(e.Args)}
	case *expr.Or:
		return &expr.And{Typing: e.Typing, Args: each(e.Args)}
	case *expr.Not:
		return e.Arg
	}
	return nil
}

// answer evaluates the bitmap conditions whenever the scan enters a new segment, and records in m.used whether they
// apply to the current batch of rows (window). empty is true if they show that none of those rows match.
func (m *bitmapFilter) answer(s *segmentSource) (empty bool, err error) {
	w := s.scan
	if at := w.Segment() + 1; at != m.segment {
		if m.known, err = m.root.rows(s, &m.rows); err != nil {
			return false, err
		}
		if m.segment = at; m.known {
			s.counts[budget.Bitmapped]++
		}
	}
	from, plain := w.From()
	m.used = m.known && plain
	return m.used && m.rows.Count(from, w.N) == 0, nil
}

// selection returns the positions of the rows in the scan's current batch that the bitmaps select. It allocates a new
// slice, since a batch may still be in use when the next is produced.
func (m *bitmapFilter) selection(w *column.Scan) []int32 {
	from, _ := w.From()
	return m.rows.Append(make([]int32, 0, m.rows.Count(from, w.N)), from, w.N)
}

// rows stores in out the rows of the current segment for which the condition is true. They are unknown if a column has no
// bitmaps, or if the condition raises an error for one of its values: only the scan can tell whether a visible row has
// that value.
func (c *bitCondition) rows(s *segmentSource, out *bitmap.Bits) (known bool, err error) {
	if c.args == nil {
		return c.ofColumn(s, out)
	} else if c.other == nil {
		c.other = new(bitmap.Bits)
	}
	known, err = c.args[0].rows(s, out)
	for _, arg := range c.args[1:] {
		if !known || err != nil {
			break
		}
		if known, err = arg.rows(s, c.other); c.or {
			out.Or(c.other)
		} else {
			out.And(c.other)
		}
	}
	return known, err
}

func (c *bitCondition) ofColumn(s *segmentSource, out *bitmap.Bits) (known bool, err error) {
	ctx, v := s.env.Context, c.values.Cols[0]
	values, err := bitmap.Of(ctx, s.scan, int(c.number), v.Type)
	if values == nil || err != nil {
		return false, err
	}
	col, err := s.scan.Column(ctx, int(c.number), v.Type)
	if err != nil {
		return false, err
	}
	var wanted []int32
	for at := 0; at < len(values.Firsts); at += vector.Size {
		n := min(vector.Size, len(values.Firsts)-at)
		v.Init(v.Type, n)
		if err := col.Read(v, column.Place{List: values.Firsts[at:]}, n, vector.Sequence(nil, n)); err != nil {
			return false, err
		}
		v.Uncode() // the values are distinct
		c.values.N = n
		met, err := eval.Filter(c.test, c.values, vector.Sequence(nil, n), make([]int32, 0, n))
		if _, ofRow := err.(*vector.RowError); ofRow {
			return false, nil
		} else if err != nil {
			return false, err
		}
		for _, i := range met {
			wanted = append(wanted, int32(at)+i)
		}
	}
	out.Set(values, wanted)
	return true, nil
}
