package system

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

// attributes is pg_attribute.
func attributes() Table { return relations("pg_attribute", "attrelid", addAttributes) }

// systemColumns are the hidden columns of whatever has rows (manual, 5.5).
var systemColumns = []struct {
	name   string
	number int16
	typ    *types.Type
}{
	{"tableoid", -6, types.Oid}, {"cmax", -5, types.Cid}, {"xmax", -4, types.Xid}, {"cmin", -3, types.Cid}, {"xmin", -2, types.Xid}, {"ctid", -1, types.Tid},
}

func addAttributes(r *Rows, s *Source, c *desc.Relation) {
	if c.Kind == desc.Index {
		addIndexAttributes(r, s, c)
		return
	}
	name, byName := s.key("attname")
	for i, end := s.columnRange(c, "attnum"); i < end; i++ {
		if !byName || c.Columns[i].Name == name.Text {
			addAttribute(r, s, c.OID, int16(i+1), withSharedIdentity(s, c, int16(i+1)))
		}
	}
	if number, _ := s.key("attnum"); number.Number > 0 {
		return
	}
	switch c.Kind {
	case desc.Table, desc.SequenceKind, desc.MatView, desc.ForeignTable:
		for _, x := range systemColumns {
			r.Add(c.OID, x.name, x.typ.OID, 0, x.typ.Len, x.number, 0, -1, -1, x.typ.ByVal, x.typ.Align, x.typ.Storage, 0,
				true, false, false, 0, 0, false, true, 0, 0, aclOf(s, c.ColumnGrants(x.number)), nil, nil, nil, nil)
		}
	}
}

// columnRange returns the positions of a relation's columns that the current lookup can match. column holds their numbers.
func (s *Source) columnRange(c *desc.Relation, column string) (first, end int) {
	key, restricted := s.key(column)
	switch {
	case !restricted:
		return 0, len(c.Columns)
	case key.Number < 1 || key.Number > int64(len(c.Columns)):
		return 0, 0
	}
	return int(key.Number) - 1, int(key.Number)
}

func addAttribute(r *Rows, s *Source, relation types.OID, number int16, c *desc.Column) {
	t := s.typeOf(c.Type)
	if t == nil {
		t = &types.Type{Len: 4, Align: 'i', Storage: 'p'}
	}
	oid, target := c.Type, int16(-1)
	if c.Statistics != nil {
		target = *c.Statistics
	}
	if c.Dropped {
		oid, target = 0, 0
	}
	generated := byte(0)
	if c.Virtual && compat.VirtualColumnKind.In(s.Level()) { // an older pg_dump would take the expression for a default
		generated = 'v'
	} else if c.Generated {
		generated = 's'
	}
	var missing any
	if c.HasMissing && len(c.Missing) > 0 {
		missing = missingValue(t, c.Missing)
	}
	r.Add(relation, c.Name, oid, target, t.Len, number, c.Dims, -1, c.Mod, t.ByVal, t.Align, cmp.Or(c.Storage, t.Storage), c.Compression,
		c.NotNull || c.NotNullDef.NotValid && compat.TableNotNullConstraints.In(s.Level()), c.Default != "", missing != nil, c.Identity, generated, c.Dropped, !c.Foreign, c.Inherited, types.ShownCollation(c.Collation), aclOf(s, c.Grants), c.Options, c.ForWrapper, missing,
		statisticsTarget(c.Statistics))
}

// addIndexAttributes gives an index a column for each key and each included column.
func addIndexAttributes(r *Rows, s *Source, c *desc.Relation) {
	n := int16(0)
	table := s.Relation(c.Index.Table)
	add := func(column int16, name string, oid types.OID, mod int32, collation types.OID, statistics *int16) {
		n++
		col := desc.Column{Name: name, Type: oid, Mod: mod, Collation: collation, Statistics: statistics}
		if column > 0 && table != nil {
			col.Storage, col.Compression = table.Columns[column-1].Storage, table.Columns[column-1].Compression
		}
		addAttribute(r, s, c.OID, n, &col)
	}
	for _, k := range c.Index.Keys {
		oid := k.Type
		if oid == types.OIDName && k.OpClass != 0 && c.OID < desc.FirstUser {
			oid = types.OIDCstring // as btree keeps names
		}
		mod := k.Mod
		if c.Index.Method == "hash" {
			oid, mod = types.OIDInt4, -1 // the type of the hash
		}
		add(k.Column, k.Name, oid, mod, keyCollation(s, k.Type, k.Collation), k.Statistics)
	}
	if len(c.Index.Include) > 0 {
		if table != nil {
			for _, k := range c.Index.Include {
				col := &table.Columns[k-1]
				add(k, col.Name, col.Type, col.Mod, 0, nil)
			}
		}
	}
}

// typeOf finds a type, built in or the catalog's.
func (s *Source) typeOf(oid types.OID) *types.Type {
	if t := types.Builtin(oid); t != nil {
		return t
	}
	return s.Type(oid)
}
