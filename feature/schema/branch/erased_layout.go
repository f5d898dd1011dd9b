package branch

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

// layout is what a receipt records of the schema, since other states may have another name for its table, or lack foreign keys.
type layout struct {
	// Origin identifies the database. A layout that a dump has brought from another one is ignored, since its OIDs mean nothing here.
	Origin string        `json:"origin"`
	Table  types.OID     `json:"table"`
	Keys   []recordedKey `json:"keys,omitempty"`
}

type recordedKey struct {
	From recordedColumns `json:"from"`
	To   recordedColumns `json:"to"`
}

type recordedColumns struct {
	Table   types.OID `json:"table"`
	Names   []string  `json:"names"`
	Numbers []int16   `json:"numbers"`
}

// BorrowedKey is a foreign key that an erasure has followed, in a state that does not declare it.
type BorrowedKey struct {
	Table, Target types.OID
	Columns, Keys []string
}

func layoutOrigin(s ext.Session, root types.OID) (string, error) {
	rows, err := s.System("SELECT system_identifier FROM pg_control_system()")
	if err != nil {
		return "", err
	}
	return fmt.Sprint(rows[0].Int(0), "/", root), nil
}

// Layout returns what a receipt has to record for an erasure in a table.
func Layout(s ext.Session, c catalog.Snapshot, subjects *desc.Relation) (string, error) {
	origin, err := layoutOrigin(s, catalog.RootOf(c, c.Get(desc.ClassDatabase, c.Database()).(*desc.Database)).OID)
	if err != nil {
		return "", err
	}
	l, leading := layout{Origin: origin, Table: subjects.OID}, leadingTo(c, subjects, nil)
	for _, oid := range slices.Sorted(maps.Keys(leading)) {
		for _, rel := range c.Relation(oid).InheritanceTree(c) {
			for _, k := range owningKeys(c, rel, nil) {
				if target := c.Relation(k.Target); k.OID != 0 && k.Parent == 0 && partitionRoot(c, rel).OID == oid && leading[partitionRoot(c, target).OID] {
					l.Keys = append(l.Keys, recordedKey{recordedColumns{rel.OID, namesOf(rel, k.Columns), k.Columns},
						recordedColumns{target.OID, namesOf(target, k.Keys), k.Keys}})
				}
			}
		}
	}
	text, err := json.Marshal(l)
	return string(text), err
}

// parseLayout returns nil for a receipt that has no layout of this database.
func (r *repository) parseLayout(text string) (*layout, error) {
	l, known := r.layouts[text]
	if known || text == "" {
		return l, nil
	}
	origin, err := layoutOrigin(r.s, r.root.OID)
	if err != nil {
		return nil, err
	}
	if l = new(layout); json.Unmarshal([]byte(text), l) != nil || l.Origin != origin {
		l = nil
	}
	if r.layouts == nil {
		r.layouts = map[string]*layout{}
	}
	r.layouts[text] = l
	return l, nil
}

// borrowedKeys returns the recorded keys of some subjects that a state lacks.
func (r *repository) borrowedKeys(st state, subjects ...subject) (keys []BorrowedKey) {
	seen := map[*layout]bool{}
	for _, s := range subjects {
		find := func(recorded recordedColumns) (*desc.Relation, []string) {
			rel := cmp.Or(counterpart(s.in.Relation(recorded.Table), s.in, st.catalog), st.catalog.Relation(recorded.Table))
			names := slices.Clone(recorded.Names)
			// In another branch the number of a column may be that of an unrelated one.
			if rel != nil && rel.OID == recorded.Table && st.commit != nil && st.commit.Database == s.in.Database() {
				for i, number := range recorded.Numbers {
					if rel.Number(names[i]) == 0 && int(number) <= len(rel.Columns) {
						names[i] = rel.ColumnName(number)
					}
				}
			}
			return rel, names
		}
		for _, l := range s.layouts {
			for i := 0; i < len(l.Keys) && !seen[l]; i++ {
				rel, columns := find(l.Keys[i].From)
				target, referenced := find(l.Keys[i].To)
				keys = borrow(keys, rel, target, columns, referenced)
			}
			seen[l] = true
		}
	}
	return keys
}

// borrow adds a key, unless a table or a column is missing, or the columns already have such a key or refer to another table.
func borrow(keys []BorrowedKey, rel, target *desc.Relation, columns, referenced []string) []BorrowedKey {
	if rel == nil || target == nil || slices.ContainsFunc(keys, func(k BorrowedKey) bool {
		return k.Table == rel.OID && k.Target == target.OID && slices.Equal(k.Columns, columns)
	}) || slices.ContainsFunc(rel.ForeignKeys, func(k desc.ForeignKey) bool {
		return !k.Guard && slices.Equal(namesOf(rel, k.Columns), columns) && (k.Target != target.OID || k.OnDelete != 'n' && k.OnDelete != 'd')
	}) {
		return keys
	}
	numbers := []types.OID{types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDNumeric}
	for i, name := range columns {
		_, column := rel.Column(name)
		_, key := target.Column(referenced[i])
		if column == nil || key == nil || column.Type != key.Type && column.Type != types.OIDText && column.Type != types.OIDVarchar &&
			!(slices.Contains(numbers, column.Type) && slices.Contains(numbers, key.Type)) {
			return keys
		}
	}
	return append(keys, BorrowedKey{rel.OID, target.OID, columns, referenced})
}

// of returns the key as one of a table, if that is the key's table or one of its partitions.
func (k BorrowedKey) of(c catalog.Snapshot, rel *desc.Relation) (key desc.ForeignKey, found bool) {
	for ancestor := rel; ancestor.OID != k.Table; ancestor = c.Relation(ancestor.Parents[0]) {
		if ancestor.Bound == nil || len(ancestor.Parents) == 0 {
			return key, false
		}
	}
	key.Target = k.Target
	for i, name := range k.Columns {
		key.Columns, key.Keys = append(key.Columns, rel.Number(name)), append(key.Keys, c.Relation(k.Target).Number(k.Keys[i]))
	}
	return key, true
}
