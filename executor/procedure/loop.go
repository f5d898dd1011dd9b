package procedure

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	lang "datapunk/sql/plpgsql"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// body runs one iteration of a loop. If again is false, the loop ends and how is its outcome.
func (f *frame) body(label string, list []lang.Stmt) (again bool, how flow, err error) {
	if f.ticks++; f.ticks%256 == 0 {
		if err := f.env.Interrupt(); err != nil {
			return false, next, err
		}
	}
	how, err = f.statements(list)
	if err != nil {
		return false, next, err
	}
	switch mine := f.label == "" || f.label == label; how {
	case next:
		return true, next, nil
	case exiting:
		if mine {
			return false, next, nil
		}
	case continuing:
		if mine {
			return true, next, nil
		}
	}
	return false, how, nil
}

func (f *frame) loop(s *lang.Loop) (flow, error) {
	for {
		if s.While != nil {
			f.at = s
			if yes, _, err := f.boolean(s.While); !yes || err != nil {
				return next, err
			}
		}
		if again, how, err := f.body(s.Label, s.Body); !again {
			return how, err
		}
	}
}

// integer evaluates a bound or the step of an integer FOR loop.
func (f *frame) integer(e *lang.Expr, what string) (int32, error) {
	v, err := f.value(e)
	if err != nil {
		return 0, err
	}
	if v.Type != types.Int4 {
		if v, err = f.cast(v, 0, v.Type, types.Int4, -1); err != nil {
			return 0, err
		}
	}
	if v.Null(0) {
		return 0, pgerr.Newf(pgerr.NullValueNotAllowed, "%s of FOR loop cannot be null", what)
	}
	return vector.Of[int32](v)[0], nil
}

func (f *frame) forInteger(s *lang.ForInteger) (how flow, err error) {
	i, err := f.integer(s.Lower, "lower bound")
	if err != nil {
		return next, err
	}
	end, err := f.integer(s.Upper, "upper bound")
	if err != nil {
		return next, err
	}
	by := int32(1)
	if s.By != nil {
		if by, err = f.integer(s.By, "BY value"); err != nil {
			return next, err
		}
		if by <= 0 {
			return next, pgerr.New(pgerr.InvalidParameterValue, "BY value of FOR loop must be greater than zero")
		}
	}
	found := false
	for !(s.Reverse && i < end || !s.Reverse && i > end) {
		found = true
		v := f.vars[s.Var].now
		v.Nulls.Clear(0)
		vector.Of[int32](v)[0] = i
		again := true
		if again, how, err = f.body(s.Label, s.Body); !again {
			break
		}
		was := i
		if s.Reverse {
			if i -= by; i > was {
				break
			}
		} else if i += by; i < was {
			break
		}
	}
	f.found(found)
	return how, err
}

// loopRows fetches the rows of a FOR loop over a cursor.
type loopRows struct {
	cursor Cursor
	lender Lender        // the cursor, if it may lend its batches
	rows   *vector.Batch // those that the loop is at: kept, or a borrowed batch
	kept   *vector.Batch
	size   int64 // of the next fetch
	single bool  // fetch row by row
	probe  bool  // fetch one row first to estimate the row width
	ended  bool
	keep   func(*vector.Batch) error
	recall func()
}

// next makes l.rows the next rows, of which there are none at the end. Nothing may refer to the previous ones any more.
func (l *loopRows) next() error {
	l.rows, l.kept.N = l.kept, 0
	if l.ended {
		return nil
	}
	if l.lender != nil && l.lender.Lends() {
		b, err := l.lender.Borrow(l.size, l.recall)
		if l.size = min(2*l.size, vector.Size); b != nil {
			l.rows = b
		}
		return err
	}
	const prefetch = 50             // as in PostgreSQL
	var uncharged *vector.Allocator // nil: the fetched rows are charged to the frame, not to an allocator
	size := min(l.size, prefetch)
	if l.single {
		size = 1
	}
	l.clear(int(size))
	first := size
	if l.probe {
		first, l.probe = 1, false
	}
	n, err := l.cursor.Move(pg.FetchDirection_FETCH_FORWARD, first, l.keep)
	if err == nil && n == first && first < size {
		if size = int64(uncharged.Fit(int(size), l.kept)); size > first {
			_, err = l.cursor.Move(pg.FetchDirection_FETCH_FORWARD, size-first, l.keep)
		}
	}
	l.ended, l.size = int64(l.kept.N) < size, int64(uncharged.Fit(prefetch, l.kept))
	return err
}

// clear empties l.kept, and gives it room for n rows.
func (l *loopRows) clear(n int) {
	l.kept.N = 0
	for _, v := range l.kept.Cols {
		v.Init(v.Type, n)
	}
}

// loopOverCursor runs a FOR loop over a cursor. It prefetches rows in batches unless the cursor is named, since the
// body may then use WHERE CURRENT OF.
func (f *frame) loopOverCursor(c Cursor, named bool, target int, label string, list []lang.Stmt) (how flow, err error) {
	around := f.at
	c.Pin()
	f.loops = append(f.loops, c)
	found, fields := false, c.Columns()
	l := &loopRows{cursor: c, kept: vector.NewBatch(typesOf(fields), 1), size: 10, single: named,
		probe: slices.ContainsFunc(fields, func(f types.Field) bool { return f.Type.Phys == types.Bytes })}
	l.keep = func(b *vector.Batch) error {
		l.kept.AppendRows(b.Cols, b.Selection(nil))
		return nil
	}
	if lender, ok := c.(Lender); ok && !named {
		l.lender, l.recall = lender, func() { // as when the body commits
			if b := l.rows; b != l.kept {
				f.vars[target].row.detach()
				l.clear(b.Rows())
				l.kept.AppendRows(b.Cols, b.Selection(nil))
				l.rows = l.kept
				f.usage.unchecked += l.kept.HeapBytes()
			}
		}
	}
	f.usage.fetched = append(f.usage.fetched, l.kept)
	defer func() {
		last := len(f.usage.fetched) - 1
		f.usage.fetched[last], f.usage.fetched = nil, f.usage.fetched[:last]
		f.vars[target].row.detach()
		l.rows = l.kept
		if n := len(f.loops); n > 0 && f.loops[n-1] == c {
			f.loops = f.loops[:n-1]
		}
	}()
	var direct *shape // the loop variable's shape, if it is a record that can take the rows without casts
	for {
		f.vars[target].row.detach()
		if err := l.next(); err != nil {
			return next, err
		}
		f.usage.unchecked += l.kept.HeapBytes()
		n := l.rows.Rows()
		if n == 0 {
			break
		}
		for k := range n {
			f.at, found = around, true
			cols, i := l.rows.Cols[:len(fields)], l.rows.Row(k)
			if r := f.vars[target].row; direct != nil && r.shape == direct {
				r.refer(cols, i)
			} else if err := f.setRow(target, cols, i, fields); err != nil {
				return next, err
			} else if r != nil && r.shape.accepts(fields) {
				direct = r.shape
			}
			again := true
			if again, how, err = f.body(label, list); !again {
				if err == nil {
					f.found(true)
				}
				return how, err
			}
		}
	}
	if !found {
		if err := f.setRow(target, nil, 0, fields); err != nil {
			return next, err
		}
	}
	f.at = around
	f.found(found)
	return next, nil
}

func typesOf(fields []types.Field) []*types.Type {
	list := make([]*types.Type, len(fields))
	for i := range fields {
		list[i] = fields[i].Type
	}
	return list
}

func (f *frame) forQuery(s *lang.ForQuery) (flow, error) {
	c, err := f.openQuery("", 'n', s.Query, s.Dynamic, s.Using)
	if err != nil {
		return next, err
	}
	defer c.Close()
	return f.loopOverCursor(c, false, s.Var, s.Label, s.Body)
}

func (f *frame) forEach(s *lang.ForEach) (flow, error) {
	v, err := f.value(s.Array)
	if err != nil {
		return next, err
	}
	if v.Null(0) {
		return next, pgerr.New(pgerr.NullValueNotAllowed, "FOREACH expression must not be null")
	}
	t := v.Type.Root()
	if !t.IsArray() {
		return next, pgerr.Newf(pgerr.DatatypeMismatch, "FOREACH expression must yield an array, not type %s", f.typeName(v.Type))
	}
	a, err := array.Decode(append([]byte(nil), v.Bytes(0)...), t.Elem)
	if err != nil {
		return next, err
	}
	if s.Slice > len(a.Dims) && a.N > 0 || s.Slice > 0 && a.N == 0 && s.Slice > len(a.Dims) {
		return next, pgerr.Newf(pgerr.ArraySubscriptError, "slice dimension (%d) is out of the valid range 0..%d", s.Slice, len(a.Dims))
	}
	var target *types.Type
	if d := f.Data[s.Var]; d.Kind == lang.Scalar {
		target = d.Type.Root()
	}
	if s.Slice > 0 && target != nil && !target.IsArray() {
		return next, pgerr.New(pgerr.DatatypeMismatch, "FOREACH ... SLICE loop variable must be of an array type")
	}
	if s.Slice == 0 && target != nil && target.IsArray() {
		return next, pgerr.New(pgerr.DatatypeMismatch, "FOREACH loop variable must not be of an array type")
	}
	step := 1
	dims := a.Dims[len(a.Dims)-min(s.Slice, len(a.Dims)):]
	for _, d := range dims {
		step *= int(d.Length)
	}
	found := false
	for at := 0; at < a.N; at += step {
		found = true
		if s.Slice == 0 {
			err = f.set(s.Var, a.Elems, at, t.Elem, -1)
		} else {
			rows := make([]int32, step)
			for i := range rows {
				rows[i] = int32(at + i)
			}
			err = f.set(s.Var, vector.Value(t, array.Append(nil, t.Elem.OID, dims, a.Elems, rows)), 0, t, -1)
		}
		if err != nil {
			return next, err
		}
		again, how, err := f.body(s.Label, s.Body)
		if !again {
			if err == nil {
				f.found(true)
			}
			return how, err
		}
	}
	f.found(found)
	return next, nil
}
