package store

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/types"
)

// TestDropped makes and drops tables with an index, types and routines: nothing of them may stay.
func TestDropped(t *testing.T) {
	testsize.Slow(t)
	st := newState()
	schema := &desc.Schema{OID: types.Public, Name: "public"}
	st.put(schema)
	size := func() int {
		return len(maps.Collect(st.objects.all())) + st.names.Len() + len(slices.Collect(st.dependents.Keys())) + st.typed.Len() +
			len(slices.Collect(st.roles.Keys())) + st.holders.Len() + st.stamps.Len() + st.overloads.Len()
	}
	before := size()
	for oid := types.OID(20000); oid < 28000; oid += 8 {
		table := &desc.Relation{OID: oid, Name: "t", Schema: schema.OID, Kind: desc.Table, RowType: oid + 1, RowArray: oid + 2}
		index := &desc.Relation{OID: oid + 3, Name: "i", Schema: schema.OID, Kind: desc.Index, Index: &desc.IndexDef{Table: oid, Method: "btree"}}
		st.put(table)
		st.put(index)
		enum := &desc.Type{OID: oid + 4, Array: oid + 5, Name: "e", Schema: schema.OID}
		routine := &desc.Function{OID: oid + 6, Name: fmt.Sprint("f", oid), Schema: schema.OID, Return: enum.OID}
		st.put(routine)
		st.put(enum)
		if st.dependents.Len(table.ID()) == 0 {
			t.Fatal("an index does not depend on its table")
		}
		st = st.clone()
		st.remove(enum.ID())
		st.remove(routine.ID())
		st.remove(index.ID())
		st.remove(table.ID())
		st = st.clone()
	}
	if after := size(); after != before {
		t.Errorf("%d entries stay of tables that are gone", after-before)
	}
}

// TestKnown asks the states before and after a change for types: one that is as it was stays the same *types.Type, and types
// that nobody holds are forgotten.
func TestKnown(t *testing.T) {
	testsize.Slow(t)
	st := newState()
	row := func(oid types.OID, column string) *desc.Relation {
		return &desc.Relation{OID: oid, Name: "t", Schema: types.Public, Kind: desc.Table, RowType: oid + 1, RowArray: oid + 2,
			Columns: []desc.Column{{Name: column, Type: types.OIDInt4, Mod: -1}}}
	}
	st.put(row(20000, "a"))
	st.put(row(20010, "a"))
	before := &snapshot{own: st}
	kept, changed := before.Type(20002), before.Type(20012)
	st = st.clone()
	st.put(row(20010, "b"))
	after := &snapshot{own: st}
	if after.Type(20002) != kept || after.Type(20001) != kept.Elem {
		t.Error("an array's type changed with that of another table")
	}
	if now := after.Type(20012); now == changed || now.Elem.Fields[0].Name != "b" {
		t.Error("a table's type did not change with it")
	}
	known := st.known
	before, after, st, kept, changed = nil, nil, nil, nil, nil
	for range 100 {
		runtime.GC()
		known.mu.Lock()
		n := len(known.types)
		known.mu.Unlock()
		if n == 0 {
			return
		}
		time.Sleep(time.Millisecond)
	}
	t.Error("types stay that nobody holds")
}
