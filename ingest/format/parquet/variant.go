package parquet

import (
	"encoding/hex"
	"slices"
	"strings"

	"datapunk/ingest/format/decode"
	"datapunk/ingest/format/tolerate"
	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// hasVariantFields reports whether a group looks like a VARIANT, which early writers did not annotate.
func hasVariantFields(n *node) bool {
	binary := func(c *node) bool { return c.kind == scalar && c.leaf.kind == types.Bytea }
	fields := n.children
	return len(fields) >= 2 && slices.ContainsFunc(fields, func(c *node) bool { return c.name == "metadata" }) &&
		!slices.ContainsFunc(fields, func(c *node) bool {
			return c.name != "typed_value" && (c.name != "metadata" && c.name != "value" || !binary(c))
		})
}

// variant decodes a value of Parquet's VARIANT type, which may be shredded. It fails by decode.Must.
type variant struct {
	decode.Nested
	metadata []byte
}

// decodeVariant replaces the JSON of a group at dst[start:] by that of the value which it encodes.
func (a *assembler) decodeVariant(dst []byte, start int, n *node) ([]byte, error) {
	v := &variant{Nested: decode.Nested{Memory: *a.memory}}
	err := decode.Catch(func() {
		decode.Must(budget.Check(4 * int64(len(dst)-start)))
		group, err := jsonb.ParseUntil(string(dst[start:]), a.memory.Stop)
		decode.Must(err)
		if v.metadata = binaryMember(group, "metadata"); unsignedAt(v.metadata, 0, 1)&0xf != 1 {
			decode.Failf("a variant has an unknown version")
		}
		v.shredded(group)
	})
	if *a.memory = v.Memory; err != nil && !n.annotated && tolerate.Skippable(err) {
		return dst, nil // an ordinary group after all
	}
	return append(dst[:start], v.Text()...), err
}

// member returns a member of an object, or nil if it is missing or null.
func member(group []byte, name string) []byte {
	if jsonb.KindOf(group) == jsonb.Object {
		if value, ok := jsonb.Lookup(group, name); ok && jsonb.KindOf(value) != jsonb.Null {
			return value
		}
	} else if jsonb.KindOf(group) != jsonb.Null {
		decode.Failf("a shredded variant is invalid")
	}
	return nil
}

func binaryMember(group []byte, name string) []byte {
	value := member(group, name)
	if value == nil || jsonb.KindOf(value) != jsonb.String {
		return nil
	}
	b, err := hex.DecodeString(strings.TrimPrefix(jsonb.Text(value), `\x`))
	decode.Must(err)
	return b
}

// shredded writes the value of a group with the fields value and typed_value.
func (v *variant) shredded(group []byte) {
	switch rest, typed := binaryMember(group, "value"), member(group, "typed_value"); {
	case typed == nil && rest == nil:
		v.Open("null")
	case typed == nil:
		v.value(rest, 0)
	case rest != nil && (jsonb.KindOf(typed) != jsonb.Object || unsignedAt(rest, 0, 1)&3 != variantObject):
		decode.Failf("a shredded variant has two values")
	case jsonb.KindOf(typed) == jsonb.Object:
		if v.Open("{"); rest != nil {
			v.items(rest, 0)
		}
		jsonb.Each(typed, func(_ int, key string, field []byte) bool {
			if member(field, "value") != nil || member(field, "typed_value") != nil {
				v.Key(key)
				v.shredded(field)
			}
			return true
		})
		v.End("}")
	case jsonb.KindOf(typed) == jsonb.Array:
		v.Open("[")
		for _, element := range jsonb.Elems(typed) {
			v.shredded(element)
		}
		v.End("]")
	default:
		v.Open(string(jsonb.AppendText(nil, typed)))
	}
}

func bytesAt(b []byte, at, n int) []byte {
	if n < 0 || at+n > len(b) {
		decode.Failf("a variant ends too early")
	}
	return b[at : at+n]
}

func unsignedAt(b []byte, at, n int) (x int) {
	for i, c := range bytesAt(b, at, n) {
		x |= int(c) << (8 * i)
	}
	return x
}

// The basic types, in the lowest two bits of a value.
const variantPrimitive, variantShortString, variantObject, variantArray = 0, 1, 2, 3

func (v *variant) value(b []byte, depth int) {
	if depth > maxDepth {
		decode.Failf("a variant is nested too deeply")
	}
	switch header := unsignedAt(b, 0, 1); header & 3 {
	case variantPrimitive:
		v.primitive(header>>2, b[1:])
	case variantShortString:
		v.bytes(types.Text, decode.Text, bytesAt(b, 1, header>>2))
	case variantObject:
		v.Open("{")
		v.items(b, depth)
		v.End("}")
	case variantArray:
		v.Open("[")
		v.items(b, depth)
		v.End("]")
	}
}

// items writes the members of an object or the elements of an array.
func (v *variant) items(b []byte, depth int) {
	header := int(b[0])
	offsetSize, idSize, countSize := header>>2&3+1, 0, header>>4&1*3+1
	if header&3 == variantObject {
		idSize, countSize = header>>4&3+1, header>>6&1*3+1
	}
	count, ids := unsignedAt(b, 1, countSize), 1+countSize
	offsets := ids + count*idSize
	for i := range count {
		if idSize > 0 {
			v.Key(v.name(unsignedAt(b, ids+i*idSize, idSize)))
		}
		at := offsets + (count+1)*offsetSize + unsignedAt(b, offsets+i*offsetSize, offsetSize)
		v.value(bytesAt(b, at, len(b)-at), depth+1)
	}
}

func (v *variant) name(id int) string {
	size := int(v.metadata[0]>>6) + 1
	entry := func(i int) int { return unsignedAt(v.metadata, 1+i*size, size) } // the count, then the offsets
	if id >= entry(0) {
		decode.Failf("a variant has an unknown field")
	}
	return string(bytesAt(v.metadata, 1+(entry(0)+2)*size+entry(id+1), entry(id+2)-entry(id+1)))
}

func (v *variant) bytes(t *types.Type, set func(*vector.Vector, int, []byte) error, b []byte) {
	v.Scalar(t, func(out *vector.Vector) { decode.Must(set(out, 0, b)) })
}

// primitive writes a value by its type ID in VariantEncoding.md.
func (v *variant) primitive(id int, b []byte) {
	integer := func(t *types.Type, set func(*vector.Vector, int, int64) error, size int) {
		unused := 64 - 8*size
		v.Scalar(t, func(out *vector.Vector) { decode.Must(set(out, 0, int64(unsignedAt(b, 0, size))<<unused>>unused)) })
	}
	timestamp := []*types.Type{types.Timestamptz, types.Timestamp}[id&1]
	switch id {
	case 0, 1, 2:
		v.Open([]string{"null", "true", "false"}[id])
	case 3, 4, 5, 6:
		integer(types.Int8, decode.Integer, 1<<(id-3))
	case 7:
		v.bytes(types.Float8, decode.Float, bytesAt(b, 0, 8))
	case 8, 9, 10:
		digits := slices.Clone(bytesAt(b, 1, 4<<(id-8)))
		slices.Reverse(digits)
		v.bytes(types.NumericType, decode.Decimal(38, int(b[0])), digits)
	case 11:
		integer(types.Date, decode.Date, 4)
	case 12, 13:
		integer(timestamp, decode.Timestamp(decode.Micros), 8)
	case 14:
		v.bytes(types.Float4, decode.Float, bytesAt(b, 0, 4))
	case 15:
		v.bytes(types.Bytea, decode.Raw, bytesAt(b, 4, unsignedAt(b, 0, 4)))
	case 16:
		v.bytes(types.Text, decode.Text, bytesAt(b, 4, unsignedAt(b, 0, 4)))
	case 17:
		integer(types.Time, decode.Time(decode.Micros), 8)
	case 18, 19:
		integer(timestamp, decode.Timestamp(decode.Nanos), 8)
	case 20:
		v.bytes(types.UUID, decode.Raw, bytesAt(b, 0, 16))
	default:
		decode.Failf("a variant has the unknown type %d", id)
	}
}
