// Package order implements the comparison operators of the types that have no specialized loop, such as arrays, records, jsonb,
// tid and transaction IDs. It uses the order that sorting, hashing and keys share (types/kernel).
//
// Invariant: an operator here agrees with kernel.Comparer of its type.
package order

import (
	"bytes"
	"cmp"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/kernel"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// Table returns the kernels, except those that the given tables already have.
func Table(own ...function.Table) function.Table {
	t := function.Table{}
	numbers(t)
	values(t)
	records(t)
	hashes(t)
	enums(t)
	for _, o := range own {
		for key := range o {
			delete(t, key)
		}
	}
	return t
}

// numbers are the types of 64 bits.
func numbers(t function.Table) {
	signed := loop.Values(func(a, b int64) int { return cmp.Compare(a, b) })
	unsigned := loop.Values(func(a, b uint64) int { return cmp.Compare(a, b) })
	for op, suffix := range loop.Suffixes {
		t["oid"+suffix] = loop.Ints[int64, int64](loop.Op(op))
		t["tid"+suffix] = loop.Ints[int64, int64](loop.Op(op))
		t["xid8"+suffix] = loop.Unsigned(loop.Op(op))
		t["pg_lsn_"+suffix] = loop.Unsigned(loop.Op(op))
	}
	t["btoidcmp"], t["bttidcmp"] = loop.Cmp(signed), loop.Cmp(signed)
	t["xid8cmp"], t["pg_lsn_cmp"] = loop.Cmp(unsigned), loop.Cmp(unsigned)
	for _, prefix := range []string{"oid", "tid"} {
		t[prefix+"larger"], t[prefix+"smaller"] = loop.Pick(true, signed), loop.Pick(false, signed)
	}
	for _, prefix := range []string{"xid8_", "pg_lsn_"} {
		t[prefix+"larger"], t[prefix+"smaller"] = loop.Pick(true, unsigned), loop.Pick(false, unsigned)
	}
	t["cideq"] = loop.Ints[int64, int64](loop.EQ)
	t["xideq"], t["xidneq"] = xids(true), xids(false)
}

// xids compares xid with xid or int4, as numbers without sign.
func xids(want bool) function.Impl {
	get := func(v *vector.Vector, i int) uint32 {
		if v.Phys() == types.Int32 {
			return uint32(loop.At[int32](v, i))
		}
		return uint32(loop.At[int64](v, i))
	}
	return function.Impl{Eval: func(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		r := vector.Of[bool](out)
		for _, i := range sel {
			r[i] = (get(args[0], int(i)) == get(args[1], int(i))) == want
		}
		return nil
	}}
}

// byType orders by the type of the first argument.
func byType(c *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
	order, ok := c.State.(kernel.Compare)
	if !ok {
		order = c.Comparer(a.Type, c.Collation)
		c.State = order
	}
	return order(a, i, b, j)
}

func values(t function.Table) {
	vectors := func(_ *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
		return compareVectors(a, i, b, j)
	}
	documents := func(c *function.Call, a *vector.Vector, i int, b *vector.Vector, j int) int {
		return jsonb.CompareUnder(uint32(c.Collation), a.Bytes(i), b.Bytes(j))
	}
	for _, prefix := range []string{"array_", "range_", "multirange_", "tsvector_", "tsquery_"} {
		loop.All(t, prefix, byType)
	}
	for _, name := range []string{"range_cmp", "multirange_cmp", "tsvector_cmp", "tsquery_cmp"} {
		t[name] = loop.Cmp(byType)
	}
	loop.All(t, "jsonb_", documents)
	loop.All(t, "oidvector", vectors)
	t["btarraycmp"], t["jsonb_cmp"], t["btoidvectorcmp"] = loop.Cmp(byType), loop.Cmp(documents), loop.Cmp(vectors)
	t["bytea_larger(bytea,bytea)"], t["bytea_smaller(bytea,bytea)"] = loop.Pick(true, byType), loop.Pick(false, byType)
	t["any_value_transfn(anyelement,anyelement)"] = function.Row(func(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		out.Set(i, args[0], i)
		return nil
	})
	t["array_larger"], t["array_smaller"] = loop.Pick(true, byType), loop.Pick(false, byType)
	for _, name := range strings.Fields("array_eq array_ne array_lt array_le array_gt array_ge btarraycmp array_larger array_smaller") {
		impl := t[name]
		impl.Collated = function.Comparison
		t[name] = impl
	}
	t["aclitem_eq"] = loop.BytesEqual(loop.EQ)
}

// compareVectors orders oidvectors by length first, as btoidvectorcmp does.
func compareVectors(a *vector.Vector, i int, b *vector.Vector, j int) int {
	x, y := decode(a, i), decode(b, j)
	if c := cmp.Compare(len(x), len(y)); c != 0 {
		return c
	}
	for k := range x {
		if c := cmp.Compare(x[k], y[k]); c != 0 {
			return c
		}
	}
	return 0
}

// fields reads a record.
func fields(c *function.Call, t *types.Type, b []byte) (record.Operand, error) {
	return record.DecodeOperand(t, b, func(oid types.OID) *types.Type { return c.Env.TypeByOID(oid) })
}

// compareRecords orders records field by field, with nulls last. Their fields must have the same types. need names the
// operation that those types must support.
func compareRecords(c *function.Call, need string, a, b []byte) (int, error) {
	first, last := types.Record, types.Record
	if n := len(c.Args); n > 0 { // an aggregate has one
		first, last = c.Args[0], c.Args[n-1]
	}
	left, err := fields(c, first, a)
	if err != nil {
		return 0, err
	}
	right, err := fields(c, last, b)
	if err != nil {
		return 0, err
	}
	x, y, result := left.Values, right.Values, 0
	for k := range min(len(x), len(y)) {
		if x[k].Type != y[k].Type {
			return 0, pgerr.Newf(pgerr.DatatypeMismatch, "cannot compare dissimilar column types %s and %s at record column %d",
				format.TypeName(x[k].Type, -1), format.TypeName(y[k].Type, -1), k+1)
		}
		if result != 0 {
			continue
		}
		if t := x[k].Type.Root(); (t == types.JSON || t == types.Jsonpath || t == types.XML || t.Category == 'G') &&
			(c.Classes == nil || c.Func.Classes.Function(x[k].Type) == 0) {
			return 0, pgerr.Newf(pgerr.UndefinedFunction, "could not identify %s for type %s", need, format.TypeName(t, -1))
		}
		switch xn, yn := x[k].Null(0), y[k].Null(0); {
		case xn && yn:
		case xn:
			return 1, nil
		case yn:
			return -1, nil
		default:
			if result = c.Comparer(x[k].Type, cmp.Or(record.CommonCollation(left, right, k), c.Collation))(x[k], 0, y[k], 0); result != 0 {
				return result, nil
			}
		}
	}
	if len(x) != len(y) {
		return 0, pgerr.New(pgerr.DatatypeMismatch, "cannot compare record types with different numbers of columns")
	}
	return 0, nil
}

// Records compares two encoded records as the operator < does.
func Records(c *function.Call, a, b []byte) (int, error) {
	return compareRecords(c, "a comparison function", a, b)
}

// compareImages orders records of like fields by their bytes.
func compareImages(c *function.Call, a, b []byte) (int, error) {
	x, _ := record.Types(a)
	y, _ := record.Types(b)
	for k := range min(len(x), len(y)) {
		if x[k] != y[k] {
			return 0, pgerr.Newf(pgerr.DatatypeMismatch, "cannot compare dissimilar column types %s and %s at record column %d",
				format.TypeName(c.Env.TypeByOID(x[k]), -1), format.TypeName(c.Env.TypeByOID(y[k]), -1), k+1)
		}
	}
	if len(x) != len(y) {
		return 0, pgerr.New(pgerr.DatatypeMismatch, "cannot compare record types with different numbers of columns")
	}
	if record.FieldNames(a) == nil && record.FieldNames(b) == nil {
		return bytes.Compare(record.Image(a), record.Image(b)), nil
	}
	left, err := record.Decode(a, types.Builtin)
	if err != nil {
		return 0, err
	}
	right, err := record.Decode(b, types.Builtin)
	return bytes.Compare(record.Append(nil, left, 0), record.Append(nil, right, 0)), err // without the names
}

func records(t function.Table) {
	for op, suffix := range loop.Suffixes {
		t["record_"+suffix] = function.Map2C(func(c *function.Call, a, b []byte) (bool, error) {
			need := "a comparison function"
			if loop.Op(op) == loop.EQ || loop.Op(op) == loop.NE {
				need = "an equality operator"
			}
			order, err := compareRecords(c, need, a, b)
			return loop.Op(op).Holds(order), err
		})
		t["record_image_"+suffix] = function.Map2C(func(c *function.Call, a, b []byte) (bool, error) {
			order, err := compareImages(c, a, b)
			return loop.Op(op).Holds(order), err
		})
	}
	for name, sign := range map[string]int{"record_larger": 1, "record_smaller": -1} {
		t[name+"(record,record)"] = function.Map2C(func(c *function.Call, a, b []byte) ([]byte, error) {
			order, err := Records(c, a, b)
			if order*sign > 0 {
				return a, err
			}
			return b, err
		})
	}
	t["btrecordcmp"] = function.Map2C(func(c *function.Call, a, b []byte) (int32, error) {
		order, err := compareRecords(c, "a comparison function", a, b)
		return int32(loop.Sign(order)), err
	})
	t["btrecordimagecmp"] = function.Map2C(func(c *function.Call, a, b []byte) (int32, error) {
		order, err := compareImages(c, a, b)
		return int32(loop.Sign(order)), err
	})
}
