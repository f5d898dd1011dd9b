package agg

import (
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
		return &arrayAgg{elem: elemType(c)}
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
		if a.text[g] = withRoom(a.text[g], len(delimiter)+args[0].Len(int(i))); a.some[g] {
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

// withRoom makes room for n more bytes. It doubles a buffer of moderate size, where append would copy it five times as often.
func withRoom(b []byte, n int) []byte {
	const least, maxDoubled = 32, 16 << 20
	if cap(b)-len(b) >= n || len(b) > maxDoubled {
		return b
	}
	return append(make([]byte, 0, max(2*len(b), len(b)+n, least)), b...)
}

// arrayAgg gathers values into arrays, nulls included.
type arrayAgg struct {
	elem   *types.Type
	groups []elements
	// These are the bytes of all datums, and the memory that all groups have allocated.
	collected, allocated int
}

// elements are those of one array, in the order in which they came.
type elements struct {
	datums []byte // as in an array
	nulls  vector.Bitmap
	n      int
}

func (a *arrayAgg) Grow(n int) { a.groups = grow(a.groups, n) }

func (a *arrayAgg) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for from, to := 0, 0; from < len(sel); from = to {
		for to++; to < len(sel) && groups[to] == groups[from]; {
			to++
		}
		e := &a.groups[groups[from]]
		a.count(e, -1)
		err := e.add(args[0], sel[from:to])
		if a.count(e, 1); err != nil {
			return err
		}
	}
	return nil
}

// count adds the sizes of a group to the totals, or with a sign of -1 removes them.
func (a *arrayAgg) count(e *elements, sign int) {
	a.collected += sign * (len(e.datums) + 8*len(e.nulls))
	a.allocated += sign * (textSize(e.datums) + 8*cap(e.nulls))
}

func (e *elements) add(v *vector.Vector, rows []int32) error {
	const usual = 16               // the bytes of a datum that is no string
	if e.n+len(rows) > mostBytes { // nulls have no datum
		return arrayTooLong()
	}
	datums := e.datums
	for k, i := range rows {
		switch {
		case v.Null(int(i)):
			e.nulls.Set(e.n + k)
		case v.Phys() == types.Bytes:
			b := v.Bytes(int(i))
			if len(datums)+len(b) >= mostBytes {
				return arrayTooLong()
			}
			datums = vector.AppendBytesDatum(withRoom(datums, len(b)+1), b)
		case len(datums) >= mostBytes:
			return arrayTooLong()
		default:
			datums = vector.AppendDatum(withRoom(datums, usual), v, int(i))
		}
	}
	e.datums, e.n = datums, e.n+len(rows)
	return nil
}

func arrayTooLong() error {
	return pgerr.Newf(pgerr.ProgramLimitExceeded, "array size exceeds the maximum allowed (%d)", mostBytes)
}

func (a *arrayAgg) Merge(other function.Aggregator, from, to int) error {
	e, o := &a.groups[to], &other.(*arrayAgg).groups[from]
	if max(len(e.datums)+len(o.datums), e.n+o.n) > mostBytes {
		return arrayTooLong()
	}
	a.count(e, -1)
	defer a.count(e, 1)
	for k := range o.nulls.Below(o.n) {
		e.nulls.Set(e.n + k)
	}
	e.datums, e.n = append(e.datums, o.datums...), e.n+o.n
	return nil
}

func (a *arrayAgg) Result(first, n int, out *vector.Vector) error {
	var head []byte
	for i, e := range a.groups[first : first+n] {
		if e.n == 0 {
			out.SetNull(i)
			continue
		}
		head = array.AppendListHead(head[:0], a.elem.OID, e.n, e.nulls)
		out.SetConcatenated(i, head, e.datums)
	}
	return nil
}

// Collected implements function.Collector.
func (a *arrayAgg) Collected() int { return a.collected }

func (a *arrayAgg) Size() int { return 56*len(a.groups) + a.allocated }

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
