package pipeline

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/feature/connect/apply"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/sql/fdw"
)

// transaction applies a stream's records by the current definitions of the tables.
type transaction struct {
	*apply.Applier
	s       ext.Session
	source  *streamSource
	targets []apply.Target
	absent  [][]string   // by table, the declared columns that the target lacks and has not yet missed
	total   *load.Loader // has the sum of the tables' counts
	more    func() bool

	resynced []int // tables
}

// newApplier returns an applier for some members, whose sources have the given descriptions.
func newApplier(s ext.Session, members []*member, relations []*sourceRelation, described []*record.Table) (*apply.Applier, []apply.Target, error) {
	sources, streamed, err := writers(s)
	if err != nil {
		return nil, nil, err
	}
	targets := make([]apply.Target, len(members))
	for i, m := range members {
		if targets[i], err = m.applyTarget(s, relations[i], described[i], sources[m.target] > 1); err != nil {
			return nil, nil, err
		}
	}
	a := apply.New(s, targets)
	a.Related = streamed
	return a, targets, nil
}

func (m *member) applyTarget(s ext.Session, r *sourceRelation, described *record.Table, shared bool) (apply.Target, error) {
	l, err := m.loader(s)
	if err != nil {
		return apply.Target{}, err
	}
	if m.Transform != "" && l.NewColumns == load.Add { // migrations add them to the foreign table
		l.NewColumns = load.Ignore
	}
	declared := slices.DeleteFunc(slices.Clone(r.columns), func(c format.Column) bool { // one that the target has lost is new to it
		return m.Transform == "" && !hasColumn(l, c.Name) && slices.Contains(m.state.Filled, c.Name)
	})
	options := r.request.Table.Options
	return apply.Target{Loader: l, Declared: declared, Source: described, Scope: m.Scope, Shared: shared,
		KeepsVersions: r.changes != nil && (m.Upsert || m.KeepVersions),
		Incomplete:    m.state.Rejected > 0, Transactional: options.Or("transaction_topic", "") != "",
		IgnoreCascades: remote.Bool(options, "ignore_cascades", false) || options.Or("on_cascade", "") == "continue"}, nil
}

func hasColumn(l *load.Loader, name string) bool {
	return slices.ContainsFunc(l.Target.Columns, func(c desc.Column) bool { return !c.Dropped && strings.EqualFold(c.Name, name) })
}

func (x *streamSource) begin(s ext.Session, total *load.Loader, more func() bool) (*transaction, error) {
	relations, err := sourceRelations(s, x.members)
	if err != nil {
		return nil, err
	}
	if !slices.EqualFunc(relations, x.relations, func(a, b *sourceRelation) bool { return reflect.DeepEqual(a.request.Table, b.request.Table) }) {
		return nil, errChanged
	}
	if err := x.chooseCopies(s); err != nil {
		return nil, err
	}
	t := &transaction{s: s, source: x, total: total, more: more, absent: make([][]string, len(x.members))}
	if t.Applier, t.targets, err = newApplier(s, x.members, relations, x.described); err != nil {
		return nil, err
	}
	for i := range x.members {
		if err := t.compareColumns(i); err != nil {
			t.Close()
			return nil, err
		}
	}
	return t, nil
}

// compareColumns notes which declared columns the target has. It fails if the target has got one whose earlier values it has missed.
func (t *transaction) compareColumns(table int) error {
	m, r, l := t.source.members[table], t.source.relations[table], t.targets[table].Loader
	for _, c := range r.columns {
		switch has, omitted := hasColumn(l, c.Name), slices.Contains(m.state.Omitted, c.Name); {
		case m.Transform != "":
		case has && omitted:
			return fdw.Drift(r.request.Table, "the new column \"%s\" of \"%s\" lacks the values of earlier rows", c.Name, l.Target.Name)
		case has && !slices.Contains(m.state.Filled, c.Name):
			m.state.Filled = append(m.state.Filled, c.Name)
		case !has && !omitted && r.changes != nil:
			t.absent[table] = append(t.absent[table], c.Name)
		}
	}
	return nil
}

// observe notes the descriptions of tables, and the columns whose values the target misses.
func (t *transaction) observe(records []record.Record) {
	for i := 0; t.source.database != nil && i < len(records); i++ {
		r := &records[i]
		table, state := r.Table.Index, &t.source.members[r.Table.Index].state
		t.source.described[table] = r.Table
		for k := 0; len(t.absent[table]) > 0 && k < len(r.Fields); k++ {
			if at := slices.Index(t.absent[table], r.Fields[k].Name); at >= 0 && r.Fields[k].Kind != record.Null {
				state.Omitted, t.absent[table] = append(state.Omitted, r.Fields[k].Name), slices.Delete(t.absent[table], at, at+1)
			}
		}
	}
}

// apply applies a batch, and reports whether the transaction may go on.
func (t *transaction) apply(b fdw.StreamBatch) (bool, error) {
	if b.LogState != "" {
		t.source.all[0].state.Log.State = b.LogState
	}
	if err := t.respell(b.Records); err != nil {
		return false, err
	}
	t.observe(b.Records)
	err := t.Apply(b.Records)
	for _, table := range slices.Sorted(maps.Keys(b.States)) {
		if err == nil {
			err = t.setState(table, b.States[table])
		}
	}
	return err == nil && t.pace(), err
}

func (t *transaction) pace() bool {
	t.sum()
	return t.more()
}

func (t *transaction) sum() {
	t.total.Ledger = load.Ledger{}
	for _, target := range t.targets {
		t.total.Ledger.Add(target.Loader.Ledger)
	}
}

func (t *transaction) finish() error {
	x, start, scans := t.source, t.s.Host().Now(), t.Scans()
	if err := t.Finish(); err != nil {
		return err
	}
	if t.sum(); scans {
		x.finishTime = t.s.Host().Now().Sub(start)
	}
	for i, m := range x.members {
		if err := t.targets[i].Loader.Balance(); err != nil {
			return err
		}
		m.state.count(t.targets[i].Loader)
	}
	if err := x.saveStates(t.s, x.all); err != nil {
		return err
	}
	for i, target := range t.targets {
		if target.Loader.Read > 0 {
			target.Loader.Record(x.relations[i].name, nil)
		}
		var err error
		if target.Loader.Rejected > 0 && x.database != nil {
			err = x.members[i].setDiverged(t.s, divergedByRejection)
		} else if slices.Contains(t.resynced, i) {
			err = x.members[i].setDiverged(t.s, "")
		}
		if err != nil {
			return err
		}
	}
	return nil
}
