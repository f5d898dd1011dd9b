package branch

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/ext"
	"datapunk/feature/internal/origin"
	"datapunk/internal/maputil"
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
	// Targets are the tables of all foreign keys on the same columns.
	Targets []types.OID `json:"targets"`
}

type recordedColumns struct {
	Table   types.OID        `json:"table"`
	Columns []recordedColumn `json:"columns"`
}

type recordedColumn struct {
	Name       string `json:"name"`
	Number     int16  `json:"number"`
	Origin     string `json:"origin,omitempty"`
	Conversion string `json:"conversion,omitempty"`
}

func recordColumns(rel *desc.Relation, numbers []int16) recordedColumns {
	recorded := recordedColumns{Table: rel.OID}
	for _, number := range numbers {
		c := &rel.Columns[number-1]
		recorded.Columns = append(recorded.Columns, recordedColumn{c.Name, number, c.Origin, c.Conversion})
	}
	return recorded
}

// in finds the columns in a catalog, and reports whether an expression has converted their values since or before. numbers is nil
// unless it has them all. now is the catalog of the receipt.
func (recorded recordedColumns) in(c, now catalog.Snapshot) (rel *desc.Relation, numbers []int16, converted bool) {
	if rel = cmp.Or(counterpart(now.Relation(recorded.Table), now, c), c.Relation(recorded.Table)); rel == nil {
		return nil, nil, false
	}
	for _, then := range recorded.Columns {
		number := cmp.Or(int16(origin.Find(rel, &desc.Column{Name: then.Name, Origin: then.Origin})+1), rel.Number(then.Name))
		if number == 0 && rel.OID == recorded.Table && int(then.Number) <= len(rel.Columns) {
			// A column without an origin is older than all branches, so it has its number in each.
			if same := &rel.Columns[then.Number-1]; !same.Dropped && same.Origin == "" {
				number = then.Number
			}
		}
		if number <= 0 {
			return rel, nil, false
		}
		numbers, converted = append(numbers, number), converted || rel.Columns[number-1].Conversion != then.Conversion
	}
	return rel, numbers, converted
}

// keysOn returns the foreign keys that a table declares on some columns.
func keysOn(rel *desc.Relation, columns []int16) []desc.ForeignKey {
	return slices.DeleteFunc(slices.Clone(rel.ForeignKeys), func(k desc.ForeignKey) bool { return k.Guard || !slices.Equal(k.Columns, columns) })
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
				if target := c.Relation(k.Target); k.OID != 0 && k.Parent == 0 && partition.Root(c, rel).OID == oid && leading[partition.Root(c, target).OID] {
					key := recordedKey{From: recordColumns(rel, k.Columns), To: recordColumns(target, k.Keys)}
					for _, other := range keysOn(rel, k.Columns) {
						if root := partition.Root(c, c.Relation(other.Target)).OID; !slices.Contains(key.Targets, root) {
							key.Targets = append(key.Targets, root)
						}
					}
					l.Keys = append(l.Keys, key)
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
	maputil.Put(&r.layouts, text, l)
	return l, nil
}

// lostKey is a foreign key that an erasure has followed, in a state that has its columns but cannot follow it. Any row with values
// there may be the subject's.
type lostKey struct {
	table   *desc.Relation
	columns []int16
	reason  string
	// others are the tables that the state lets the columns refer to.
	others []types.OID
}

func (k lostKey) detail() string {
	return fmt.Sprintf("The erasure has followed a foreign key on column %s of table \"%s\", which %s here.",
		strings.Join(namesOf(k.table, k.columns), ", "), k.table.Name, k.reason)
}

// missingKeys are the recorded keys that a state does not declare.
type missingKeys struct {
	borrowed []BorrowedKey
	lost     []lostKey
}

// missingKeysOf returns those of some subjects.
func missingKeysOf(c catalog.Snapshot, subjects ...subject) (keys missingKeys) {
	seen := map[*layout]bool{}
	for _, s := range subjects {
		for _, l := range s.layouts {
			for i := 0; i < len(l.Keys) && !seen[l]; i++ {
				keys.add(c, s.in, l.Keys[i])
			}
			seen[l] = true
		}
	}
	if keys.lost != nil { // a column whose other key leads to the subject too is followed by that
		leading := map[types.OID]bool{}
		for _, s := range subjects {
			if rel := c.Relation(s.relation.OID); rel != nil && !leading[rel.OID] {
				maps.Copy(leading, leadingTo(c, rel, keys.borrowed))
			}
		}
		keys.lost = slices.DeleteFunc(keys.lost, func(k lostKey) bool {
			return slices.ContainsFunc(k.others, func(oid types.OID) bool { return leading[oid] })
		})
	}
	return keys
}

// add adds a key, unless the catalog lacks its table or columns, or declares it.
func (keys *missingKeys) add(c, now catalog.Snapshot, recorded recordedKey) {
	rel, columns, converted := recorded.From.in(c, now)
	if columns == nil {
		return
	}
	target, referenced, targetConverted := recorded.To.in(c, now)
	lost := lostKey{table: rel, columns: columns}
	for _, k := range keysOn(rel, columns) {
		other := partition.Root(c, c.Relation(k.Target))
		switch detaches := k.OnDelete == 'n' || k.OnDelete == 'd'; {
		case target != nil && other.OID == partition.Root(c, target).OID:
			if !detaches {
				return
			}
		case !slices.ContainsFunc(recorded.Targets, func(oid types.OID) bool {
			return oid == other.OID || counterpart(now.Relation(oid), now, c) == other
		}):
			if lost.reason = "refers to another table"; !detaches {
				lost.others = append(lost.others, other.OID)
			}
		}
	}
	switch {
	case lost.reason != "":
	case len(referenced) != len(columns):
		lost.reason = "has nothing to refer to"
	case converted || targetConverted:
		lost.reason = "may have other values"
	default:
		for i, number := range columns {
			if !comparableKeys(c.Type(rel.Columns[number-1].Type), c.Type(target.Columns[referenced[i]-1].Type)) {
				lost.reason = "has another type"
			}
		}
	}
	if lost.reason != "" {
		keys.lost = append(keys.lost, lost)
		return
	}
	key := BorrowedKey{rel.OID, target.OID, namesOf(rel, columns), namesOf(target, referenced)}
	if !slices.ContainsFunc(keys.borrowed, func(k BorrowedKey) bool {
		return k.Table == key.Table && k.Target == key.Target && slices.Equal(k.Columns, key.Columns)
	}) {
		keys.borrowed = append(keys.borrowed, key)
	}
}

// comparableKeys reports whether a column can refer to a key: as a value of the same type, as a number, or by their texts.
func comparableKeys(column, key *types.Type) bool {
	a, b := column.BaseType().OID, key.BaseType().OID
	isText := func(oid types.OID) bool { return oid == types.OIDText || oid == types.OIDVarchar }
	isNumber := func(oid types.OID) bool {
		return slices.Contains([]types.OID{types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDNumeric}, oid)
	}
	return a == b || isText(a) || isNumber(a) && isNumber(b) || isText(b) && (isNumber(a) || a == types.OIDUUID)
}

// unfollowed returns the lost key that each table has, or leads to. A partition counts as its root.
func (keys missingKeys) unfollowed(c catalog.Snapshot) map[types.OID]lostKey {
	tables := map[types.OID]lostKey{}
	for _, k := range keys.lost {
		for oid := range leadingTo(c, partition.Root(c, k.table), keys.borrowed) {
			tables[oid] = k
		}
	}
	return tables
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
