// Package value converts between SQL values and the nested lists and objects of a procedural language.
package value

import (
	"strconv"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// Builder makes the values of a language.
type Builder[T any] interface {
	Null() T
	Scalar(v *vector.Vector, i int) (T, error)
	List(t *types.Type, items []T) (T, error)
	Object(fields []types.Field, values []T) T
}

// Reader inspects the values of a language.
type Reader[T any] interface {
	IsNull(x T) bool
	// Text returns x in the input syntax of a scalar type.
	Text(x T, t *types.Type) (string, error)
	Items(x T) (items []T, isList bool)
	Fields(x T, fields []types.Field) ([]T, error)
}

// IsJSON reports whether a type is json or jsonb.
func IsJSON(t *types.Type) bool { return t.OID == types.OIDJSON || t.OID == types.OIDJSONB }

func isArray(t *types.Type) bool { return t.IsArray() && t.Elem != nil && !t.IsVector() }

// Export converts row i of a vector.
func Export[T any](style *format.Context, b Builder[T], v *vector.Vector, i int) (T, error) {
	if v.Null(i) {
		return b.Null(), nil
	}
	i = v.Index(i)
	switch t := v.Type.BaseType(); {
	case isArray(t):
		return exportArray(style, b, v, i)
	case t.Kind == types.Composite || t.OID == types.Record.OID:
		columns, err := record.Decode(v.Bytes(i), style.Names.TypeByOID)
		if err != nil {
			return b.Null(), err
		}
		fields := t.Fields
		if len(fields) != len(columns) {
			names := record.FieldNames(v.Bytes(i))
			fields = make([]types.Field, len(columns))
			for k := range fields {
				if fields[k].Name = "f" + strconv.Itoa(k+1); k < len(names) {
					fields[k].Name = names[k]
				}
			}
		}
		return ExportRow(style, b, fields, columns, 0)
	}
	return b.Scalar(v, i)
}

func exportArray[T any](style *format.Context, b Builder[T], v *vector.Vector, i int) (T, error) {
	a, err := array.Decode(v.Bytes(i), v.Type.BaseType().Elem)
	if err != nil {
		return b.Null(), err
	}
	items := make([]T, a.N)
	for k := range items {
		if items[k], err = Export(style, b, a.Elems, k); err != nil {
			return b.Null(), err
		}
	}
	for d := len(a.Dims) - 1; d > 0; d-- {
		n := int(a.Dims[d].Length)
		outer := make([]T, len(items)/n)
		for k := range outer {
			if outer[k], err = b.List(v.Type, items[k*n:(k+1)*n]); err != nil {
				return b.Null(), err
			}
		}
		items = outer
	}
	return b.List(v.Type, items)
}

// ExportRow converts row i of some columns to an object.
func ExportRow[T any](style *format.Context, b Builder[T], fields []types.Field, columns []*vector.Vector, i int) (_ T, err error) {
	values := make([]T, len(fields))
	for k := range values {
		if values[k], err = Export(style, b, columns[k], i); err != nil {
			return b.Null(), err
		}
	}
	return b.Object(fields, values), nil
}

// Import stores x in row i of a vector. It applies the type modifier and checks domains.
func Import[T any](style *format.Context, r Reader[T], x T, mod int32, out *vector.Vector, i int) error {
	switch t := out.Type.BaseType(); {
	case r.IsNull(x):
		return format.SetNull(style, out.Type, out, i)
	case isArray(t):
		for d := out.Type; mod < 0 && d.Kind == types.Domain; d = d.Base {
			mod = d.BaseMod
		}
		encoded, err := importArray(style, r, x, t.Elem, mod)
		if err != nil {
			return err
		}
		out.SetBytes(i, encoded)
	case t.Kind == types.Composite:
		row, err := ImportRow(style, r, x, t.Fields, true)
		if err != nil {
			return err
		}
		out.SetBytes(i, record.Append(nil, row, 0))
	default:
		text, err := r.Text(x, t)
		if err == nil {
			err = format.CheckText(text)
		}
		if err != nil {
			return err
		}
		return format.ParseText(style, out.Type, mod, text, out, i)
	}
	if out.Type.Kind == types.Domain {
		return format.CheckDomain(style, out.Type, out, i)
	}
	return nil
}

func importArray[T any](style *format.Context, r Reader[T], x T, elem *types.Type, mod int32) ([]byte, error) {
	const maxDimensions = 6
	items, ok := r.Items(x)
	if !ok {
		return nil, pgerr.New(pgerr.DatatypeMismatch, "value is not an Array")
	}
	dims := []array.Dim{{Length: int32(len(items)), Lower: 1}}
	base := elem.BaseType()
	takesLists := IsJSON(base) || isArray(base) || base.OID == types.OIDBytea
	for len(items) > 0 && !takesLists {
		first, nested := r.Items(items[0])
		if !nested {
			break
		}
		if dims = append(dims, array.Dim{Length: int32(len(first)), Lower: 1}); len(dims) > maxDimensions {
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "number of array dimensions exceeds the maximum allowed (%d)", maxDimensions)
		}
		if _, err := array.Count(dims); err != nil {
			return nil, err
		}
		var flat []T
		for _, item := range items {
			inner, ok := r.Items(item)
			if !ok || len(inner) != len(first) {
				return nil, pgerr.New(pgerr.DatatypeMismatch, "multidimensional arrays must have sub-arrays with matching dimensions")
			}
			flat = append(flat, inner...)
		}
		items = flat
	}
	elems := vector.New(elem, len(items))
	for k, item := range items {
		if err := Import(style, r, item, mod, elems, k); err != nil {
			return nil, err
		}
	}
	return array.Append(nil, elem.OID, dims, elems, vector.Sequence(nil, len(items))), nil
}

// ImportRow converts x to a row. If composite is false, x is the value of the only field.
func ImportRow[T any](style *format.Context, r Reader[T], x T, fields []types.Field, composite bool) (row []*vector.Vector, err error) {
	values := []T{x}
	if composite {
		if values, err = r.Fields(x, fields); err != nil {
			return nil, err
		}
	}
	for k, f := range fields {
		row = append(row, vector.New(f.Type, 1))
		if err := Import(style, r, values[k], f.Mod, row[k], 0); err != nil {
			return nil, err
		}
	}
	return row, nil
}
