package function

import (
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// MatchRow returns an error unless the field types of a record match the columns that the query specifies.
func MatchRow(fields, columns []*types.Type) error {
	e := pgerr.New(pgerr.DatatypeMismatch, "function return row and query-specified return row do not match")
	if len(fields) != len(columns) {
		noun := "attributes"
		if len(fields) == 1 {
			noun = "attribute"
		}
		return e.WithDetail("Returned row contains %d %s, but query expects %d.", len(fields), noun, len(columns))
	}
	for i, f := range fields {
		if c := columns[i]; f.OID != c.OID {
			return e.WithDetail("Returned type %s at ordinal position %d, but query expects %s.", format.TypeName(f, -1), i+1, format.TypeName(c, -1))
		}
	}
	return nil
}

// SpreadRow writes the fields of the record in row i of v to row at of the columns.
func SpreadRow(columns []*vector.Vector, at int, v *vector.Vector, i int, typeOf func(types.OID) *types.Type) error {
	if v.Null(i) {
		for _, c := range columns {
			c.SetNull(at)
		}
		return nil
	}
	fields, err := record.Decode(v.Bytes(i), typeOf)
	if err != nil {
		return err
	}
	for k, c := range columns {
		if len(fields) != len(columns) || fields[k].Phys() != c.Phys() {
			return MatchRow(TypesOf(fields), TypesOf(columns))
		}
		c.Set(at, fields[k], 0)
	}
	return nil
}

// TypesOf returns the types of vectors.
func TypesOf(columns []*vector.Vector) []*types.Type {
	return sliceutil.Map(columns, func(c *vector.Vector) *types.Type { return c.Type })
}
