package store

import (
	"cmp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/maputil"
	"datapunk/types"
)

// Summary tells the work that concerns all databases whether it has to load one. It is immutable.
//
// A summary that was stored before a crash may still list what was dropped just before it. It never lacks anything.
type Summary struct {
	// Extensions lists the installed extensions, without their members, tables and privileges.
	Extensions []*desc.Extension `json:"extensions,omitempty"`
	// Roles and Tablespaces are those that its objects name, sorted.
	Roles       []types.OID `json:"roles,omitempty"`
	Tablespaces []types.OID `json:"tablespaces,omitempty"`
	// Storages has the first and last ID of each run of its relations' storages, sorted.
	Storages      [][2]uint32 `json:"storages,omitempty"`
	Subscriptions bool        `json:"subscriptions,omitempty"` // that are enabled
	TempSchemas   bool        `json:"tempschemas,omitempty"`
	Dataflows     bool        `json:"dataflows,omitempty"` // of incremental views
	// Features has the results of Store.Features for its objects.
	Features [][2]string `json:"features,omitempty"`
}

// summaryOf ignores the system objects.
func (s *Store) summaryOf(st *state) *Summary {
	m := &Summary{}
	var roles, spaces []types.OID
	var storages []uint32
	for _, o := range st.objects.all() {
		if s.isSystem(o) {
			continue
		}
		roles = slices.AppendSeq(roles, desc.RolesOf(o))
		if s.Features != nil {
			for _, f := range s.Features(o) {
				if !slices.Contains(m.Features, f) {
					m.Features = append(m.Features, f)
				}
			}
		}
		switch o := o.(type) {
		case *desc.Relation:
			m.Dataflows = m.Dataflows || o.Dataflow != nil
			spaces, storages = append(spaces, o.Space), append(storages, o.Storage)
		case *desc.Extension:
			m.Extensions = append(m.Extensions, &desc.Extension{OID: o.OID, Name: o.Name, Migrations: o.Migrations, NoDefaultGrants: o.NoDefaultGrants})
		case *desc.Subscription:
			m.Subscriptions = m.Subscriptions || o.Enabled
		case *desc.Schema:
			m.TempSchemas = m.TempSchemas || o.Temp
		}
	}
	slices.SortFunc(m.Extensions, func(a, b *desc.Extension) int { return cmp.Compare(a.OID, b.OID) })
	m.Roles, m.Tablespaces = distinct(roles), distinct(spaces)
	for _, id := range distinct(storages) {
		if n := len(m.Storages); n > 0 && m.Storages[n-1][1]+1 == id {
			m.Storages[n-1][1] = id
		} else {
			m.Storages = append(m.Storages, [2]uint32{id, id})
		}
	}
	return m
}

// distinct returns the IDs of a list that are not 0, sorted, in new memory.
func distinct[T ~uint32](list []T) []T {
	slices.Sort(list)
	return append([]T(nil), slices.DeleteFunc(slices.Compact(list), func(id T) bool { return id == 0 })...)
}

// summarize gives a loaded catalog its summary, unless it has one, or changes meanwhile.
func (s *Store) summarize(database types.OID) {
	s.mu.RLock()
	e := s.mu.loaded[database]
	if e == nil || e.summary != nil {
		s.mu.RUnlock()
		return
	}
	st := e.state
	s.mu.RUnlock()
	summary := s.summaryOf(st)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.state == st {
		e.summary = summary
	}
}

// Databases returns the databases in which a caller may find something, in order of OID: those that are loaded or have no
// summary, and those whose summary is wanted. wanted must not call the store.
func (s *Store) Databases(wanted func(*desc.Database, *Summary) bool) (list []*desc.Database) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, o := range s.mu.shared.list(desc.ClassDatabase) {
		d := o.(*desc.Database)
		if e := s.mu.databases[d.OID]; e == nil && s.origin != nil || e != nil && (e.state != nil || e.summary == nil || wanted(d, e.summary)) {
			list = append(list, d)
		}
	}
	return list
}

// Every is the argument of Databases that wants all.
func Every(*desc.Database, *Summary) bool { return true }

// IdleSummary returns the summary of a database whose catalog is not in memory, or else nil.
func (s *Store) IdleSummary(database types.OID) *Summary {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if e := s.mu.databases[database]; e != nil && e.state == nil {
		return e.summary
	}
	return nil
}

// HasExtension reports whether any installed extension meets a condition.
func (m *Summary) HasExtension(wanted func(*desc.Extension) bool) bool {
	return slices.ContainsFunc(m.Extensions, wanted)
}

// storagesAmong returns those of some sorted storage IDs that belong to the database's relations.
func (m *Summary) storagesAmong(ids []uint32) (own []uint32) {
	for _, run := range m.Storages {
		first, _ := slices.BinarySearch(ids, run[0])
		for ids = ids[first:]; len(ids) > 0 && ids[0] <= run[1]; ids = ids[1:] {
			own = append(own, ids[0])
		}
	}
	return own
}

// DatabasesOf returns the databases that own any of some storages, by storage, as far as their catalogs are not in memory. It
// sorts ids.
func (s *Store) DatabasesOf(ids []uint32) map[uint32]types.OID {
	slices.Sort(ids)
	owners := map[uint32]types.OID{}
	s.Databases(func(d *desc.Database, m *Summary) bool {
		for _, id := range m.storagesAmong(ids) {
			owners[id] = d.OID
		}
		return false
	})
	return owners
}

// Derive returns a value that is computed from a database's own objects. Unlike a memo it outlives the catalog's eviction, until
// the next commit there. So it must be small, and must not refer to the snapshot.
func (s *Store) Derive(database types.OID, key any, compute func(catalog.Snapshot) any) (any, error) {
	var committed uint64
	s.mu.RLock()
	e := s.mu.databases[database]
	if e != nil {
		if value, found := e.derived[key]; found {
			s.mu.RUnlock()
			return value, nil
		}
		committed = e.committed
	}
	s.mu.RUnlock()
	latest, err := s.Latest(database)
	if err != nil {
		return nil, err
	}
	value := compute(latest)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e != nil && e.committed == committed {
		maputil.Put(&e.derived, key, value)
	}
	return value, nil
}
