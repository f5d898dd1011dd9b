package store

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// Type implements catalog.Snapshot. It returns the same *types.Type for an OID in all catalog states in which the type is
// unchanged.
func (s *snapshot) Type(oid types.OID) *types.Type {
	if t := types.Builtin(oid); t != nil || oid == 0 {
		return t
	}
	if t := s.builtin.byOID[oid]; t != nil {
		return t
	}
	if s.reads.open() {
		s.noteType(oid)
	}
	if t, ok := s.own.types.Load(oid); ok {
		return t.(*types.Type)
	}
	var t *types.Type
	switch o := s.own.typed.At(oid).(type) {
	case *desc.Relation:
		if t = s.rowType(o); oid != o.RowType {
			t = s.arrayOf(s.Type(o.RowType))
		}
	case *desc.Type:
		switch {
		case oid != o.OID:
			t = s.arrayOf(s.Type(o.OID))
		case o.Domain != nil:
			t = s.domain(o)
		case o.Range != nil:
			t = s.rangeType(o)
		case o.Base != nil:
			t = s.baseType(o)
		case o.Parts != 0:
			t = s.multirange(o)
		default:
			t = enum(o)
		}
	default:
		return nil
	}
	kept, _ := s.own.types.LoadOrStore(oid, s.own.known.one(t))
	return kept.(*types.Type)
}

// The I/O functions (pg_proc) of enums, domains, shell types, ranges and multiranges.
const (
	enumIn, enumOut, enumRecv, enumSend types.OID = 3506, 3507, 3532, 3533
	domainIn, domainRecv                types.OID = 2597, 2598
	shellIn, shellOut                   types.OID = 2398, 2399

	rangeIn, rangeOut, rangeRecv, rangeSend                     types.OID = 3834, 3835, 3836, 3837
	multirangeIn, multirangeOut, multirangeRecv, multirangeSend types.OID = 4231, 4232, 4233, 4234
)

func (s *snapshot) rangeType(d *desc.Type) *types.Type {
	def := d.Range
	t := &types.Type{OID: d.OID, Name: d.Name, Schema: d.Schema, Owner: d.Owner, Kind: types.Range, Phys: types.Bytes,
		Len: -1, Category: 'R', Delim: ',', Align: 'i', Storage: 'x', Array: d.Array, Subtype: s.Type(def.Subtype), SubOrder: def.Order(),
		Multi: def.Multirange, Input: rangeIn, Output: rangeOut, Receive: rangeRecv, Send: rangeSend}
	t.SubOrder = types.OrderCollation(t.Subtype, t.SubOrder, catalog.DefaultCollation(s))
	if t.Subtype.Align == 'd' {
		t.Align = 'd'
	}
	return t
}

// multirange builds a multirange type, which has the layout of its range type.
func (s *snapshot) multirange(d *desc.Type) *types.Type {
	parts := s.Type(d.Parts)
	t := *parts
	t.OID, t.Name, t.Schema, t.Owner, t.Kind, t.Array, t.Parts, t.Multi = d.OID, d.Name, d.Schema, d.Owner, types.Multirange, d.Array, parts, 0
	t.Input, t.Output, t.Receive, t.Send = multirangeIn, multirangeOut, multirangeRecv, multirangeSend
	return &t
}

// baseType builds a base type, which has the layout of the type that implements it.
func (s *snapshot) baseType(d *desc.Type) *types.Type {
	def := d.Base
	if def.Like == 0 {
		return &types.Type{OID: d.OID, Name: d.Name, Schema: d.Schema, Owner: d.Owner, Kind: types.Pseudo, Phys: types.Int32, Shell: true,
			Len: 4, ByVal: true, Category: 'P', Delim: ',', Align: 'i', Storage: 'p', Input: shellIn, Output: shellOut}
	}
	like := s.Type(def.Like)
	if own := types.FormNamed(def.Form + def.Variant); own != nil {
		like = own
	}
	t := &types.Type{OID: d.OID, Name: d.Name, Schema: d.Schema, Owner: d.Owner, Kind: types.Base, Phys: like.Phys, Like: like, Array: d.Array,
		Len: def.Length, ByVal: def.ByValue, Category: def.Category, Preferred: def.Preferred, Delim: def.Delimiter, Align: def.Align, Storage: def.Storage,
		Input: def.Input, Output: def.Output, Receive: def.Receive, Send: def.Send, Subscript: def.Subscript, ModIn: def.ModIn, ModOut: def.ModOut}
	if def.Collatable {
		t.Collation = types.DefaultCollation
	}
	return t
}

func enum(d *desc.Type) *types.Type {
	t := &types.Type{OID: d.OID, Name: d.Name, Schema: d.Schema, Owner: d.Owner, Kind: types.Enum, Phys: types.Float64,
		Len: 4, ByVal: true, Category: 'E', Delim: ',', Align: 'i', Storage: 'p', Array: d.Array,
		Input: enumIn, Output: enumOut, Receive: enumRecv, Send: enumSend}
	t.SetLabels(d.Labels)
	return t
}

// domain builds a domain, which has the layout of its base type.
func (s *snapshot) domain(d *desc.Type) *types.Type {
	def := d.Domain
	base := s.Type(def.Base)
	t := *base
	t.OID, t.Name, t.Schema, t.Owner, t.Kind, t.Array = d.OID, d.Name, d.Schema, d.Owner, types.Domain, d.Array
	t.Base, t.BaseMod, t.NotNull, t.Collation, t.Preferred = base, def.Mod, def.NotNull, def.Collation, false
	t.Input, t.Receive, t.ModIn, t.ModOut, t.Subscript = domainIn, domainRecv, 0, 0, 0
	t.Elem, t.Fields, t.Rel = nil, nil, 0
	t.SetLabels(nil)
	return &t
}

func (s *snapshot) rowType(r *desc.Relation) *types.Type {
	t := &types.Type{OID: r.RowType, Name: r.Name, Schema: r.Schema, Owner: r.Owner, Kind: types.Composite, Phys: types.Bytes,
		Len: -1, Category: 'C', Delim: ',', Align: 'd', Storage: 'x', Array: r.RowArray, Rel: r.OID}
	for i := range r.Columns {
		if c := &r.Columns[i]; c.InRowType() {
			t.Fields = append(t.Fields, types.Field{Name: c.Name, Type: s.Type(c.Type), Mod: c.Mod, Number: int16(i + 1), Under: c.Collation})
		}
	}
	return t
}

// TypeNamed finds a type in a schema.
func (s *snapshot) TypeNamed(schema types.OID, name string) *types.Type {
	if schema == types.PgCatalog {
		if t := types.BuiltinNamed(name); t != nil {
			return t
		}
	}
	named := desc.Lookup{Class: desc.ClassType, Namespace: schema, Name: name}
	if t := s.builtin.byName[named]; t != nil {
		return t
	}
	if oid := s.declared(schema, name); oid != 0 {
		return s.Type(oid)
	}
	return s.arrayNamed(schema, name)
}

// declared returns the OID of the type or row type that was declared with a name, or 0. It does not find array types.
func (s *snapshot) declared(schema types.OID, name string) types.OID {
	if d := s.Find(desc.Lookup{Class: desc.ClassType, Namespace: schema, Name: name}); d != nil {
		return d.ID().OID
	}
	if r := s.RelationNamed(schema, name); r != nil {
		return r.RowType
	}
	return 0
}
