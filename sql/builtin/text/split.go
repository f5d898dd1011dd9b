package text

import (
	"slices"
	"strings"

	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/collate"
	"datapunk/types/vector"
)

// split appends the pieces of a text for string_to_array; a null separator gives characters, an empty one the whole.
func split(list []string, s string, sep *vector.Vector, i int) []string {
	switch {
	case s == "":
		return list
	case sep.Null(i):
		return slices.AppendSeq(list, strings.SplitSeq(s, ""))
	case sep.String(i) == "":
		return append(list, s)
	}
	for piece := range strings.SplitSeq(s, sep.String(i)) {
		list = append(list, piece)
	}
	return list
}

// splitBuffer is the memory for the pieces of one text.
type splitBuffer struct {
	list  []string
	v     vector.Vector
	array []byte
}

// splitBufferFor returns the call's splitBuffer, or a new one for a long text.
func splitBufferFor(c *function.Call, length int) *splitBuffer {
	const maxReused = 4 << 10
	s, ok := c.State.(*splitBuffer)
	if length > maxReused {
		return new(splitBuffer)
	} else if !ok {
		s = new(splitBuffer)
		c.State = s
	}
	return s
}

// rowsBetween is the number of pieces between checks for cancellation.
const rowsBetween = 1 << 16

// parts are the pieces as a vector, those equal to the third argument being null.
func (s *splitBuffer) parts(c *function.Call, args []*vector.Vector, i int) (*vector.Vector, int, error) {
	text := args[0].String(i)
	pieces := 1
	if args[1].Null(i) {
		pieces = len(text)
	} else if sep := args[1].String(i); sep != "" {
		pieces += strings.Count(text, sep)
	}
	const each = 16 + 16 + 8 // a string header, its view in the vector, and its overhead in an array
	if err := c.Reserve(int64(pieces)*each + 2*int64(len(text))); err != nil {
		return nil, 0, err
	}
	s.list = split(slices.Grow(s.list[:0], pieces), text, args[1], i)
	list, loose := s.list, collate.Loose(uint32(c.Collation))
	if loose && text != "" && !args[1].Null(i) {
		var err error
		if list, err = collatedSplit(c, text, args[1].String(i)); err != nil {
			return nil, 0, err
		}
	}
	v := &s.v
	v.Init(types.Text, len(list))
	for k, p := range list {
		if k%rowsBetween == 0 {
			if err := c.Env.Interrupt(); err != nil {
				return nil, 0, err
			}
		}
		if len(args) > 2 && !args[2].Null(i) &&
			(args[2].String(i) == p || loose && collate.Compare(uint32(c.Collation), args[2].String(i), p) == 0) {
			v.SetNull(k)
		} else {
			v.SetString(k, p)
		}
	}
	return v, len(list), nil
}

func splits(t function.Table) {
	toArray := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		if args[0].Null(i) {
			out.SetNull(i)
			return nil
		}
		s := splitBufferFor(c, args[0].Len(i))
		v, n, err := s.parts(c, args, i)
		if err != nil {
			return err
		}
		s.array = array.Append(s.array[:0], types.OIDText, []array.Dim{{Length: int32(n), Lower: 1}}, v, vector.Sequence(nil, n))
		out.SetBytes(i, s.array)
		return nil
	})
	t["text_to_array"], t["text_to_array_null"] = toArray, toArray
	toTable := function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		if args[0].Null(0) {
			return nil, nil
		}
		v, n, err := splitBufferFor(c, args[0].Len(0)).parts(c, args, 0)
		c.Taken.Release()
		if err != nil {
			return nil, err
		}
		return &pieces{v: v, n: n}, nil
	}}
	t["text_to_table"], t["text_to_table_null"] = toTable, toTable
}

// pieces gives the values of a vector as a set.
type pieces struct {
	v     *vector.Vector
	n, at int
}

func (p *pieces) Next(out []*vector.Vector, max int) (int, error) {
	n := min(max, p.n-p.at)
	for k := range n {
		out[0].Set(k, p.v, p.at+k)
	}
	p.at += n
	return n, nil
}
