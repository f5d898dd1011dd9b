package timescaledb_test

import (
	"cmp"
	"maps"
	"slices"
)

// rules has a switch for each known difference between Datapunk and TimescaleDB. None of them loses data in Datapunk. Each server
// must equal the model with its own switches, so the two agree in all else.
//
// One more difference has no switch, since the histories avoid it: in Datapunk, an aggregate created WITH DATA follows every commit
// until it gets a policy or a refresh with a bound.
type rules struct {
	// A refresh without force keeps a bucket that has lost a chunk, unless it has changed and the query has a result for it.
	// TimescaleDB recomputes or erases it.
	keepsLostBuckets bool
	// drop_chunks on an aggregate removes the whole buckets before a time. TimescaleDB removes the aggregate's own chunks.
	dropsBucketsByTime bool
	// A refresh that fails changes nothing. TimescaleDB keeps the batches that it has finished.
	refreshesAtomically bool
	// A refresh covers its whole window. TimescaleDB may leave a bucket invalid if the source stores no rows for it, or if
	// only its first instant has changed.
	refreshesWholeWindow bool
	// A real-time query computes all after the newest stored bucket. TimescaleDB's watermark stays when a refresh erases that.
	watermarkRecedes bool
	// A refresh without a start works on a hypertable by bigint. TimescaleDB may fail a second one with "timestamp out of range", which ends the history.
	refreshesUnboundedBigint bool
}

var datapunkRules, timescaleRules = rules{true, true, true, true, true, true}, rules{}

// A row belongs to the hypertable, with a count of 1, or to an aggregate. Times are integers, or hours since 1970.
type row struct{ time, key, count, sum int64 }

func sorted(rows []row) []row {
	return slices.SortedFunc(slices.Values(rows), func(a, b row) int {
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.key, b.key), cmp.Compare(a.count, b.count), cmp.Compare(a.sum, b.sum))
	})
}

// span has the times from start up to end.
type span struct{ start, end int64 }

const beginning, forever = -1 << 40, 1 << 40

func (s span) has(t int64) bool { return s.start <= t && t < s.end }

func within(rows []row, s span) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !s.has(r.time) })
}

type validity int

const (
	valid validity = iota
	// doubtful buckets are unchanged, but lie between changed rows. A log may cover them, so a refresh may recompute them.
	doubtful
	invalidAtStart
	invalid
)

type bucket struct {
	span
	rows  []row
	state validity
	lost  bool // a chunk of its source was dropped
}

// materialization is the state of an aggregate. It has a bucket for all times that a history uses.
type materialization struct {
	*definition
	source    *materialization // or nil for the hypertable
	buckets   []*bucket
	realTime  bool
	watermark int64
}

// observer tells the model what the rules leave open.
type observer interface {
	stored(aggregate string) []row // after the step
	chunks() []span                // of the step's relation, before the step
}

type model struct {
	rules
	observer
	chunkWidth int64
	rows       map[[2]int64]int64 // the values, by time and key
	sites      [keys]int64        // the joined table
	aggregates []*materialization
}

func newModel(h *history, r rules, o observer) *model {
	m := &model{rules: r, observer: o, chunkWidth: h.chunkWidth, rows: map[[2]int64]int64{}}
	for _, d := range h.aggregates {
		a := &materialization{definition: d, realTime: d.realTime, watermark: beginning}
		if d.hierarchical {
			a.source = m.aggregates[0]
		}
		for t := d.floor(h.times.start - margin); t < h.times.end+margin; t = d.next(t) {
			a.buckets = append(a.buckets, &bucket{span: span{t, d.next(t)}, state: invalid})
		}
		m.aggregates = append(m.aggregates, a)
	}
	return m
}

func (m *model) table() (rows []row) {
	for at, value := range m.rows {
		rows = append(rows, row{at[0], at[1], 1, value})
	}
	return rows
}

func (a *materialization) stored() (rows []row) {
	for _, b := range a.buckets {
		rows = append(rows, b.rows...)
	}
	return rows
}

// input returns the rows that the query of an aggregate reads.
func (m *model) input(a *materialization) []row {
	if a.source == nil {
		return m.table()
	}
	rows, _ := m.read(a.source) // the histories have no failing real-time source
	return rows
}

// compute is the query of an aggregate for one bucket. It reports whether that succeeds.
func (m *model) compute(a *materialization, input []row, b span) (rows []row, ok bool) {
	groups := map[int64]row{}
	for _, r := range within(input, b) {
		if a.joins {
			r.key = m.sites[r.key]
		}
		if a.divides && r.sum == 0 {
			return nil, false
		} else if a.divides {
			r.sum = 1000 / r.sum
		}
		g, found := groups[r.key]
		if !found {
			g = row{time: forever, key: r.key}
		}
		g.time, g.count, g.sum = min(g.time, r.time), g.count+r.count, g.sum+r.sum
		groups[r.key] = g
	}
	for _, g := range groups {
		if !a.unselected {
			g.time = b.start + a.shift
		}
		if !a.having || g.count > 1 {
			rows = append(rows, g)
		}
	}
	return sorted(rows), true
}

// read returns what a query of an aggregate does, and whether it succeeds.
func (m *model) read(a *materialization) (rows []row, ok bool) {
	if !a.realTime {
		return a.stored(), true
	}
	input := m.input(a)
	for _, b := range a.buckets {
		more, ok := b.rows, true
		if b.start >= a.watermark {
			if more, ok = m.compute(a, input, b.span); !ok {
				return nil, false
			}
		}
		rows = append(rows, more...)
	}
	return rows, true
}

// overlapping calls fn for the buckets, of the aggregates over a source, that overlap a span.
func (m *model) overlapping(source *materialization, s span, fn func(*bucket)) {
	for _, a := range m.aggregates {
		for _, b := range a.buckets {
			if a.source == source && b.start < s.end && s.start < b.end {
				fn(b)
			}
		}
	}
}

func (m *model) mark(source *materialization, s span, state validity) {
	m.overlapping(source, s, func(b *bucket) { b.state = max(b.state, state) })
}

// changed logs the times of the rows that a transaction has written.
func (m *model) changed(source *materialization, times []int64) {
	for _, t := range times {
		m.overlapping(source, span{t, t + 1}, func(b *bucket) {
			if b.state = max(b.state, invalidAtStart); t > b.start {
				b.state = invalid
			}
		})
	}
	if times != nil {
		m.mark(source, span{slices.Min(times), slices.Max(times) + 1}, doubtful)
	}
}

// write applies a change to a copy of the rows, and keeps that if it succeeds.
func (m *model) write(change func(rows map[[2]int64]int64) (times []int64, ok bool)) bool {
	rows := maps.Clone(m.rows)
	times, ok := change(rows)
	if ok {
		m.rows = rows
		m.changed(nil, times)
	}
	return ok
}

// refresh reports whether the refresh of a window succeeds.
func (m *model) refresh(a *materialization, window span, force bool) bool {
	if window.start != beginning {
		window.start = a.next(a.floor(window.start - 1))
	}
	if window.end != forever {
		window.end = a.floor(window.end)
	}
	if window.start >= window.end {
		return false
	}
	if window.end == forever && a.source != nil && a.source.realTime && m.refreshesWholeWindow {
		window.end = beginning // it ends with the newest bucket that either aggregate stores
		for _, r := range append(a.stored(), a.source.stored()...) {
			window.end = max(window.end, a.next(a.floor(r.time)))
		}
	}
	input, succeeds := m.input(a), true
	fresh := map[*bucket][]row{}
	for _, b := range a.buckets {
		if !window.has(b.start) || b.state == valid && !force {
			continue
		} else if rows, ok := m.compute(a, input, b.span); ok {
			fresh[b] = rows
		} else {
			succeeds = false
		}
	}
	if !succeeds && m.refreshesAtomically {
		return false
	}
	sourceRows := input
	if a.source != nil {
		sourceRows = a.source.stored()
	}
	var rewritten, changed []int64
	for b, rows := range fresh {
		same := slices.Equal(rows, b.rows)
		seen := func() bool { return slices.Equal(rows, sorted(within(m.stored(a.name), b.span))) }
		optional := !succeeds || !m.refreshesWholeWindow && (len(within(sourceRows, b.span)) == 0 || b.state == invalidAtStart && !force)
		switch {
		case optional && !same && !seen():
			continue
		case b.lost && !force && (rows == nil || b.state == doubtful):
		case b.state == doubtful && !force && !same && !seen():
		default:
			if !same {
				changed = append(changed, b.start)
			}
			if len(rows)+len(b.rows) > 0 {
				rewritten = append(rewritten, b.start)
			}
			b.rows, b.lost = rows, false
		}
		if b.state = valid; optional {
			b.state = doubtful
		}
	}
	m.changed(a, changed)
	if rewritten != nil {
		m.mark(a, span{slices.Min(rewritten), slices.Max(rewritten) + 1}, doubtful)
	}
	if m.watermarkRecedes {
		a.watermark = beginning
	}
	a.raiseWatermark()
	return succeeds
}

func (a *materialization) raiseWatermark() {
	for _, b := range a.buckets {
		if b.rows != nil {
			a.watermark = max(a.watermark, b.end)
		}
	}
}

// removed follows the loss of a chunk.
func (m *model) removed(source *materialization, s span) {
	if m.keepsLostBuckets {
		m.overlapping(source, s, func(b *bucket) { b.lost = true })
	} else {
		m.mark(source, s, invalid)
	}
}

func (m *model) dropChunks(before int64) {
	maps.DeleteFunc(m.rows, func(at [2]int64, _ int64) bool { return floorTo(at[0], m.chunkWidth)+m.chunkWidth <= before })
	for _, c := range m.chunks() {
		if c.end <= before {
			m.removed(nil, c)
		}
	}
}

func (m *model) dropBuckets(a *materialization, before int64) {
	var gone []span
	if m.dropsBucketsByTime {
		for _, b := range a.buckets {
			if b.rows != nil && b.end <= before {
				gone = []span{{append(gone, b.span)[0].start, b.end}}
			}
		}
	} else {
		gone = slices.DeleteFunc(m.chunks(), func(c span) bool { return c.end > before })
	}
	for _, s := range gone {
		for _, b := range a.buckets {
			if s.has(b.start) {
				b.rows, b.lost = nil, false
			}
		}
		m.removed(a, s)
	}
	a.watermark = beginning
	a.raiseWatermark()
}

func floorTo(t, width int64) int64 { return t - (t%width+width)%width }
