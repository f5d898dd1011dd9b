package core

import (
	"container/heap"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"datapunk/cluster/consensus/logfile"
)

const ms = time.Millisecond

// world is a group in virtual time. All that happens in it follows from its seed.
type world struct {
	random *rand.Rand
	now    time.Duration
	events events
	count  uint64
	trace  func(format string, args ...any) // may be nil
	nodes  []*node
	policy Policy
	facts  facts

	cut          map[[2]ID]bool
	loss, double int // of 100 messages
	late         int // of 100 messages, which take seconds
	latency      time.Duration
	syncTime     time.Duration
	readTime     time.Duration
	addresses    int
	sent         int
}

type event struct {
	at    time.Duration
	order uint64
	do    func()
}

type events []event

func (e events) Len() int      { return len(e) }
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e events) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].order < e[j].order
}
func (e *events) Push(any) { panic("not used") }
func (e *events) Pop() any { *e = (*e)[:len(*e)-1]; return nil }

// newWorld has a group of one.
func newWorld(seed uint64) *world {
	w := &world{
		random: rand.New(rand.NewPCG(seed, 0)), now: ms, cut: map[[2]ID]bool{}, facts: newFacts(),
		policy: Policy{Voters: 3, KeepBytes: 1 << 20}, latency: ms, syncTime: 2 * ms, readTime: 20 * ms,
	}
	address := w.newAddress()
	w.addNode(1, address, Found(address)).durable = 1
	w.nodes[0].start()
	return w
}

func (w *world) newAddress() string {
	w.addresses++
	return fmt.Sprint("host", w.addresses)
}

func (w *world) after(d time.Duration, do func()) {
	w.count++
	w.events = append(w.events, event{w.now + d, w.count, do})
	heap.Fix(&w.events, len(w.events)-1)
}

// upTo draws a span.
func (w *world) upTo(d time.Duration) time.Duration {
	return 1 + time.Duration(w.random.Int64N(int64(d)))
}
func (w *world) chance(percent int) bool { return w.random.IntN(100) < percent }

func oneOf[T any](w *world, all ...T) T { return all[w.random.IntN(len(all))] }

// run goes on for a time, or until something holds. It tells whether that does.
func (w *world) run(d time.Duration, until func() bool) bool {
	end := w.now + d
	for len(w.events) > 0 && w.events[0].at <= end {
		e := w.events[0]
		heap.Pop(&w.events)
		w.now = e.at
		if e.do(); until != nil && until() {
			return true
		}
	}
	w.now = end
	return false
}

func (w *world) note(format string, args ...any) {
	if w.trace != nil {
		w.trace("%v "+format, append([]any{w.now.Round(ms / 10)}, args...)...)
	}
}

// breach ends a schedule.
type breach string

func (w *world) fail(format string, args ...any) {
	for _, n := range w.nodes {
		if n.core != nil {
			w.note("%+v %+v base %d", n.core.Status(n.clock()), *n.core.lineup, n.core.Base())
		}
	}
	panic(breach(fmt.Sprintf(format, args...)))
}

func (w *world) must(err error) {
	if err != nil {
		w.fail("%v", err)
	}
}

// leader is the running member that leads in the highest term, or nil.
func (w *world) leader() (best *node) {
	for _, n := range w.nodes {
		if n.core != nil && n.core.tenure != nil && (best == nil || n.core.tenure.Term > best.core.tenure.Term) {
			best = n
		}
	}
	return best
}

func (w *world) at(address string) *node {
	for _, n := range w.nodes {
		if n.address == address || n.former == address {
			return n
		}
	}
	return nil
}

// node is a member's machine: its disk, its clock, and a reader of the log.
type node struct {
	w               *world
	id              ID
	address, former string
	disk            *simDisk
	pace            int64 // of its clock, in thousandths
	durable         uint64
	removed         bool
	distance        time.Duration // added to the latency of its messages

	pausedUntil, stuckUntil, stalledUntil time.Duration // all of it, its disk, its reader
	arrives                               map[ID]time.Duration

	// These are lost in a crash.
	core    *Core
	files   *logfile.Log
	started time.Duration
	due     time.Duration
	writing *logfile.Batch
	reading bool
	applied uint64
	tenure  *Tenure
	wishes  []wish
}

func (w *world) addNode(id ID, address string, first *logfile.Batch) *node {
	n := &node{w: w, id: id, address: address, disk: newSimDisk(w.random), pace: 950 + w.random.Int64N(101), arrives: map[ID]time.Duration{}}
	w.must(logfile.Create(logfile.Options{Disk: n.disk}, first))
	w.nodes = append(w.nodes, n)
	return n
}

func (n *node) clock() time.Duration { return (n.w.now - n.started) * time.Duration(n.pace) / 1000 }

// after does something in this life of the member, when it is not paused.
func (n *node) after(d time.Duration, do func()) {
	w, life := n.w, n.core
	w.after(d, func() {
		if n.core != life || life == nil {
			return
		} else if w.now < n.pausedUntil {
			n.after(n.pausedUntil-w.now+w.upTo(ms), do)
			return
		}
		if do(); n.core != nil {
			n.settle()
		}
	})
}

func (n *node) start() {
	w := n.w
	if n.core != nil || n.removed {
		return
	}
	w.note("%d starts", n.id)
	var saved Saved
	var err error
	n.files, err = logfile.Open(logfile.Options{Disk: n.disk, SegmentBytes: 4 << 10, Seed: w.random.Uint64()}, saved.Replay)
	w.must(err)
	n.started, n.due, n.applied, n.pausedUntil = w.now, never, n.durable, 0
	o := Options{Host: n, Election: time.Second, Seed: w.random.Uint64(), TailBytes: oneOf(w, 0, 1<<10, 1<<20), TrimBytes: 1 << 10}
	n.core, err = New(o, &saved, 0)
	w.must(err)
	if n.core.Base() > n.durable {
		w.fail("the log of %d begins after %d, and its state has %d", n.id, n.core.Base(), n.durable)
	}
	n.core.Applied(n.applied)
	n.tend()
	n.settle()
}

// crash stops the member in the middle of what its disk does.
func (n *node) crash(power bool) {
	w := n.w
	if n.core != nil {
		w.note("%d crashes, power %v", n.id, power)
		n.disk.fuse = 1 + w.random.IntN(7)
		if n.writing == nil || n.files.Write(n.writing) == nil {
			_ = n.files.Tend()
		}
	}
	n.disk.fuse, n.disk.dead = 0, false
	n.core, n.writing, n.reading, n.tenure, n.wishes = nil, nil, false, nil, nil
	if power {
		n.disk.losePower()
	}
}

// settle does what the shell does after a call of the core.
func (n *node) settle() {
	w, c := n.w, n.core
	w.check(n)
	if err := c.Err(); err != nil {
		if !errors.Is(err, ErrRemoved) || !w.facts.removing[n.id] {
			w.fail("%d failed: %v", n.id, err)
		}
		n.removed = true
		n.crash(false)
		return
	}
	if b := c.NextWrite(); b != nil {
		n.writing = b
		n.after(w.upTo(w.syncTime), n.write)
	}
	if due := c.Due(); due < n.due {
		n.due = due
		n.after(max(due-n.clock(), 0)*1000/time.Duration(n.pace)+2, func() {
			if n.due == due {
				n.due = never
				c.SetPolicy(w.policy)
				c.SetFull(n.disk.full)
				c.Tick(n.clock())
			}
		})
	}
	if !n.reading && c.Readable() > n.applied {
		n.reading = true
		n.after(max(n.stalledUntil-w.now, 0)+w.upTo(w.readTime), n.read)
	}
}

func (n *node) write() {
	if n.w.now < n.stuckUntil {
		n.after(100*ms, n.write)
	} else if err := n.files.Write(n.writing); logfile.Passing(err) {
		n.after(100*ms, n.write)
	} else {
		n.w.must(err)
		n.writing = nil
		n.core.Wrote(n.clock())
	}
}

// tend makes the state durable, and looks after the files.
func (n *node) tend() {
	if n.w.now >= n.stalledUntil {
		n.durable = max(n.durable, n.applied)
		n.core.Release(n.applied)
	}
	if err := n.files.Tend(); !logfile.Passing(err) {
		n.w.must(err)
	}
	n.after(n.w.upTo(time.Second), n.tend)
}

func (n *node) read() {
	w, c := n.w, n.core
	if n.reading = false; n.applied < c.Base() {
		if n.applied = n.durable; n.applied < c.Base() {
			w.fail("the log of %d begins after %d, and its state has %d", n.id, c.Base(), n.durable)
		}
	}
	for n.applied < c.Readable() {
		entries := c.Recent(n.applied+1, 1<<10)
		if entries == nil {
			var err error
			entries, err = n.files.Read(n.applied+1, int(c.Readable()-n.applied), 1<<10)
			w.must(err)
		}
		for _, e := range entries {
			n.applied++
			w.sawEntry(n, e)
		}
	}
	c.Applied(n.applied)
}

func (n *node) Log(format string, args ...any) {
	n.w.note("%d: "+format, append([]any{n.id}, args...)...)
}

func (n *node) Send(to Member, m *Message) {
	w, other := n.w, n.w.at(to.Address)
	w.check(n)
	if w.sent++; other == nil || w.cut[[2]ID{n.id, other.id}] || w.chance(w.loss) {
		if m.Bulk() && w.chance(30) {
			n.after(w.upTo(100*ms), func() { n.core.Unreachable(to.ID) })
		}
		return
	}
	if err := m.Fill(n.files); errors.Is(err, logfile.ErrGone) {
		return
	} else {
		w.must(err)
	}
	wire := m.Encode(make([]byte, 0, 64))
	for again := true; again; again = w.chance(w.double) {
		delay := max(w.upTo(w.latency)+n.distance+other.distance, n.arrives[other.id]-w.now)
		if w.chance(w.late) || m.kind == kindTakeOver && w.late > 0 && w.chance(50) {
			delay = w.upTo(oneOf(w, 50*ms, 3*time.Second))
		} else {
			n.arrives[other.id] = w.now + delay
		}
		w.after(delay, func() {
			other.do(func() {
				m, err := Decode(wire)
				w.must(err)
				other.core.Receive(other.clock(), m)
			})
		})
	}
}

// do calls a running member now, or after its pause.
func (n *node) do(fn func()) {
	if n.core != nil && n.w.now < n.pausedUntil {
		n.after(0, fn)
	} else if n.core != nil {
		if fn(); n.core != nil {
			n.settle()
		}
	}
}

func (n *node) SendImage(to Member, m *Message) {
	w, other, index := n.w, n.w.at(to.Address), max(n.applied, n.durable)
	if index < m.index {
		w.fail("an image as of %d of a state that has %d", m.index, index)
	}
	err := errors.New("lost")
	take := w.upTo(oneOf(w, 20*ms, 1500*ms))
	w.after(w.latency, func() {
		if other == nil || other.core == nil || w.cut[[2]ID{n.id, other.id}] || w.cut[[2]ID{other.id, n.id}] {
			return
		}
		if wanted, refused := other.core.WantsImage(m); refused {
			return
		} else if !wanted {
			err = nil
			return
		}
		other.after(take, func() {
			if w.chance(w.loss) || other.disk.full {
				return
			}
			w.facts.images++
			other.durable, err = max(other.durable, index), nil
			other.core.ImageReceived(other.clock(), m)
		})
	})
	n.after(take+2*w.latency, func() { n.core.ImageSent(n.clock(), m, err) })
}
