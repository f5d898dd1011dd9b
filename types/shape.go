package types

// EnumArray is the Shape of all arrays of enums.
var EnumArray = &Type{OID: OIDAnyArray, Name: "anyarray", Kind: Base, Phys: Bytes, Len: -1, Category: 'A', Elem: AnyEnum}

// RangeArray and MultirangeArray are the Shapes of arrays of user-defined ranges and multiranges.
var (
	RangeArray      = &Type{OID: OIDAnyCompatibleRange, Name: "anyarray", Kind: Base, Phys: Bytes, Len: -1, Category: 'A', Elem: AnyRange}
	MultirangeArray = &Type{OID: OIDAnyCompatibleMultirange, Name: "anyarray", Kind: Base, Phys: Bytes, Len: -1, Category: 'A', Elem: AnyMultirange}
)

// Shape returns a built-in type with the same layout and order as t. It stands in for a user-defined type where no catalog is
// available.
func (t *Type) Shape() *Type {
	t = t.Root()
	switch {
	case builtin.byOID[t.OID] != nil:
		return t
	case t.Form.Number():
		return Int8
	case t.Kind == Enum:
		return AnyEnum
	case t.Kind == Composite:
		return Record
	case t.Kind == Range:
		return AnyRange
	case t.Kind == Multirange:
		return AnyMultirange
	case t.IsArray():
		switch elem := t.Elem.Shape(); elem {
		case AnyEnum:
			return EnumArray
		case AnyRange:
			return RangeArray
		case AnyMultirange:
			return MultirangeArray
		case Record:
			return builtin.byOID[OIDRecordArray]
		default:
			if array := builtin.byOID[elem.Array]; array != nil {
				return array
			}
		}
	}
	return Bytea
}

// ShapeOf returns the Shape with the given OID, or nil.
func ShapeOf(oid OID) *Type {
	switch oid {
	case OIDAnyArray:
		return EnumArray
	case OIDAnyCompatibleRange:
		return RangeArray
	case OIDAnyCompatibleMultirange:
		return MultirangeArray
	}
	return builtin.byOID[oid]
}
