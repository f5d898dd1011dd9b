package system

import (
	"cmp"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// Overflow storages have no descriptors, so there are no TOAST relations. But pg_dump and psql read a table's "toast.*"
// parameters from the pg_class row of its TOAST relation. So pg_class has such a row for exactly the tables with such
// parameters.

// toastMark makes the OID of that row of the table's.
const toastMark types.OID = 1 << 31

// toastOptions are the parameters of a table's TOAST relation, nil if it is to have none.
func toastOptions(s catalog.Snapshot, table *desc.Relation) (out []string) {
	for _, o := range table.Options {
		if o, ok := strings.CutPrefix(o, "toast."); ok && table.Partition == nil && LongRows(s, table) {
			out = append(out, o)
		}
	}
	return out
}

// toastOf is reltoastrelid.
func toastOf(s catalog.Snapshot, table *desc.Relation) types.OID {
	if toastOptions(s, table) == nil {
		return 0
	}
	return table.OID ^ toastMark
}

// addToast adds the row of a table's TOAST relation to pg_class, if it has one.
func addToast(r *Rows, s *Source, table *desc.Relation) {
	if options := toastOptions(s, table); options != nil {
		r.Add(table.OID^toastMark, toastName(table.OID), types.PgToast, 0, 0, table.Owner, heap, 0, table.Space, 0, float32(-1), 0, 0,
			false, false, byte(cmp.Or(table.Persistence, desc.Permanent)), byte('t'), 0, 0,
			false, false, false, false, false, true, byte('n'), false, 0, FrozenXID, 1, nil, options, nil, 0)
	}
}

func toastName(table types.OID) string { return "pg_toast_" + strconv.FormatUint(uint64(table), 10) }

// findToast adds the row that has a name.
func findToast(r *Rows, s *Source, name string) {
	oid, _ := strconv.ParseUint(strings.TrimPrefix(name, "pg_toast_"), 10, 32)
	if table := s.Relation(types.OID(oid)); table != nil && name == toastName(table.OID) {
		addToast(r, s, table)
	}
}

// LongRows reports whether PostgreSQL would create a TOAST relation, with its index, for a table.
func LongRows(snapshot catalog.Snapshot, rel *desc.Relation) bool {
	const longest = 2032
	length, toastable := int32(0), false
	for i := range rel.Columns {
		c := &rel.Columns[i]
		if c.Dropped {
			continue
		}
		t := snapshot.Type(c.Type)
		for t.Kind == types.Domain {
			t = t.Base
		}
		switch {
		case t.Len > 0:
			length += int32(t.Len)
		case c.Mod < 0 && t.Storage != 'p':
			return true
		case t == types.Varchar || t == types.BPChar:
			length, toastable = length+4*c.Mod, true
		case t == types.NumericType:
			length, toastable = length+(c.Mod>>16)/2+8, true
		case t.Storage != 'p':
			length, toastable = length+c.Mod/8+8, true
		}
	}
	return toastable && length > longest
}
