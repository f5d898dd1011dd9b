package plv8

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"time"

	"github.com/dop251/goja"

	"datapunk/ext"
	"datapunk/ext/language/value"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// converter converts between SQL and JavaScript values (value.Builder and value.Reader).
type converter struct{ *realm }

const (
	epochMillis = 946684800000 // 2000-01-01, from which SQL counts
	dayMillis   = 86400000
)

var typedArrays = map[string]string{"plv8_int2array": "Int16Array", "plv8_int4array": "Int32Array", "plv8_int8array": "BigInt64Array",
	"plv8_float4array": "Float32Array", "plv8_float8array": "Float64Array"}

func isNull(x goja.Value) bool { return x == nil || goja.IsNull(x) || goja.IsUndefined(x) }

func hasClass(x goja.Value, class string) bool {
	o, ok := x.(*goja.Object)
	return ok && o.ClassName() == class
}

func newArray[T any](vm *goja.Runtime, items []T) goja.Value {
	list := sliceutil.Map(items, func(item T) any { return item })
	return vm.NewArray(list...)
}

func (r *realm) exportRow(fields []types.Field, columns []*vector.Vector, i int) goja.Value {
	row, err := value.ExportRow(r.style, converter{r}, fields, columns, i)
	r.check(err)
	return row
}

func (converter) Null() goja.Value         { return goja.Null() }
func (converter) IsNull(x goja.Value) bool { return isNull(x) }

func (c converter) List(t *types.Type, items []goja.Value) (goja.Value, error) {
	class := typedArrays[t.Name]
	if class == "" {
		return newArray(c.vm, items), nil
	}
	if slices.ContainsFunc(items, func(x goja.Value) bool { return !goja.IsNumber(x) && !goja.IsBigInt(x) }) {
		return nil, pgerr.New(pgerr.DatatypeMismatch, "NULL element, or multi-dimension array not allowed in external array type")
	}
	return c.construct(class, newArray(c.vm, items)), nil
}

func (c converter) Object(fields []types.Field, values []goja.Value) goja.Value {
	o := c.vm.NewObject()
	for k, f := range fields {
		c.define(o, f.Name, values[k])
	}
	return o
}

func (c converter) Scalar(v *vector.Vector, i int) (goja.Value, error) {
	if c.scalars++; c.scalars%4096 == 0 { // the watchdog cannot interrupt a conversion
		if err := budget.Check(budget.Large); err != nil {
			return nil, err
		}
	}
	t := v.Type.BaseType()
	switch t.OID {
	case types.OIDBool, types.OIDInt2, types.OIDInt4, types.OIDOid, types.OIDFloat4, types.OIDFloat8:
		return c.vm.ToValue(ext.RowOf(c.style, []*vector.Vector{v}, i)[0]), nil
	case types.OIDInt8:
		return c.vm.ToValue(big.NewInt(vector.Of[int64](v)[i])), nil
	case types.OIDBytea:
		return c.construct("Uint8Array", c.vm.NewArrayBuffer(append([]byte{}, v.Bytes(i)...))), nil
	case types.OIDDate:
		if days := vector.Of[int32](v)[i]; days > math.MinInt32 && days < math.MaxInt32 {
			return c.construct("Date", int64(days)*dayMillis+epochMillis), nil
		}
	case types.OIDTimestamp, types.OIDTimestamptz:
		if micros := vector.Of[int64](v)[i]; micros > math.MinInt64 && micros < math.MaxInt64 {
			return c.construct("Date", time.UnixMicro(micros).UnixMilli()+epochMillis), nil
		}
	}
	text, err := format.Text(nil, c.style, v, i)
	x := c.vm.ToValue(string(text))
	switch {
	case err != nil:
		return nil, err
	case t.OID == types.OIDNumeric:
		return x.ToNumber(), nil
	case value.IsJSON(t):
		c.checkJSON(x.String())
		return c.invoke(c.builtins["parse"], goja.Undefined(), x), nil
	}
	return x, nil
}

// isView reports whether an object is a typed array or a DataView.
func (c converter) isView(o *goja.Object) bool {
	return c.invoke(c.builtins["isView"], goja.Undefined(), o).ToBoolean()
}

func (c converter) Items(x goja.Value) ([]goja.Value, bool) {
	const bytesPerItem = 64
	o, ok := x.(*goja.Object)
	if !ok || o.ClassName() != "Array" && !c.isView(o) || o.Get("length") == nil {
		return nil, false
	}
	n := max(o.Get("length").ToInteger(), 0)
	c.reserve(float64(n) * bytesPerItem)
	items := make([]goja.Value, n)
	for i := range items {
		items[i] = o.Get(strconv.Itoa(i))
	}
	return items, true
}

func (c converter) Fields(x goja.Value, fields []types.Field) ([]goja.Value, error) {
	o, ok := x.(*goja.Object)
	if !ok {
		return nil, pgerr.New(pgerr.DatatypeMismatch, "argument must be an object")
	}
	values := make([]goja.Value, len(fields))
	for k, f := range fields {
		if values[k] = o.Get(f.Name); values[k] == nil {
			return nil, pgerr.New(pgerr.DatatypeMismatch, "field name / property name mismatch")
		}
	}
	return values, nil
}

func (c converter) Text(x goja.Value, t *types.Type) (string, error) {
	switch t.OID {
	case types.OIDJSON, types.OIDJSONB:
		return c.jsonText(x), nil
	case types.OIDInt2, types.OIDInt4, types.OIDInt8:
		if goja.IsNumber(x) {
			return strconv.FormatFloat(math.Trunc(x.ToFloat()), 'f', 0, 64), nil
		}
	case types.OIDDate, types.OIDTimestamp, types.OIDTimestamptz:
		if hasClass(x, "Date") && !math.IsNaN(x.ToFloat()) {
			return timestampText(time.UnixMilli(x.ToInteger()).UTC()), nil
		}
	case types.OIDBytea:
		if o, ok := x.(*goja.Object); ok {
			if length := o.Get("length"); length != nil {
				c.reserve(length.ToFloat() * 4) // the bytes and their text
			}
			var data []byte
			if err := c.vm.ExportTo(o, &data); err != nil {
				return "", pgerr.New(pgerr.DatatypeMismatch, "value is not an ArrayBuffer or a typed array")
			}
			return `\x` + hex.EncodeToString(data), nil
		}
	}
	return x.String(), nil
}

// jsonText is JSON.stringify, but takes a BigInt: as a number if that is exact, and otherwise as a string.
func (c converter) jsonText(x goja.Value) string {
	replacer := c.boundedReplacer(func(call goja.FunctionCall) goja.Value {
		x := call.Argument(1)
		if !goja.IsBigInt(x) {
			return x
		}
		if n := x.Export().(*big.Int); n.BitLen() <= 53 {
			return c.vm.ToValue(n.Int64())
		}
		return c.vm.ToValue(x.String())
	})
	return c.invoke(c.builtins["stringify"], goja.Undefined(), x, replacer).String()
}

func timestampText(t time.Time) string {
	year, era := t.Year(), ""
	if year <= 0 {
		year, era = 1-year, " BC"
	}
	return fmt.Sprintf("%04d-%s+00%s", year, t.Format("01-02 15:04:05.000"), era)
}
