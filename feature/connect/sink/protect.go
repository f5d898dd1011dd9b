package sink

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/partition"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/types"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// protection applies a table's present masks and encryption to its earlier changes.
type protection struct {
	catalog catalog.Snapshot
	table   *desc.Relation
	masked  bool
	vault   secret.Rows // nil if plaintext is to be kept
}

func protectionOf(s ext.Session, c catalog.Snapshot, table *desc.Relation) protection {
	return protection{catalog: c, table: table, masked: privilege.Masked(c, s.User().OID)}
}

// apply replaces the values that the reader must not see by nulls.
func (p protection) apply(c *ext.Change) {
	if !p.masked && p.vault == nil {
		return
	}
	c.Old, c.New = slices.Clone(c.Old), slices.Clone(c.New)
	for _, row := range [][]*vector.Vector{c.Old, c.New} {
		for i, v := range row {
			if v != nil && !c.Relation.Columns[i].Dropped && !v.Null(0) && p.hides(c.Relation, int16(i+1), v) {
				row[i] = vector.New(v.Type, 1)
				row[i].SetNull(0)
			}
		}
	}
}

// hides reports true for a masked role if a column or partition is gone, and its masks with it, and for plaintext of a column that
// has been encrypted since.
func (p protection) hides(then *desc.Relation, number int16, v *vector.Vector) bool {
	column, exact := derived.Present(p.catalog, p.table, then, number)
	if p.masked && (column == 0 || !exact) {
		return true
	} else if p.vault == nil || column == 0 {
		return false
	}
	root := p.table
	root = partition.Root(p.catalog, root)
	_, encrypted := label.Of(p.catalog, secret.Provider, desc.ID{Class: desc.ClassRelation, OID: root.OID, Sub: root.Number(p.table.ColumnName(column))})
	return encrypted && (v.Type.OID != types.OIDText && v.Type.OID != types.OIDBytea || !p.vault.IsSealed(v.Bytes(0)))
}

// audit leaves the records of a read of all columns, which decoding does not.
func (p protection) audit(s ext.Session) error {
	_, err := s.Run(ext.Query{SQL: safesql.Format("SELECT * FROM %s AS changes WHERE false", ext.RelationName(p.catalog, p.table)).String()})
	return err
}
