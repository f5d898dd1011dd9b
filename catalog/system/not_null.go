package system

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

// NotNulls returns the NOT NULL constraints of a table that the snapshot's level shows. All of them have an OID.
func NotNulls(s catalog.Snapshot, r *desc.Relation) []desc.NotNull {
	if !compat.TableNotNullConstraints.In(s.Level()) {
		return nil
	}
	list := listedNotNulls(s, r)
	for i := range list {
		if k := &list[i]; k.OID == 0 {
			k.OID = derivedOID(s, desc.ID{OID: r.OID, Sub: k.Column})
		}
	}
	return list
}

// listedNotNulls leaves out those of system catalogs, except on their primary keys.
func listedNotNulls(s catalog.Snapshot, r *desc.Relation) []desc.NotNull {
	return slices.DeleteFunc(r.NotNulls(s.Relation), func(k desc.NotNull) bool { return !listsColumn(r, k.Column) })
}

func listsColumn(r *desc.Relation, n int16) bool {
	return r.OID >= desc.FirstUser || slices.ContainsFunc(r.Uniques, func(u desc.Unique) bool { return u.Primary && slices.Contains(u.Columns, n) })
}

// FindNotNull returns the NOT NULL constraint of an OID and its table, which is nil if there is none.
func FindNotNull(s catalog.Snapshot, oid types.OID) (*desc.Relation, desc.NotNull) {
	r := s.OwningRelation(oid)
	if r == nil && oid >= firstDerivedOID && compat.TableNotNullConstraints.In(s.Level()) {
		r = s.Relation(derivedOIDsOf(s)[oid].OID)
	}
	if r != nil {
		for _, k := range NotNulls(s, r) {
			if k.OID == oid {
				return r, k
			}
		}
	}
	return nil, desc.NotNull{}
}

// hidesNotNull reports whether an object is a NOT NULL constraint of a table, and the level shows none.
func hidesNotNull(s catalog.Snapshot, id desc.ID) bool {
	if id.Class != desc.ClassConstraint || compat.TableNotNullConstraints.In(s.Level()) {
		return false
	}
	r := s.OwningRelation(id.OID)
	return r != nil && slices.ContainsFunc(r.Columns, func(c desc.Column) bool { return c.NotNullDef.OID == id.OID })
}

// derivedOIDs numbers the NOT NULL constraints that have no stored OID, and maps each number to its column. It is a hash table with
// linear probing over the upper half of the OIDs, so a number depends on other tables only after a collision.
type derivedOIDs map[types.OID]desc.ID

const firstDerivedOID types.OID = 1 << 31

const columnBits = 11

// derivedOID returns the number of a column. The first relations cannot collide with each other, and so need no table.
func derivedOID(s catalog.Snapshot, column desc.ID) types.OID {
	if column.OID < firstDerivedOID>>columnBits {
		return derivedOIDs(nil).of(column)
	}
	return derivedOIDsOf(s).of(column)
}

// of returns the number of a column, or the first free one for it.
func (d derivedOIDs) of(column desc.ID) types.OID {
	for oid := column.OID<<columnBits + types.OID(column.Sub); ; oid++ {
		if have, taken := d[oid|firstDerivedOID]; !taken || have == column {
			return oid | firstDerivedOID
		}
	}
}

type derivedOIDsKey struct{}

func derivedOIDsOf(s catalog.Snapshot) derivedOIDs {
	return s.Memo(derivedOIDsKey{}, func() any {
		d := derivedOIDs{}
		for o := range s.All(desc.ClassRelation) {
			r := o.(*desc.Relation)
			for i := range r.Columns {
				c, id := &r.Columns[i], desc.ID{OID: r.OID, Sub: int16(i + 1)}
				if c.NotNull && c.NotNullDef.OID == 0 && listsColumn(r, id.Sub) {
					d[d.of(id)] = id
				}
			}
		}
		return d
	}).(derivedOIDs)
}
