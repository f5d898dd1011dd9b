package store

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/types"
	"datapunk/types/format"
)

// The name of an array type is not stored. It is the element type's name, prefixed with as many underscores as make it unique
// in the schema.

func (s *snapshot) arrayOf(elem *types.Type) *types.Type {
	align := byte('i')
	if elem.Align == 'd' {
		align = 'd'
	}
	return &types.Type{OID: elem.Array, Name: s.arrayName(elem), Schema: elem.Schema, Owner: elem.Owner, Kind: types.Base, Phys: types.Bytes,
		Len: -1, Category: 'A', Delim: elem.Delim, Align: align, Storage: 'x', Elem: elem, Collation: elem.Collation, ModIn: elem.ModIn, ModOut: elem.ModOut}
}

// arrayName derives the name of elem's array type. Types whose names differ only in leading underscores compete for the same
// names, and choose in order of age.
func (s *snapshot) arrayName(elem *types.Type) string {
	first := format.ClipName("_" + elem.Name)
	if elem.Name[0] != '_' && s.declared(elem.Schema, first) == 0 {
		return first
	}
	type kin struct {
		oid  types.OID
		name string
	}
	var elders []kin
	for name := strings.TrimLeft(elem.Name, "_"); len(name) <= format.NameLength; name = "_" + name {
		if oid := s.declared(elem.Schema, name); oid != 0 && oid < elem.OID {
			elders = append(elders, kin{oid, name})
		}
	}
	slices.SortFunc(elders, func(a, b kin) int { return cmp.Compare(a.oid, b.oid) })
	taken := map[string]bool{} // by the arrays of older types
	choose := func(name string) string {
		for range format.NameLength {
			if name = format.ClipName("_" + name); !taken[name] && s.declared(elem.Schema, name) == 0 {
				break
			}
		}
		taken[name] = true
		return name
	}
	for _, k := range elders {
		choose(k.name)
	}
	return choose(elem.Name)
}

// arrayNamed returns the array type of a user-defined type by the array's name, or nil.
func (s *snapshot) arrayNamed(schema types.OID, name string) *types.Type {
	for rest := name; len(rest) > 1 && rest[0] == '_'; rest = rest[1:] {
		if oid := s.declared(schema, rest[1:]); oid >= desc.FirstUser {
			if array := s.Type(s.Type(oid).Array); array != nil && array.Name == name {
				return array
			}
		}
	}
	return nil
}
