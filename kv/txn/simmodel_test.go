package txn

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"

	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/kv/store"
)

// What the stores of the simulation (sim_test.go) have to be like.

// The fixed storages.
const (
	simCells  kv.StorageID = 2
	simLocals kv.StorageID = 3 // has a row for each storage that a member has made for itself
	simRows   kv.StorageID = 5
)

// simModel is what some records have made.
type simModel struct {
	end      kv.Position
	rows     map[string]string // the values are digests
	cells    map[string]string
	storages map[kv.StorageID]bool
	prepared map[kv.XID]*simDeeds
	holds    []kv.Hold
	entries  []simEntry // of all commits, whether or not somebody held the stream
}

// simDeeds is what a transaction did.
type simDeeds struct {
	xid   kv.XID
	name  string
	steps []simStep
}

type simStep struct {
	kind       kv.StepKind
	key, value string
}

type simEntry struct {
	end      kv.Position
	xid      kv.XID
	steps    []simStep
	landmark bool
}

func digest(value []byte) string {
	if len(value) < 12 {
		return string(value)
	}
	return fmt.Sprintf("%d bytes %x", len(value), crc32.ChecksumIEEE(value))
}

func storageOf(key string) kv.StorageID { return kv.StorageID(binary.BigEndian.Uint32([]byte(key))) }

func (m *simModel) clone() *simModel {
	return &simModel{m.end, maps.Clone(m.rows), maps.Clone(m.cells), maps.Clone(m.storages), maps.Clone(m.prepared), m.holds, slices.Clone(m.entries)}
}

func (m *simModel) commit(d *simDeeds, end kv.Position) {
	e := simEntry{end: end, xid: d.xid, steps: d.steps}
	for _, s := range d.steps {
		switch s.kind {
		case kv.StepPut, kv.StepLoad:
			m.rows[s.key] = s.value
		case kv.StepDelete:
			delete(m.rows, s.key)
		case kv.StepCreate:
			m.storages[storageOf(s.key)] = true
		case kv.StepDrop:
			delete(m.storages, storageOf(s.key))
		case kv.StepCell:
			m.cells[s.key] = s.value
		case kv.StepNote:
			e.landmark = e.landmark || s.value == "landmark"
		}
	}
	maps.DeleteFunc(m.rows, func(key, _ string) bool { return !m.storages[storageOf(key)] })
	if delete(m.prepared, d.xid); len(d.steps) > 0 {
		m.entries = append(m.entries, e)
	}
}

func (m *simMember) equal(what string, got, want any) {
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		if a, ok := got.(map[string]string); ok { // only where they differ
			b, same := maps.Clone(want.(map[string]string)), want.(map[string]string)
			maps.DeleteFunc(b, func(k, v string) bool { return a[k] == v })
			maps.DeleteFunc(a, func(k, v string) bool { return same[k] == v })
			want = b
		}
		panic(fmt.Sprintf("%v has the %s\n%q, and not\n%q", m, what, got, want))
	}
}

// rowsOf reads a storage by a scan, and each row again by its key.
func (m *simMember) rowsOf(v kv.View, id kv.StorageID, rows map[string]string) map[string]string {
	ctx := context.Background()
	scan := v.Scan(kvtest.Whole(id), kv.ScanOptions{})
	defer scan.Close()
	for b := new(kv.Batch); ; {
		if sure(scan.Next(ctx, b, 100)); b.Len() == 0 {
			return rows
		}
		for i := range b.Len() {
			rows[string(b.Key(i))] = digest(b.Value(i))
			if value, _, err := v.Get(ctx, b.Key(i)); digest(must(value, err)) != digest(b.Value(i)) {
				panic(fmt.Sprintf("%v has two values of %q", m, b.Key(i)))
			}
		}
	}
}

// compare checks what readers see of a store that has the records of a model.
func (m *simMember) compare(want *simModel) (own map[kv.StorageID]bool) {
	ctx := context.Background()
	s := m.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{ReadOnly: true})
	defer tx.Rollback()
	v := must(tx.View(ctx))
	defer v.Close()
	rows := map[string]string{}
	for id := range want.storages {
		m.rowsOf(v, id, rows)
	}
	m.equal("rows", rows, want.rows)
	for i := range simKeys {
		key := kvtest.Key(simRows, strconv.Itoa(i))
		if _, found, err := v.Get(ctx, key); must(found, err) && rows[string(key)] == "" {
			panic(fmt.Sprintf("%v finds %q, which a scan does not", m, key))
		}
	}
	cells := map[string]string{}
	for i := range simCellKeys {
		key := kvtest.Key(simCells, strconv.Itoa(i))
		if c := must(tx.ReadCell(key)); c.Value != nil {
			cells[string(key)] = string(c.Kept)
		}
	}
	m.equal("cells", cells, want.cells)
	prepared, wanted := map[string]string{}, map[string]string{}
	for _, p := range m.db.Prepared() {
		prepared[p.Name] = fmt.Sprint(p.XID, string(p.Note))
	}
	for x, d := range want.prepared {
		wanted[d.name] = fmt.Sprint(x, d.name)
	}
	m.equal("prepared transactions", prepared, wanted)
	if written, _ := m.db.Stream().Ends(); written != want.end {
		panic(fmt.Sprintf("the stream of %v ends at %v, and not at %v", m, written, want.end))
	}
	own = map[kv.StorageID]bool{}
	for key, count := range m.rowsOf(v, simLocals, map[string]string{}) {
		id := storageOf(key[kv.StorageLen:])
		own[id] = true
		m.equal("rows of its own", strconv.Itoa(len(m.rowsOf(v, id, map[string]string{}))), count)
	}
	return own
}

// compareStream checks that each hold has all commits from its position on. The stream has to be durable.
func (m *simMember) compareStream(want *simModel) {
	ctx, s := context.Background(), m.db.Stream()
	for _, h := range s.Holds() {
		if h.Lost {
			continue
		}
		var got []simEntry
		sure(s.Read(ctx, h.From, math.MaxUint64, func(e *kv.Entry) error {
			var steps kv.StepReader
			x := simEntry{end: e.End, xid: e.XID}
			steps.Reset(e)
			for s := must(steps.Next()); s != nil; s = must(steps.Next()) {
				x.steps = append(x.steps, simStep{s.Kind, string(s.Key), digest(s.Value)})
			}
			got = append(got, x)
			return nil
		}))
		sure(s.Landmarks(ctx, h.From, math.MaxUint64, func(e *kv.Entry) error {
			got[slices.IndexFunc(got, func(x simEntry) bool { return x.end == e.End })].landmark = true
			return nil
		}))
		wanted := slices.DeleteFunc(slices.Clone(want.entries), func(e simEntry) bool { return e.end <= h.From })
		for i := range max(len(got), len(wanted)) {
			if i >= len(got) || i >= len(wanted) || !reflect.DeepEqual(got[i], wanted[i]) {
				panic(fmt.Sprintf("%v has for hold %s the entries\n%.600s, and not\n%.600s", m, h.Name, fmt.Sprint(got[i:]), fmt.Sprint(wanted[i:])))
			}
		}
	}
}

// strays checks that the store has no keys of storages that are nobody's, and no files of the stream that are nobody's.
func (m *simMember) strays(want *simModel, known map[kv.StorageID]bool) {
	maps.Copy(known, want.storages)
	for _, p := range m.db.Prepared() {
		for _, id := range p.Storages {
			known[id] = true
		}
	}
	it := must(m.db.store.NewIter(nil))
	defer it.Close()
	for next := kv.FirstStorage; it.SeekGE(store.AppendBare(nil, kv.StoragePrefix(nil, next))); next++ {
		if next = storageOf(string(it.Key())); !known[next] {
			panic(fmt.Sprintf("%v has the stray storage %d", m, next))
		}
	}
	for _, name := range must(m.db.store.Folder("stream").List()) {
		x := kv.XID(must(strconv.ParseUint(name, 10, 64)))
		if want.prepared[x] == nil && !slices.ContainsFunc(want.entries, func(e simEntry) bool { return e.xid == x }) {
			panic(fmt.Sprintf("%v has the stray file %s", m, name))
		}
	}
}
