package store

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/hamt"
	"datapunk/kv/kvtest"
	"datapunk/types"
)

func newWriter(t *testing.T) (*Store, *writer) {
	s, txn := begin(t, kvtest.New())
	w, err := s.Begin(desc.PostgresDatabase, txn)
	if err != nil {
		t.Fatal(err)
	}
	return s, w.(*writer)
}

func put(o desc.Object) change {
	return change{database: desc.PostgresDatabase, id: o.ID(), object: o}
}

func table(oid types.OID, name string) *desc.Relation {
	return &desc.Relation{OID: oid, Name: name, Schema: types.Public, Owner: desc.Superuser, Kind: desc.Table, RowType: oid + 1, RowArray: oid + 2,
		Storage: uint32(oid)}
}

// contents returns the objects and indexes of a state.
func contents(st *state) []any {
	return []any{maps.Collect(st.objects.all()), maps.Collect(st.names.All()), maps.Collect(st.typed.All()), maps.Collect(st.holders.All()),
		maps.Collect(st.stored.All()), maps.Collect(st.constraints.All()), collectGroups(&st.dependents), collectGroups(&st.roles),
		append([]desc.Object{}, st.list(desc.ClassRelation)...), append([]desc.Object{}, st.list(desc.ClassRole)...)}
}

func collectGroups[G comparable](g *hamt.Groups[G, desc.ID, int32]) map[G]map[desc.ID]int32 {
	all := map[G]map[desc.ID]int32{}
	for key := range g.Keys() {
		all[key] = maps.Collect(g.In(key))
	}
	return all
}

// TestPatchedView mixes a writer's changes and rollbacks with the commits of others. Its view must equal a state that is built
// from the resulting objects alone.
func TestPatchedView(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	s, w := newWriter(t)
	// randomChange touches the objects of one party, and reuses the names that are free in a catalog.
	randomChange := func(party types.OID, c *snapshot) change {
		oid, name := desc.FirstUser+party*1000+types.OID(r.IntN(12))*10, fmt.Sprint("n", party, r.IntN(20))
		var o desc.Object = &desc.Role{OID: oid, Name: name, MemberOf: []desc.Membership{{Role: types.OID(1 + r.IntN(3))}}}
		if r.IntN(4) > 0 {
			rel := table(oid, name)
			rel.Owner = types.OID(1 + r.IntN(3))
			for i := range types.OID(4) {
				if r.IntN(2) == 0 {
					rel.ForeignKeys = append(rel.ForeignKeys, desc.ForeignKey{OID: oid + 3 + i, Name: fmt.Sprint("k", r.IntN(3)), Target: types.OID(r.IntN(3))})
				}
			}
			o = rel
		}
		if c.Find(o.Lookup()) != nil {
			return change{database: desc.PostgresDatabase, id: o.ID()}
		}
		return put(o)
	}
	for step := range 400 {
		switch r.IntN(10) {
		case 0:
			w.RollbackTo(max(0, len(w.changes)-r.IntN(6)))
		case 1:
			w.Mark()
		case 2, 3:
			for range 3 {
				latest, _ := s.latest(desc.PostgresDatabase)
				s.publish([]change{randomChange(1, latest)})
			}
			if err := w.Refresh(); err != nil {
				t.Fatal(err)
			}
		default:
			w.add(randomChange(0, w.view))
		}
		mark := max(0, len(w.changes)-r.IntN(4))
		got, want := w.viewAt(mark), w.replayed(mark)
		if mark == len(w.changes) {
			got = w.view
		}
		for _, states := range [][2]*state{{got.own, want.own}, {got.shared, want.shared}} {
			fresh := newState()
			for _, o := range states[1].objects.all() {
				fresh.put(o)
			}
			if !reflect.DeepEqual(contents(states[0]), contents(fresh)) {
				t.Fatalf("step %d: got %v, want %v", step, contents(states[0]), contents(fresh))
			}
		}
	}
}

// TestSharedName commits an object with the name of one of the writer's, which keeps it until it is rolled back.
func TestSharedName(t *testing.T) {
	s, w := newWriter(t)
	for i := range types.OID(5) {
		w.add(put(table(20000+10*i, fmt.Sprint("t", i))))
	}
	s.publish([]change{put(table(30000, "t4"))})
	if err := w.Refresh(); err != nil || w.view.RelationNamed(types.Public, "t4").OID != 20040 {
		t.Errorf("the writer's table has lost its name: %v", err)
	}
	if w.RollbackTo(4); w.view.RelationNamed(types.Public, "t4") != w.base.Relation(30000) {
		t.Error("the committed table has no name")
	}
}

// TestLongTransaction measures the memory that steps take after 100 and after 1,000 changes.
func TestLongTransaction(t *testing.T) {
	steps := map[string]func(*Store, *writer, change){
		"change": func(_ *Store, w *writer, c change) { w.add(c) },
		"rebase": func(s *Store, w *writer, c change) { s.publish([]change{c}); _ = w.Refresh() },
		"rollback": func(_ *Store, w *writer, c change) {
			mark := w.Mark()
			w.add(c)
			w.Mark()
			w.Since(mark)
			w.RollbackTo(mark)
		},
	}
	for name, step := range steps {
		var bytes []uint64
		for _, n := range []types.OID{100, 1000} {
			s, w := newWriter(t)
			for i := range n {
				w.add(put(table(20000+10*i, fmt.Sprint("t", i))))
			}
			w.changes = slices.Grow(w.changes, 100)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for i := range types.OID(50) {
				step(s, w, put(table(90000+10*i, fmt.Sprint("u", i))))
			}
			runtime.ReadMemStats(&after)
			bytes = append(bytes, after.TotalAlloc-before.TotalAlloc)
		}
		if bytes[1] > 3*bytes[0] {
			t.Errorf("%s: %v bytes", name, bytes)
		}
	}
}

// TestMemosOutliveOtherChanges creates a role and a table.
func TestMemosOutliveOtherChanges(t *testing.T) {
	s, _ := newWriter(t)
	var calls []string
	use := func(c change) {
		s.publish([]change{c})
		latest, _ := s.latest(desc.PostgresDatabase)
		latest.MemoLocal(1, func() any { calls = append(calls, "local"); return nil })
		latest.MemoIncremental(2, []types.OID{desc.ClassSchema}, func(_ any, removed, added []desc.Object) any {
			calls = append(calls, fmt.Sprintf("-%d+%d", len(removed), len(added)))
			return nil
		})
	}
	use(put(&desc.Schema{OID: 20000, Name: "a"}))
	use(put(&desc.Role{OID: 20001, Name: "r"}))
	use(put(table(20010, "t")))
	use(put(&desc.Schema{OID: 20000, Name: "b"}))
	if got := fmt.Sprint(calls); got != "[local -0+1 local local -1+1]" {
		t.Error(got)
	}
}
