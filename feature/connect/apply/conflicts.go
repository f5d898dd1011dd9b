package apply

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/feature/connect/load"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// A copy, a compacted topic and MongoDB give the latest versions of rows, so one may take a unique value before the other gives it up.
// Such a row is postponed.

// maxPostponedBytes limits the postponed rows of a table. Further ones are rejected.
const maxPostponedBytes = 32 << 20

type postponed struct {
	records map[string]record.Record // by the source's key
	bytes   int
	final   bool // a conflict rejects its row
}

// take removes and returns the records.
func (p *postponed) take() (records []record.Record) {
	records = sliceutil.Map(slices.Sorted(maps.Keys(p.records)), func(key string) record.Record { return p.records[key] })
	slices.SortStableFunc(records, func(a, b record.Record) int { return cmp.Compare(a.Line, b.Line) })
	p.records, p.bytes = nil, 0
	return records
}

func (t *table) postpones() bool {
	return t.Source != nil && t.Source.Replays && len(t.Loader.Target.Indexes) > 1 || t.copying
}

func (t *table) upsertOrPostpone(c changes) (w load.Written, err error) {
	p, r := &t.postponed, c.records[0]
	if c.count > 1 || !t.postpones() || p.final || p.bytes > maxPostponedBytes || t.alone(r) {
		return t.upsert(c)
	}
	key := t.keyOf(r.Fields)
	err = t.s.Try(func() (err error) { w, err = t.upsert(c); return err })
	if _, taken := p.records[key]; taken || !pgerr.Is(err, pgerr.UniqueViolation) {
		return w, err
	}
	if p.records == nil {
		p.records = map[string]record.Record{}
	}
	kept := *r
	kept.Fields, kept.Old = slices.Clone(r.Fields), nil
	for _, f := range r.Fields {
		p.bytes += len(f.Text) + 64
	}
	p.records[key] = kept
	return load.Written{Postponed: 1}, nil
}

// supersede keeps a postponed row from overwriting a later change.
func (t *table) supersede(r *record.Record) error {
	if len(t.postponed.records) == 0 {
		return nil
	}
	if r.Op == record.Update || t.alone(r) {
		return t.rejectConflicts()
	}
	if key := t.keyOf(r.Fields); t.postponed.records[key].Fields != nil {
		delete(t.postponed.records, key)
		t.Loader.Skip(1)
	}
	return nil
}

// resolveConflicts writes the postponed rows that fit now, alone or together.
func (t *table) resolveConflicts() error {
	if len(t.postponed.records) == 0 {
		return nil
	}
	if err := t.Loader.Records(t.Declared, t.postponed.take()); err != nil || len(t.postponed.records) < 2 {
		return err
	}
	outer := t.mode
	if err := t.setMode(replacing); err != nil {
		return err
	}
	cycle, rest := t.postponed.take(), []record.Record(nil)
	const maxRounds = 8
	for round := 0; round < maxRounds && len(cycle) > 0; round++ {
		failed, err := t.exchange(cycle)
		if err != nil {
			return err
		} else if failed == nil {
			break
		}
		cycle = slices.DeleteFunc(cycle, func(r record.Record) bool { return failed[t.keyOf(r.Fields)].Fields != nil })
		rest = slices.AppendSeq(rest, maps.Values(failed))
	}
	if err := t.setMode(outer); err != nil {
		return err
	}
	return t.Loader.Records(t.Declared, append(cycle, rest...)) // which counts them
}

var errConflicts = pgerr.New(pgerr.UniqueViolation, "rows still conflict")

// exchange deletes rows and inserts their new versions, as a swap of unique values needs. The target's own columns keep their
// values. If some rows still conflict, it returns them and has no effect.
func (t *table) exchange(records []record.Record) (failed map[string]record.Record, err error) {
	var own spool
	defer own.close()
	columns := slices.Concat(t.mapping.key, t.ownColumns(records))
	pass := func(write func(changes) error) error {
		defer func() { t.Loader.Write = t.write }()
		t.Loader.Write = func(b *load.Batch, selected []int32, input *ext.Input) (load.Written, error) {
			return load.Written{Postponed: int64(len(selected))}, write(changesOf(b, selected, input))
		}
		return t.Loader.Records(t.Declared, records)
	}
	err = t.s.Try(func() error {
		defer func(tolerant bool) { t.Loader.Tolerant = tolerant }(t.Loader.Tolerant)
		t.Loader.Tolerant = false
		err := pass(func(c changes) error { _, err := t.delete(c.rows, columns, &own); return err })
		if err == nil {
			err = pass(func(c changes) error { _, err := t.upsertOrPostpone(c); return err })
		}
		if failed, t.postponed = t.postponed.records, (postponed{}); err != nil || failed != nil {
			return cmp.Or[error](err, errConflicts)
		}
		if len(columns) > len(t.mapping.key) {
			_, err = t.updateBy(t.mapping.key, own.rows())
		}
		return err
	})
	if errors.Is(err, errConflicts) {
		return failed, nil
	}
	return nil, err
}

// ownColumns returns the target's columns that some of the records do not fill.
func (t *table) ownColumns(records []record.Record) (names []string) {
	for _, c := range t.Loader.Target.Columns {
		filled := slices.Contains(t.mapping.written, c.Name)
		if t.Loader.Transform == "" {
			filled = !slices.ContainsFunc(records, func(r record.Record) bool { return field(r.Fields, c.Name) == nil })
		}
		if !c.Dropped && !c.Generated && !filled {
			names = append(names, c.Name)
		}
	}
	return without(names, t.mapping.key)
}

func (t *table) rejectConflicts() error {
	if err := t.resolveConflicts(); err != nil || len(t.postponed.records) == 0 {
		return err
	}
	t.postponed.final = true
	defer func() { t.postponed.final = false }()
	return t.Loader.Records(t.Declared, t.postponed.take())
}
