// Package types describes SQL data types: a Type's OID, its physical layout in memory (Phys), and its casts. The subpackages
// implement the values.
//
// The built-in types are loaded at startup from facts/type.tsv, cast.tsv and range.tsv, which hold pg_type, pg_cast and
// pg_range of PostgreSQL 15. The system catalogs show the same data. For a user-defined type, the catalog builds a *Type from
// its descriptor.
//
// Invariants: a *Type is immutable once published. Within one catalog version, types with the same OID are the same type.
package types

// OID is a PostgreSQL object identifier.
type OID uint32

// FirstUser is the lowest OID of a user-defined object.
const FirstUser OID = 16384

// Phys is the physical layout of a type's values in a vector.
type Phys uint8

// The physical layouts. A fixed-width layout is a slice of the Go type named. Bytes is a slice of 16-byte views into a heap
// (vector.View).
const (
	Void     Phys = iota
	Bool          // bool
	Int16         // int16: int2, "char" (0 to 255)
	Int32         // int32: int4, date (days since 2000-01-01)
	Int64         // int64: int8, oid, xid, cid, reg*, time, timestamp (µs since 2000-01-01), xid8, pg_lsn, tid
	Float32       // float32
	Float64       // float64: float8, enums (the label's position)
	Numeric       // numeric.Decimal
	Interval      // datetime.Interval
	TimeTZ        // datetime.TimeTZ
	Bytes         // character types, bytea, json, jsonb, uuid, arrays, records, ranges
)

// Width returns the stored size of a value in bytes, or 0 if it is variable.
func (p Phys) Width() int {
	switch p {
	case Bool:
		return 1
	case Int16:
		return 2
	case Int32, Float32:
		return 4
	case Int64, Float64:
		return 8
	case Interval:
		return 16
	case TimeTZ:
		return 12
	}
	return 0
}

// Kind is pg_type.typtype.
type Kind byte

// The kinds of type.
const (
	Base       Kind = 'b'
	Composite  Kind = 'c'
	Domain     Kind = 'd'
	Enum       Kind = 'e'
	Pseudo     Kind = 'p'
	Range      Kind = 'r'
	Multirange Kind = 'm'
)

// Type describes one type; see pg_type in the PostgreSQL manual (53.64) for the
// columns.
type Type struct {
	OID       OID
	Name      string // without schema
	Schema    OID
	Owner     OID
	Kind      Kind
	Phys      Phys
	Len       int16 // bytes in PostgreSQL, -1 variable, -2 cstring
	ByVal     bool
	Category  byte // A array, B bool, D date/time, N numeric, S string …
	Preferred bool
	Delim     byte
	Align     byte
	Storage   byte
	Collation OID // DefaultCollation for collatable types, else 0

	Elem      *Type // of an array, or of a fixed-length one such as oidvector
	Array     OID   // its array type, or 0
	Rel       OID   // of a composite: its pg_class row
	Like      *Type // of a user-defined base type: the built-in type that implements it, or its Form's type
	Form      *Form // set in the type that represents an extension's Form
	Shell     bool  // declared but not yet defined
	Base      *Type // of a domain
	BaseMod   int32
	NotNull   bool                  // of a domain
	Labels    []Label               // of an enum, in order
	places    func() map[string]int // index of Labels by name; nil if there are few
	Fields    []Field               // of a composite
	Subtype   *Type                 // of a range or multirange
	SubOrder  OID                   // of a range or multirange: the collation by which bounds compare
	Discrete  bool                  // of a range or multirange: the subtype is discrete, so bounds are normalized to [a,b)
	Parts     *Type                 // of a multirange: its range type
	Multi     OID                   // of a range: its multirange type
	Input     OID                   // pg_proc rows of the I/O functions
	Output    OID
	Receive   OID
	Send      OID
	ModIn     OID
	ModOut    OID
	Subscript OID
}

// Field is one attribute of a composite type.
type Field struct {
	Name   string
	Type   *Type
	Mod    int32
	Number int16 // the column number in the type's relation
	// Under is the field's collation, or 0 if it has its type's.
	Under OID
}

// Collation returns the collation under which the field's values are compared.
func (f Field) Collation() OID {
	if f.Under == 0 || f.Under == NoCollation || !f.Type.Collatable() {
		return f.Type.Collation
	}
	return f.Under
}

// NoCollation is the indeterminate collation of an expression whose operands have conflicting ones (PostgreSQL manual, 24.2.2).
// It is never stored.
const NoCollation OID = 1

// The collations with fixed OIDs.
const (
	DefaultCollation OID = 100
	CCollation       OID = 950
)

// In a database with a locale, the default collation has an OID in this range, which determines its order (decision 092).
const firstLocaleDefault, endLocaleDefaults OID = 9000, 12000

// ShownCollation returns the OID by which users know a collation: DefaultCollation for that of any database.
func ShownCollation(oid OID) OID {
	if oid >= firstLocaleDefault && oid < endLocaleDefaults {
		return DefaultCollation
	}
	return oid
}

// OrderCollation returns the collation under which values of t are ordered, given that of their expression or column and the
// database's default. jsonb is not collatable, but its strings compare under the default collation, also within arrays and rows.
func OrderCollation(t *Type, collation, databaseDefault OID) OID {
	if databaseDefault >= firstLocaleDefault && (t.Root() == JSONB || t.NestsJSONB()) {
		return databaseDefault
	}
	return collation
}

// NestsJSONB reports whether a type is an array or a row that may contain jsonb.
func (t *Type) NestsJSONB() bool {
	has := func(part *Type) bool { return part.Root() == JSONB || part.NestsJSONB() }
	if t = t.Root(); t.IsArray() {
		return has(t.Elem)
	}
	for _, f := range t.Fields {
		if has(f.Type) {
			return true
		}
	}
	return t.OID == OIDRecord
}

// IsDefaultCollation reports whether a collation is the default one of its database.
func IsDefaultCollation(oid OID) bool { return ShownCollation(oid) == DefaultCollation }

// The fixed OIDs of the schemas pg_catalog, pg_toast and public.
const (
	PgCatalog OID = 11
	PgToast   OID = 99
	Public    OID = 2200
)

// IsArray reports whether t is a true array type, as opposed to a FixedArray.
func (t *Type) IsArray() bool {
	return t.Elem != nil && t.Len == -1 && (t.Category == 'A' || t.OID == OIDRecordArray)
}

// Unreadable reports whether t is an internal type that has text output but no input, such as pg_node_tree.
func (t *Type) Unreadable() bool { return t.Category == 'Z' && t.OID != OIDChar }

// IsVector reports whether t is int2vector or oidvector.
func (t *Type) IsVector() bool { return t.OID == OIDInt2Vector || t.OID == OIDOidVector }

// FixedArray reports whether t is a fixed-length type that can be subscripted, such as name or point.
func (t *Type) FixedArray() bool { return t.Elem != nil && t.Len > 0 }

// IsRange reports whether t is a range type, or the Shape of one.
func (t *Type) IsRange() bool { return t.Kind == Range || t.OID == OIDAnyRange }

// IsMultirange reports whether t is a multirange type, or the Shape of one.
func (t *Type) IsMultirange() bool { return t.Kind == Multirange || t.OID == OIDAnyMultirange }

// Collatable reports whether values are compared under a collation.
func (t *Type) Collatable() bool { return t.Collation != 0 }

// Root returns the type that determines how values are stored, compared and printed. It looks through domains, and from a
// user-defined base type to the type that implements it.
func (t *Type) Root() *Type {
	if t = t.BaseType(); t.Like != nil {
		return t.Like
	}
	return t
}

// BaseType returns the base type under all domains. Functions and operators are resolved by it.
func (t *Type) BaseType() *Type {
	for t.Kind == Domain {
		t = t.Base
	}
	return t
}

// Polymorphic reports whether t is a polymorphic pseudo-type, such as anyelement.
func (t *Type) Polymorphic() bool {
	switch t.OID {
	case OIDAnyElement, OIDAnyArray, OIDAnyNonArray, OIDAnyEnum, OIDAnyRange, OIDAnyMultirange,
		OIDAnyCompatible, OIDAnyCompatibleArray, OIDAnyCompatibleNonArray, OIDAnyCompatibleRange,
		OIDAnyCompatibleMultirange:
		return true
	}
	return false
}

// IsInteger reports whether t is smallint, integer or bigint.
func IsInteger(t *Type) bool { return t == Int2 || t == Int4 || t == Int8 }

// IsJSON reports whether t is json, jsonb or a domain over one.
func IsJSON(t *Type) bool { return t.BaseType() == JSON || t.BaseType() == JSONB }
