// Package placement maps keys to Raft groups. A storage's Rule maps a key to a bucket, and its Colocation maps the
// bucket to a group. A storage without a Rule is in the meta group. docs/format/groups.md describes the stored form.
package placement

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"datapunk/kv"
)

// Map is the placement map, which tells in which Raft group each key is stored. It holds all rules and colocations. The
// nil Map is empty, and a Map is immutable once it is shared.
type Map struct {
	rules       map[kv.StorageID]*Rule
	colocations map[uint32]*Colocation
	databases   map[uint32]int // number of colocations per database
	groups      sync.Map       // caches Groups, which each snapshot calls
}

// Empty reports whether nothing is distributed, so that all keys are in the meta group.
func (m *Map) Empty() bool { return m == nil || len(m.colocations) == 0 }

// Has reports whether a database has any colocation, and so may have distributed tables.
func (m *Map) Has(database uint32) bool { return m != nil && m.databases[database] > 0 }

// Rule returns the rule that distributes a storage, or nil if it has none. An overflow storage, which holds large
// values, has the rule of the storage that it belongs to.
func (m *Map) Rule(id kv.StorageID) *Rule {
	if m == nil {
		return nil
	}
	return m.rules[id.Owner()]
}

// Colocation returns the colocation with an ID, or nil.
func (m *Map) Colocation(id uint32) *Colocation {
	if m == nil {
		return nil
	}
	return m.colocations[id]
}

// Colocations returns all colocations, ordered by ID.
func (m *Map) Colocations() []*Colocation {
	if m == nil {
		return nil
	}
	return slices.SortedFunc(maps.Values(m.colocations), func(a, b *Colocation) int { return cmp.Compare(a.ID, b.ID) })
}

// Rules returns the rules of a colocation, ordered by storage.
func (m *Map) Rules(colocation uint32) (list []*Rule) {
	if m == nil {
		return nil
	}
	for _, r := range m.rules {
		if r.Colocation == colocation {
			list = append(list, r)
		}
	}
	slices.SortFunc(list, func(a, b *Rule) int { return cmp.Compare(a.Storage, b.Storage) })
	return list
}

// Groups returns, in order, the meta group and the groups with shards of a database. Database 0 means all databases.
func (m *Map) Groups(database uint32) []kv.GroupID {
	groups := []kv.GroupID{kv.MetaGroup}
	if m == nil {
		return groups
	} else if cached, ok := m.groups.Load(database); ok {
		return slices.Clone(cached.([]kv.GroupID))
	}
	for _, c := range m.Colocations() {
		if database == 0 || c.Database == database {
			for _, s := range c.Shards {
				groups = insert(groups, s.Group)
			}
		}
	}
	m.groups.Store(database, slices.Clone(groups))
	return groups
}

// Places reports whether a table is distributed, that is, whether any of its storages has a rule.
func (m *Map) Places(database, table uint32) bool {
	if m.Has(database) {
		for _, r := range m.rules {
			if c := m.colocations[r.Colocation]; r.Table == table && c != nil && c.Database == database {
				return true
			}
		}
	}
	return false
}

// The tags of keys in kv.PlacementStorage. Keys with other tags belong to other packages.
const (
	ruleTag       = 'r'
	colocationTag = 'c'
)

// RuleKey returns the key under which a storage's rule is stored.
func RuleKey(id kv.StorageID) []byte { return key(ruleTag, uint32(id)) }

// ColocationKey returns the key under which a colocation is stored.
func ColocationKey(id uint32) []byte { return key(colocationTag, id) }

func key(tag byte, id uint32) []byte {
	return binary.BigEndian.AppendUint32(append(kv.StoragePrefix(nil, kv.PlacementStorage), tag), id)
}

// Edit is a decoded write to kv.PlacementStorage. The zero Edit changes nothing.
type Edit struct {
	tag        byte
	id         uint32
	rule       *Rule
	colocation *Colocation
}

// IsEdit reports whether a key of kv.PlacementStorage is that of a rule or a colocation.
func IsEdit(key []byte) bool {
	return len(key) == kv.StorageLen+5 && (key[kv.StorageLen] == ruleTag || key[kv.StorageLen] == colocationTag)
}

// Database returns the database of the edited rule or colocation in the first of the maps that has it, or 0.
func (e Edit) Database(in ...*Map) uint32 {
	for _, m := range in {
		c := m.Colocation(e.id)
		if e.tag == ruleTag {
			if c = nil; m.Rule(kv.StorageID(e.id)) != nil {
				c = m.Colocation(m.Rule(kv.StorageID(e.id)).Colocation)
			}
		}
		if c != nil {
			return c.Database
		}
	}
	return 0
}

// Decode decodes a write. An empty value is a deletion.
func Decode(key, value []byte) (e Edit, err error) {
	if !IsEdit(key) {
		return e, nil
	}
	e.tag, e.id = key[kv.StorageLen], binary.BigEndian.Uint32(key[kv.StorageLen+1:])
	switch {
	case len(value) == 0:
	case e.tag == colocationTag:
		e.colocation = new(Colocation)
		err = cmp.Or(json.Unmarshal(value, e.colocation), e.colocation.validate())
	default:
		e.rule = new(Rule)
		err = json.Unmarshal(value, e.rule)
		if r := e.rule; err == nil && !slices.Contains([]Method{Whole, ByRowNumber, ByKey}, r.Method) && (r.Method != ByColumn || len(r.Fields) == 0) {
			err = fmt.Errorf("invalid method %q", r.Method)
		}
	}
	if err != nil {
		return e, fmt.Errorf("%w: placement record %x: %v", kv.ErrCorrupt, key, err)
	}
	return e, nil
}

// With returns a copy of m with the edits applied.
func (m *Map) With(edits ...Edit) *Map {
	next := &Map{rules: map[kv.StorageID]*Rule{}, colocations: map[uint32]*Colocation{}, databases: map[uint32]int{}}
	if m != nil {
		next = &Map{rules: maps.Clone(m.rules), colocations: maps.Clone(m.colocations), databases: maps.Clone(m.databases)}
	}
	for _, e := range edits {
		next.Apply(e)
	}
	return next
}

// Apply changes a Map that is not shared.
func (m *Map) Apply(e Edit) {
	switch e.tag {
	case ruleTag:
		if delete(m.rules, kv.StorageID(e.id)); e.rule != nil {
			m.rules[kv.StorageID(e.id)] = e.rule
		}
	case colocationTag:
		m.groups.Clear()
		if old := m.colocations[e.id]; old != nil {
			m.databases[old.Database]--
		}
		if delete(m.colocations, e.id); e.colocation != nil {
			m.colocations[e.id] = e.colocation
			m.databases[e.colocation.Database]++
		}
	}
}
