package agg

import (
	"slices"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

func collections(t function.Table) {
	t["string_agg(text,text)"] = agg(func(*function.Call) function.Aggregator { return &stringAgg{} })
	t["string_agg(bytea,bytea)"] = t["string_agg(text,text)"]
	t["array_agg(anynonarray)"] = agg(func(c *function.Call) function.Aggregator {
		return &arrayAgg{bag: bag{t: c.Args[0]}, elem: elemType(c)}
	})
	t["array_agg(anyarray)"] = agg(func(c *function.Call) function.Aggregator { return &nestAgg{elem: elemType(c)} })
}

// mostBytes is the maximum size of a value (PostgreSQL manual, appendix K).
const mostBytes = 1<<30 - 1

// stringAgg joins strings, each after its own delimiter.
type stringAgg struct {
	text  [][]byte
	first [][]byte // delimiter of the first value, for Merge
	some  []bool
}

func (a *stringAgg) Grow(n int) {
	a.text, a.first, a.some = grow(a.text, n), grow(a.first, n), grow(a.some, n)
}

func (a *stringAgg) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for k, i := range sel {
		if args[0].Null(int(i)) {
			continue
		}
		g := groups[k]
		var delimiter []byte
		if !args[1].Null(int(i)) {
			delimiter = args[1].Bytes(int(i))
		}
		if have, more := len(a.text[g]), len(delimiter)+args[0].Len(int(i)); have+more > mostBytes {
			return pgerr.New(pgerr.ProgramLimitExceeded, "out of memory").
				WithDetail("Cannot enlarge string buffer containing %d bytes by %d more bytes.", have, more)
		}
		if a.some[g] {
			a.text[g] = append(a.text[g], delimiter...)
		} else {
			a.some[g], a.first[g] = true, append([]byte(nil), delimiter...)
		}
		a.text[g] = append(a.text[g], args[0].Bytes(int(i))...)
	}
	return nil
}

func (a *stringAgg) Merge(other function.Aggregator, from, to int) error {
	o := other.(*stringAgg)
	if !o.some[from] {
		return nil
	}
	if a.some[to] {
		a.text[to] = append(a.text[to], o.first[from]...)
	} else {
		a.some[to], a.first[to] = true, o.first[from]
	}
	a.text[to] = append(a.text[to], o.text[from]...)
	return nil
}

func (a *stringAgg) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		if !a.some[first+i] {
			out.SetNull(i)
		} else {
			out.SetBytes(i, a.text[first+i])
		}
	}
	return nil
}

// Collected implements function.Collector.
func (a *stringAgg) Collected() int { return totalLength(a.text) }

func (a *stringAgg) Size() int {
	n := 0
	for _, t := range a.text {
		n += 56 + textSize(t)
	}
	return n
}

func totalLength(texts [][]byte) (n int) {
	for _, t := range texts {
		n += len(t)
	}
	return n
}

// textSize returns the memory that a growing text may need. A long one exists twice while it is copied.
func textSize(t []byte) int {
	if cap(t) > budget.Large {
		return 2 * cap(t)
	}
	return cap(t)
}

// bag keeps the values of every group in the order they come.
type bag struct {
	t      *types.Type
	values *vector.Vector
	n      int
	// The first rows, which came while there was only one group, are unlinked. The other rows of a group form a linked
	// list: last has its last one, and previous the one before each. Links count those rows from 1, so that 0 is the end.
	unlinked       int
	last, previous []int32
	list           []int32 // returned by rows
}

func (b *bag) Grow(n int) { b.last = grow(b.last, n) }

// append copies some rows of v to the end of values. The caller must link them.
func (b *bag) append(v *vector.Vector, rows []int32) {
	if b.values == nil {
		b.values = vector.New(b.t, max(64, len(rows)))
	}
	b.values.Grow(b.n + len(rows))
	b.values.Gather(b.n, v, rows)
	if b.n += len(rows); len(b.last) == 1 {
		b.unlinked = b.n
	}
	b.previous = grow(b.previous, b.n-b.unlinked)[:len(b.previous)]
}

// link makes the next row the last of a group.
func (b *bag) link(group int32) {
	b.previous = append(b.previous, b.last[group])
	b.last[group] = int32(len(b.previous))
}

// rows returns the positions in values of a group's rows. They are valid until the next call.
func (b *bag) rows(group int) []int32 {
	list := b.list[:0]
	if group == 0 {
		list = slices.Grow(list, b.unlinked)
		for row := range int32(b.unlinked) {
			list = append(list, row)
		}
	}
	start := len(list)
	for link := b.last[group]; link > 0; link = b.previous[link-1] {
		list = append(list, int32(b.unlinked)+link-1)
	}
	slices.Reverse(list[start:])
	b.list = list
	return list
}

func (b *bag) merge(o *bag, from, to int) {
	if rows := o.rows(from); len(rows) > 0 {
		b.append(o.values, rows)
	}
	for b.unlinked+len(b.previous) < b.n {
		b.link(int32(to))
	}
}

// tooLong reports whether some values are too many bytes for one array.
func (b *bag) tooLong(rows []int32) bool {
	if b.t.Phys != types.Bytes || b.values.HeapBytes() <= mostBytes {
		return false
	}
	n := 0
	for _, r := range rows {
		n += b.values.Len(int(r))
	}
	return n > mostBytes
}

// Collected implements function.Collector.
func (b *bag) Collected() int { return b.Size() }

func (b *bag) Size() int {
	n := 28*b.n + 24*len(b.last)
	if b.values != nil {
		n += b.values.HeapBytes()
	}
	return n
}

// arrayAgg gathers values into arrays, nulls included.
type arrayAgg struct {
	bag
	elem *types.Type
}

func (a *arrayAgg) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	if a.append(args[0], sel); a.unlinked < a.n {
		for _, g := range groups[:len(sel)] {
			a.link(g)
		}
	}
	return nil
}

func (a *arrayAgg) Merge(other function.Aggregator, from, to int) error {
	a.merge(&other.(*arrayAgg).bag, from, to)
	return nil
}

func (a *arrayAgg) Result(first, n int, out *vector.Vector) error {
	var buffer []byte
	for i := range n {
		rows := a.rows(first + i)
		if len(rows) == 0 {
			out.SetNull(i)
			continue
		}
		if a.tooLong(rows) {
			return pgerr.Newf(pgerr.ProgramLimitExceeded, "array size exceeds the maximum allowed (%d)", mostBytes)
		}
		buffer = array.Append(buffer[:0], a.elem.OID, []array.Dim{{Length: int32(len(rows)), Lower: 1}}, a.values, rows)
		out.SetBytes(i, buffer)
	}
	return nil
}

// nestAgg gathers arrays of one shape into an array of a dimension more.
type nestAgg struct {
	elem  *types.Type
	parts [][]*array.Array
	size  int
}

func (a *nestAgg) Grow(n int) { a.parts = grow(a.parts, n) }

func (a *nestAgg) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for k, i := range sel {
		if args[0].Null(int(i)) {
			return pgerr.New(pgerr.NullValueNotAllowed, "cannot accumulate null arrays")
		}
		x, err := array.Decode(args[0].Bytes(int(i)), a.elem)
		if err != nil {
			return err
		}
		if err := a.put(int(groups[k]), x); err != nil {
			return err
		}
	}
	return nil
}

func (a *nestAgg) put(g int, x *array.Array) error {
	if a.elem == nil { // a catalog column of type anyarray
		return pgerr.New(pgerr.DatatypeMismatch, "cannot determine element type of \"anyarray\" argument")
	}
	if len(x.Dims) == 0 && len(a.parts[g]) == 0 {
		return pgerr.New(pgerr.ArraySubscriptError, "cannot accumulate empty arrays")
	}
	if len(x.Dims) >= array.MaxDims {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "number of array dimensions (%d) exceeds the maximum allowed (%d)", len(x.Dims)+1, array.MaxDims)
	}
	if len(a.parts[g]) > 0 {
		dims := a.parts[g][0].Dims
		same := len(dims) == len(x.Dims)
		for d := 0; same && d < len(dims); d++ {
			same = dims[d] == x.Dims[d]
		}
		if !same {
			return pgerr.New(pgerr.ArraySubscriptError, "cannot accumulate arrays of different dimensionality")
		}
	}
	a.parts[g] = append(a.parts[g], x)
	a.size += 64 + 16*x.N + x.Elems.HeapBytes()
	return nil
}

func (a *nestAgg) Merge(other function.Aggregator, from, to int) error {
	for _, x := range other.(*nestAgg).parts[from] {
		if err := a.put(to, x); err != nil {
			return err
		}
	}
	return nil
}

func (a *nestAgg) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		parts := a.parts[first+i]
		if len(parts) == 0 {
			out.SetNull(i)
			continue
		}
		dims := append([]array.Dim{{Length: int32(len(parts)), Lower: 1}}, parts[0].Dims...)
		total, err := array.Count(dims)
		if err != nil {
			return err
		}
		all := vector.New(a.elem, total)
		at := 0
		for _, p := range parts {
			for e := range p.N {
				all.Set(at, p.Elems, e)
				at++
			}
		}
		out.SetBytes(i, array.Append(nil, a.elem.OID, dims, all, vector.Sequence(nil, total)))
	}
	return nil
}

// Collected implements function.Collector.
func (a *nestAgg) Collected() int { return a.Size() }

func (a *nestAgg) Size() int { return a.size }
