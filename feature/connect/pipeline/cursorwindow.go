package pipeline

import (
	"cmp"
	"slices"
	"time"

	"datapunk/ingest/record"
)

// seenRow identifies a loaded row among those with the same cursor value.
type seenRow struct {
	sum  uint64 // a hash of all its values
	key  uint32 // a hash of those that stay when it is updated
	gone bool   // the source lacked it when its value was last read
	pass int64  // the last one that read it
}

// valueGroup has the loaded rows with one cursor value.
type valueGroup struct {
	value string
	rows  []seenRow
	since time.Time // when it was first read
	chunk int64     // where it is stored, or 0
	pass  int64     // the last one that read it
	// doubts counts, by sum, the rows that its last read has left for the next to confirm.
	doubts map[uint64]int
	// unlisted is set while only a pass has it, and not yet the window.
	unlisted bool
}

// windowBounds say which rows a window covers.
type windowBounds struct {
	// Floor is the cursor value up to which rows are no longer read, or "". With Inclusive, those that equal it still are.
	Floor     string `json:"floor,omitempty"`
	Inclusive bool   `json:"inclusive,omitempty"`
	// Position is the pipeline's. If that differs, something else has moved it, and the window is void.
	Position string `json:"position,omitempty"`
	// Below is the number of rows that the source is known to have under the floor, or -1. Missed ones have appeared there too late.
	Below  int64 `json:"below"`
	Missed int64 `json:"missed,omitempty"`
}

// window remembers the loaded rows above a floor, so that they can be read again together with those that have committed late.
type window struct {
	windowBounds
	groups map[string]*valueGroup
	size   int // the rows of all groups
	limit  int
	upsert bool
	keyed  bool // rows have keys
	passes int64
	// late has, for upsert, the keys of rows that were loaded after higher values, with their own. Newer versions are loaded again.
	late    map[uint32]string
	changed map[*valueGroup]bool // since they were stored
}

// resize replaces the rows of a group, which is dropped if there are none.
func (w *window) resize(g *valueGroup, rows []seenRow) {
	if w.size, g.rows = w.size+len(rows)-len(g.rows), rows; g.unlisted {
		return
	}
	if w.changed[g] = true; len(rows) == 0 {
		delete(w.groups, g.value)
		if g.chunk == 0 {
			delete(w.changed, g)
		}
	} else {
		w.groups[g.value] = g
	}
}

// forget drops the matching rows of a group.
func (w *window) forget(g *valueGroup, matches func(seenRow) bool) {
	if slices.ContainsFunc(g.rows, matches) {
		w.resize(g, slices.DeleteFunc(g.rows, matches))
	}
}

// settle raises the floor to the value of a group, which has further rows that it does not remember.
func (w *window) settle(g *valueGroup, further int64) {
	if w.Floor, w.Inclusive = g.value, false; w.Below >= 0 {
		for _, r := range g.rows {
			if !r.gone {
				further++
			}
		}
		w.Below += further
	}
	w.resize(g, nil)
}

// sourceRow is a row that a pass has read.
type sourceRow struct {
	seenRow
	record record.Record
}

// pass reads rows in the order of their cursor values, and finds those that are not loaded yet.
type pass struct {
	*window
	now time.Time
	// settled is set if no more rows are expected among those that it reads. It then raises the floor to make room.
	settled bool
	// overflow reports that it has stopped, since the window is full.
	overflow bool
	fresh    []record.Record // to be loaded; the caller takes them

	rows int
	read []*valueGroup
	// Of the last group in read:
	unmatched    map[uint64][]int // indexes of its rows, by sum
	candidates   map[uint32]int   // by key: how many more rows may be updates of those that are not gone
	deferred     []sourceRow      // rows that are either new or updates of candidates
	doubts       map[uint64]int   // those of its last read
	unremembered int64
}

func (w *window) begin(now time.Time, settled bool) *pass {
	w.passes++
	return &pass{window: w, now: now, settled: settled}
}

func (p *pass) current() *valueGroup { return p.read[len(p.read)-1] }

func (p *pass) add(value string, r sourceRow) {
	if p.rows++; p.overflow || !p.settled && p.rows > p.limit {
		p.overflow = true
		return
	}
	if len(p.read) == 0 || p.current().value != value {
		if p.closeGroup(); p.overflow {
			return
		}
		p.openGroup(value)
	}
	switch found := p.unmatched[r.sum]; {
	case len(found) > 0:
		seen := &p.current().rows[found[0]]
		p.unmatched[r.sum], seen.pass, seen.gone = found[1:], p.passes, false
		if seen.key != r.key { // the table has got another key
			seen.key, p.changed[p.current()] = r.key, true
		}
		if at, late := p.late[r.key]; late && at != value || len(p.late) == p.limit {
			p.fresh = append(p.fresh, r.record)
		}
	case (!p.upsert || p.keyed) && p.candidates[r.key] > 0:
		p.candidates[r.key]--
		p.deferred = append(p.deferred, r)
	default:
		p.load(r)
	}
}

func (p *pass) openGroup(value string) {
	g := p.groups[value]
	if g == nil {
		g = &valueGroup{value: value, since: p.now}
	}
	g.pass, p.read, p.unmatched, p.candidates = p.passes, append(p.read, g), nil, nil
	if p.doubts, g.doubts = g.doubts, nil; len(g.rows) > 0 {
		p.unmatched, p.candidates = map[uint64][]int{}, map[uint32]int{}
	}
	for i, r := range g.rows {
		if r.pass == p.passes { // equal values such as 1.0 and 1.00 may alternate
			continue
		}
		if p.unmatched[r.sum] = append(p.unmatched[r.sum], i); !r.gone {
			p.candidates[r.key]++
		}
	}
}

// behind reports whether the pass has yet to reach the highest value that was loaded.
func (p *pass) behind() bool {
	g := p.groups[p.Position]
	return g != nil && g.pass != p.passes
}

// makeRoom raises the floor, if the pass may, until the window is half empty or has only the current group.
func (p *pass) makeRoom() {
	for ; p.settled && p.size > p.limit/2 && len(p.read) > 1; p.read = p.read[1:] {
		p.settle(p.read[0], 0)
	}
}

// confirmed reports whether the last read of the current group had a row too, and otherwise notes it for the next.
func (p *pass) confirmed(r sourceRow) bool {
	g := p.current()
	if p.doubts[r.sum] > 0 {
		p.doubts[r.sum]--
		return true
	} else if p.settled {
		return true
	}
	if g.doubts == nil {
		g.doubts = map[uint64]int{}
	}
	g.doubts[r.sum]++
	return false
}

// load accepts a new row of the current group. Another copy of a loaded row has to be confirmed: an API repeats one when its pages shift.
func (p *pass) load(r sourceRow) {
	g := p.current()
	if _, repeated := p.unmatched[r.sum]; repeated && !p.confirmed(r) {
		return
	}
	p.makeRoom()
	switch r.pass = p.passes; {
	case !p.settled && p.size >= p.limit:
		p.overflow = true
		return
	case len(g.rows) >= p.limit:
		p.unremembered++
	case p.settled && p.unmatched == nil: // most such groups leave the window before the end of the pass
		g.rows, g.unlisted, p.size = append(g.rows, r.seenRow), true, p.size+1
	default:
		p.resize(g, append(g.rows, r.seenRow))
	}
	p.accept(r)
}

func (p *pass) accept(r sourceRow) {
	if p.fresh = append(p.fresh, r.record); p.upsert && p.behind() && len(p.late) < p.limit {
		p.late[r.key] = p.current().value
	}
}

// closeGroup decides about the deferred rows. One that takes the place of a missing row with its key is that row, updated. With
// upsert it is loaded once it is confirmed, which a row with a volatile column never is.
func (p *pass) closeGroup() {
	if len(p.read) == 0 || p.overflow {
		return
	}
	g := p.current()
	if len(p.deferred) > 0 {
		missing := map[uint32][]int{}
		for i, r := range g.rows {
			if r.pass != p.passes && !r.gone {
				missing[r.key] = append(missing[r.key], i)
			}
		}
		for _, r := range p.deferred {
			found := missing[r.key]
			if len(found) == 0 {
				if p.load(r); p.overflow {
					return
				}
				continue
			}
			if missing[r.key] = found[1:]; !p.upsert || p.confirmed(r) {
				if g.rows[found[0]], p.changed[g] = r.seenRow, true; p.upsert {
					p.accept(r)
				}
			}
			g.rows[found[0]].pass = p.passes
		}
	}
	p.deferred = nil
	p.markGone(g)
	if p.makeRoom(); p.unremembered > 0 || p.settled && len(g.rows) > p.limit {
		p.settle(g, p.unremembered) // the lower ones are settled already
		p.read, p.unremembered = nil, 0
	}
}

// markGone notes the rows of a group that the pass has not read. Without upsert they stay, since an API may omit a row for a moment.
func (p *pass) markGone(g *valueGroup) {
	if p.upsert {
		p.forget(g, func(r seenRow) bool { return r.pass != p.passes })
	}
	for i := range g.rows {
		g.rows[i].gone = g.rows[i].pass != p.passes
	}
}

// end finishes a pass. If it has read the whole window, it settles the values under one that was first read by the horizon.
func (p *pass) end(whole bool, horizon time.Time) {
	if p.closeGroup(); p.overflow {
		for _, g := range p.groups {
			p.forget(g, func(r seenRow) bool { return r.gone })
		}
		for key := range p.late { // the next pass loads all their versions
			p.late[key] = ""
		}
		return
	}
	for _, g := range p.read {
		if rows := g.rows; g.unlisted {
			g.rows, g.unlisted, p.size = nil, false, p.size-len(rows)
			g = cmp.Or(p.groups[g.value], g)
			p.resize(g, append(g.rows, rows...))
		}
	}
	if clear(p.late); !whole {
		return
	}
	var latest time.Time // of the settled groups
	old := func(g *valueGroup) bool { return !g.since.After(horizon) }
	for ; len(p.read) > 1 && old(p.read[0]) && old(p.read[1]) && p.read[0].doubts == nil; p.read = p.read[1:] {
		latest = p.read[0].since
		p.settle(p.read[0], 0)
	}
	for _, g := range p.groups {
		if g.pass != p.passes && (p.settled || !g.since.After(latest)) {
			p.resize(g, nil)
		} else if g.pass != p.passes {
			p.markGone(g)
		}
	}
}
