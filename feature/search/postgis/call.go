package postgis

import (
	"cmp"
	"strings"

	"datapunk/feature/search/postgis/codec"
	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// kernel computes a function for one row. See call.set for the types of its result.
type kernel = func(c *call) (any, error)

// row is a composite result. The kernel of a set-returning function returns []row.
type row []any

// call is a call site, positioned at one row of its arguments.
type call struct {
	*function.Call
	args   []*vector.Vector
	i      int
	rows   int // of the group, in an aggregate
	memos  [2]memo
	state  any // for the kernel, across rows
	buffer []byte
}

// memo is what prepared derived from the last value of an argument.
type memo struct {
	of    geo.Stored
	value any
	seen  geo.Stored // the same bytes in the current batch, which compare in constant time
}

func failf(format string, args ...any) error { return pgerr.Newf(pgerr.InternalError, format, args...) }

func (c *call) noticef(format string, args ...any) {
	c.Env.Format.SendNotice(newNotice(format, args...))
}

func newNotice(format string, args ...any) *pgerr.Error {
	notice := pgerr.Newf("00000", format, args...)
	notice.Severity = "NOTICE"
	return notice
}

// has reports whether argument k exists and is not null.
func (c *call) has(k int) bool { return k < len(c.args) && !c.args[k].Null(c.i) }

func argument[T any](c *call, k int) T { return vector.Of[T](c.args[k])[c.args[k].Index(c.i)] }

func (c *call) float(k int) float64      { return argument[float64](c, k) }
func (c *call) int(k int) int            { return int(argument[int32](c, k)) }
func (c *call) bool(k int) bool          { return argument[bool](c, k) }
func (c *call) text(k int) string        { return c.args[k].String(c.i) }
func (c *call) stored(k int) geo.Stored  { return geo.Stored(c.text(k)) }
func (c *call) geom(k int) *geo.Geometry { return c.stored(k).Decode() }
func (c *call) box(k int) box            { return decodeBox(c.text(k)) }

// geoms returns the geometries of an array, or of an aggregate's group, without nulls. They must have the same SRID.
func (c *call) geoms(k int) (list []*geo.Geometry, err error) {
	v, n := c.args[k], c.rows
	if elem := v.Type.Root().Elem; elem != nil {
		a, err := array.Decode(v.Bytes(c.i), elem)
		if err != nil {
			return nil, err
		}
		v, n = a.Elems, a.N
	}
	var first geo.Stored
	memory := budget.Growth{Stop: c.Env.Interrupt}
	for i := range n {
		if v.Null(i) {
			continue
		}
		s := geo.Stored(v.String(i))
		first = cmp.Or(first, s)
		if err := c.checkSRID(first, s); err != nil {
			return nil, err
		}
		if err := memory.Add(decodedSize * len(s)); err != nil {
			return nil, err
		}
		list = append(list, s.Decode())
	}
	return list, nil
}

// decodedSize estimates the memory that a kernel needs for each byte of an argument.
const decodedSize = 6

func reserveDecoded(s geo.Stored) error { return budget.Check(decodedSize * int64(len(s))) }

func (c *call) checkSRID(a, b geo.Stored) error {
	if a.SRID() == b.SRID() {
		return nil
	}
	return failf("%s: Operation on mixed SRID geometries (%s, %d) != (%s, %d)", c.Func.Name, a.Type(), a.SRID(), b.Type(), b.SRID())
}

// prepared returns build's result for argument 0 or 1, and keeps it while the following rows have the same value.
func prepared[T any](c *call, k int, build func(*geo.Geometry) T) T {
	m, s := &c.memos[k], c.stored(k)
	value, ok := m.value.(T)
	if !ok || m.seen != s && m.of != s {
		value = build(s.Decode())
		*m = memo{of: geo.Stored(strings.Clone(string(s))), value: value}
	}
	m.seen = s
	return value
}

// set stores a kernel's result in row i of out.
func (c *call) set(out *vector.Vector, i int, result any) error {
	switch x := result.(type) {
	case nil:
		out.SetNull(i)
	case bool:
		vector.Of[bool](out)[i] = x
	case float64:
		vector.Of[float64](out)[i] = x
	case int:
		switch out.Type.OID {
		case types.OIDInt2:
			vector.Of[int16](out)[i] = int16(x)
		case types.OIDInt4:
			vector.Of[int32](out)[i] = int32(x)
		default:
			vector.Of[int64](out)[i] = int64(x)
		}
	case string:
		out.SetString(i, x)
	case geo.Stored:
		out.SetString(i, string(x))
	case []byte:
		return setBytes(out, i, x)
	case box:
		out.SetString(i, x.encode())
	case *geo.Geometry:
		return c.setGeometry(out, i, x)
	case []*geo.Geometry:
		return setArray(c, out, i, x)
	case []int:
		return setArray(c, out, i, x)
	case row:
		return c.setRecord(out, i, x)
	default:
		return failf("%s returned a %T", c.Func.Name, result)
	}
	return nil
}

func setBytes(out *vector.Vector, i int, b []byte) error {
	err := budget.CheckValue(len(b))
	if err == nil {
		out.SetBytes(i, b)
	}
	return err
}

func (c *call) setGeometry(out *vector.Vector, i int, g *geo.Geometry) error {
	if g == nil {
		out.SetNull(i)
		return nil
	}
	if g.Depth() > geo.MaxDepth {
		return codec.TooDeep()
	}
	c.buffer = g.AppendStored(c.buffer[:0])
	return setBytes(out, i, c.buffer)
}

func setArray[T any](c *call, out *vector.Vector, i int, list []T) error {
	elems := vector.New(out.Type.Elem, len(list))
	for k, x := range list {
		if err := c.set(elems, k, x); err != nil {
			return err
		}
	}
	return setBytes(out, i, array.FromVector(elems.Type.OID, elems, len(list)))
}

func (c *call) setRecord(out *vector.Vector, i int, values row) error {
	fields := out.Type.Fields
	if len(fields) == 0 {
		fields = c.Func.Results()
	}
	columns := sliceutil.Map(fields, func(f types.Field) *vector.Vector { return vector.New(f.Type, 1) })
	if err := c.setColumns(columns, 0, values); err != nil {
		return err
	}
	return setBytes(out, i, record.Append(nil, columns, 0))
}

func (c *call) setColumns(out []*vector.Vector, i int, values row) error {
	if len(out) != len(values) {
		return failf("%s returned %d values for %d columns", c.Func.Name, len(values), len(out))
	}
	for k, x := range values {
		if err := c.set(out[k], i, x); err != nil {
			return err
		}
	}
	return nil
}

// valueIf is the result of a kernel that returns null unless a condition holds.
func valueIf(ok bool, value any) (any, error) {
	if !ok {
		return nil, nil
	}
	return value, nil
}

// intOr and textOr return an optional argument, or a default if it is absent or null.
func (c *call) intOr(k, otherwise int) int {
	if c.has(k) {
		return c.int(k)
	}
	return otherwise
}

func (c *call) textOr(k int, otherwise string) string {
	if c.has(k) {
		return c.text(k)
	}
	return otherwise
}

// srid returns an optional argument as an SRID.
func (c *call) srid(k int) int32 {
	given := c.intOr(k, 0)
	srid := codec.ClampSRID(given)
	if given < 0 {
		c.noticef("SRID value %d converted to the officially unknown SRID value 0", given)
	} else if given != int(srid) {
		c.noticef("SRID value %d > SRID_MAXIMUM converted to %d", given, srid)
	}
	return srid
}

// reservePoints refuses a result of about n positions that is too large for a value or for the memory.
func (c *call) reservePoints(n float64) error {
	if !(n < budget.Longest/32) {
		return pgerr.Newf(pgerr.ProgramLimitExceeded, "%s: the result would have too many points", c.Func.Name)
	}
	return budget.Check(int64(n) * 16 * decodedSize)
}
