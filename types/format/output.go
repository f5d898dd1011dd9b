package format

import (
	"strconv"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/bitstring"
	"datapunk/types/datetime"
	"datapunk/types/geometry"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"
	"datapunk/types/network"
	"datapunk/types/record"
	"datapunk/types/textsearch"
	"datapunk/types/vector"
	"datapunk/types/xml"
)

// maxText is the longest text of a value, in bytes.
const maxText = 1<<30 - 1

// tooLong is the panic value for output that exceeds maxText. Nested rows and arrays escape the quotes of the inner levels, so
// each level may double the text.
type tooLong struct{ have, more int }

// stopped is the panic value for output that is cancelled or runs out of memory.
type stopped struct{ why error }

// mayGrowLong is the size in bytes from which a value may be nested deeply enough to have a long text.
const mayGrowLong = 256

// Text is like AppendText, but safe for values of any size. It fails with 54000 if the text is too long, and with 53200 if
// there is not enough memory.
func Text(dst []byte, ctx *Context, v *vector.Vector, i int) (out []byte, err error) {
	if v.Phys() == types.Bytes {
		if dst, err = reserve(dst, v, i); err != nil {
			return dst, err
		}
	}
	if t := v.Type.Root(); t.OID == types.OIDRecord || t.Kind == types.Composite || t.IsArray() {
		if ctx != nil && ctx.Interrupt != nil && v.Len(i) >= mayGrowLong {
			own := *ctx
			own.interruptible, ctx = true, &own
		}
		defer func() {
			fault := recover()
			if stop, ok := fault.(stopped); ok {
				out, err = dst, stop.why
			} else if fault != nil {
				long, ok := fault.(tooLong)
				if !ok {
					panic(fault)
				}
				out, err = dst, pgerr.New(pgerr.ProgramLimitExceeded, "out of memory").
					WithDetail("Cannot enlarge string buffer containing %d bytes by %d more bytes.", long.have, long.more)
			}
		}()
	}
	return AppendText(dst, ctx, v, i), nil
}

// reserve makes room in dst for row i of v, a value of any length, as a text.
func reserve(dst []byte, v *vector.Vector, i int) ([]byte, error) {
	n := v.Len(i)
	if len(dst)+n < budget.Large {
		return dst, nil
	}
	switch v.Type.Root().OID {
	case types.OIDText, types.OIDVarchar, types.OIDBPChar, types.OIDJSON:
	case types.OIDBit, types.OIDVarbit:
		n *= 8
	default:
		n *= 2
	}
	return budget.Grow(dst, n)
}

// AppendText appends the text of row i of v, which must not be null.
func AppendText(dst []byte, ctx *Context, v *vector.Vector, i int) []byte {
	if ctx == nil {
		ctx = defaults
	}
	t := v.Type.Root()
	i = v.Index(i)
	switch v.Phys() {
	case types.Bool:
		if vector.Of[bool](v)[i] {
			return append(dst, 't')
		}
		return append(dst, 'f')
	case types.Int16:
		n := vector.Of[int16](v)[i]
		if t.OID == types.OIDChar {
			return AppendChar(dst, byte(n))
		}
		return strconv.AppendInt(dst, int64(n), 10)
	case types.Int32:
		n := vector.Of[int32](v)[i]
		if t.OID == types.OIDDate {
			return datetime.AppendDate(dst, datetime.Date(n), ctx.Datetime)
		}
		return strconv.AppendInt(dst, int64(n), 10)
	case types.Int64:
		n := vector.Of[int64](v)[i]
		if t.Form != nil {
			return t.Form.WriteNumber(dst, n)
		}
		switch t.OID {
		case types.OIDInt8:
			return strconv.AppendInt(dst, n, 10)
		case types.OIDTimestamp:
			return datetime.AppendTimestamp(dst, datetime.Timestamp(n), ctx.Datetime)
		case types.OIDTimestamptz:
			return datetime.AppendTimestampTZ(dst, datetime.Timestamp(n), ctx.Datetime)
		case types.OIDTime:
			return datetime.AppendTime(dst, datetime.Time(n))
		case types.OIDMoney:
			return AppendMoney(dst, n, ctx.Money())
		}
		return appendOID(dst, ctx, t, n)
	case types.Float32:
		return AppendFloat(dst, float64(vector.Of[float32](v)[i]), 32, ctx.ExtraFloatDigits)
	case types.Float64:
		if t.Kind == types.Enum {
			return appendLabel(dst, ctx, t, vector.Of[float64](v)[i])
		}
		return AppendFloat(dst, vector.Of[float64](v)[i], 64, ctx.ExtraFloatDigits)
	case types.Numeric:
		return v.Number(i).AppendText(dst)
	case types.Interval:
		return datetime.AppendInterval(dst, vector.Of[datetime.Interval](v)[i], ctx.Datetime)
	case types.TimeTZ:
		return datetime.AppendTimeTZ(dst, vector.Of[datetime.TimeTZ](v)[i])
	case types.Void:
		return dst
	}
	b := v.Bytes(i)
	switch t.OID {
	case types.OIDBytea:
		return AppendBytea(dst, b, ctx.ByteaEscape)
	case types.OIDUUID:
		return AppendUUID(dst, b)
	case types.OIDBit, types.OIDVarbit:
		return bitstring.AppendText(dst, b)
	case types.OIDInet, types.OIDCidr:
		return network.Decode(b).AppendText(dst, t.OID == types.OIDCidr)
	case types.OIDMacaddr, types.OIDMacaddr8:
		return network.AppendMac(dst, b)
	case types.OIDJSONB:
		return jsonb.AppendText(dst, b)
	case types.OIDJsonpath:
		return jsonpath.AppendText(dst, string(b))
	case types.OIDXML:
		return xml.AppendText(dst, string(b))
	case types.OIDTsvector:
		return textsearch.Decode(string(b)).AppendText(dst)
	case types.OIDTsquery:
		return textsearch.DecodeQuery(string(b)).AppendText(dst)
	case types.OIDInt2Vector, types.OIDOidVector:
		a, err := array.Decode(b, t.Elem)
		if err != nil {
			return dst
		}
		for k := range a.N {
			if k > 0 {
				dst = append(dst, ' ')
			}
			dst = AppendText(dst, ctx, a.Elems, k)
		}
		return dst
	}
	switch {
	case t.Form != nil:
		return t.Form.Write(dst, string(b))
	case isSnapshot(t):
		return appendSnapshotText(dst, b)
	case geometric(t):
		return geometry.AppendText(dst, t.Name, b, func(dst []byte, f float64) []byte {
			return AppendFloat(dst, f, 64, ctx.ExtraFloatDigits)
		})
	case t.IsArray(), t.OID == types.OIDAnyArray:
		return appendArray(dst, ctx, t, b)
	case t.OID == types.OIDRecord || t.Kind == types.Composite:
		fields, err := record.Decode(b, func(oid types.OID) *types.Type { return ctx.fieldType(t, oid) })
		if err != nil {
			return dst
		}
		if ctx.Positions && len(fields) == len(t.Fields) {
			dst = appendNumbers(dst, t)
		} else if later := ctx.later(t); later != t && len(fields) == len(t.Fields) {
			fields = laterFields(fields, t, later)
		}
		return appendRecord(dst, ctx, fields)
	case t.Subtype != nil:
		return appendRanges(dst, ctx, t, b)
	}
	return append(dst, b...)
}
