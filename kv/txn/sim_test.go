package txn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/kv/kvtest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// TestMembers plays three stores on one log: they lead, follow, crash and take back, and have to equal a model of the
// committed records all along. SCHEDULES says how many schedules are played, from SEED on. A seed fixes the schedule,
// but for the work that Pebble does in the background, which decides what a crash leaves.
func TestMembers(t *testing.T) {
	testsize.Slow(t)
	first, _ := strconv.Atoi(os.Getenv("SEED"))
	count, err := strconv.Atoi(os.Getenv("SCHEDULES"))
	if err != nil {
		count = howOften(5, 30, 500)
	}
	met := map[string]int{}
	for seed := first; seed < first+count && met["failures"] < 5; seed++ {
		w := &simWorld{t: t, r: rand.New(rand.NewPCG(uint64(seed), 23)), met: met}
		w.play(seed, w.tenures)
	}
	t.Logf("%d schedules: %v", count, met)
	if count >= 30 && met["take-backs"] == 0 {
		t.Error("nothing was taken back")
	}
}

// TestLastMember: a store is ahead of its log if it has led and the others had faster disks, or if it is a fresh image.
// When it has to go on alone it keeps all commits. It could not take them back: a majority had them, so what they
// replaced is gone.
func TestLastMember(t *testing.T) {
	testsize.Slow(t)
	for seed := range howOften(4, 12, 100) {
		w := &simWorld{t: t, r: rand.New(rand.NewPCG(uint64(seed), 24)), met: map[string]int{}}
		w.play(seed, w.loseMajority)
	}
}

func (w *simWorld) loseMajority() {
	if w.calm = true; w.tenure.over {
		w.depose()
		w.elect()
	}
	t, m := w.tenure, w.tenure.leader
	work := func() {
		for range 30 {
			sure(w.work())
		}
	}
	work()
	m.catchUp()
	m.settle()
	stored := len(w.log)
	work()
	for _, x := range w.open {
		x.close()
	}
	sure(errors.Join(m.db.pipeline.SyncLog(), m.db.pipeline.Collect(), m.tidy()))
	if w.open = nil; w.r.IntN(2) == 0 {
		m = w.members[(m.id+1)%3]
		m.fill(t.leader)
	}
	t.end()
	t.leader.db.Replica().Depose()
	for _, x := range w.members {
		x.close()
	}
	w.log, w.model, w.holdsInDoubt = w.log[:stored], t.ahead, true
	w.append(t.term + 1)
	w.log[stored].Change = true
	first := w.append(t.term + 2)
	m.catchUp()
	m.check()
	w.lead(m, first)
	for _, x := range w.members {
		if x != m {
			x.fill(m)
		}
	}
	work()
	w.depose()
	w.elect()
}

// simWorld is one schedule.
type simWorld struct {
	t       *testing.T
	r       *rand.Rand
	members [3]*simMember
	log     []kv.LogEntry // all are committed
	model   *simModel     // of the log
	tenure  *simTenure
	open    []*simTxn
	wide    bool // there are long values
	calm    bool // nothing fails

	holdsInDoubt bool // a store may have changes of the holds that the log lacks
	xids         map[kv.XID]bool
	storages     map[kv.StorageID]bool
	values       int
	trace        []string
	met          map[string]int
}

func (w *simWorld) say(format string, args ...any) {
	w.trace = append(w.trace, fmt.Sprintf(format, args...))
}

func (w *simWorld) append(term uint64) kv.LogEntry {
	w.log = append(w.log, kv.LogEntry{Index: uint64(len(w.log) + 1), Term: term})
	return w.log[len(w.log)-1]
}

// play founds a cluster, lets something happen to it, and looks at what is left.
func (w *simWorld) play(seed int, happen func()) {
	defer func() {
		if p := recover(); p != nil {
			w.met["failures"]++
			w.t.Errorf("SEED=%d: %v\nafter\n%s\n%s", seed, p, strings.Join(w.trace[max(len(w.trace)-60, 0):], "\n"), debug.Stack())
		}
	}()
	w.wide, w.xids, w.storages = w.r.IntN(8) == 0, map[kv.XID]bool{}, map[kv.StorageID]bool{}
	w.model = &simModel{rows: map[string]string{}, cells: map[string]string{}, storages: map[kv.StorageID]bool{simRows: true}, prepared: map[kv.XID]*simDeeds{}}
	for i := range w.members {
		w.members[i] = &simMember{w: w, id: i, fs: &linkFS{MemFS: vfs.NewCrashableMem()}}
		w.members[i].clock.ms.Store(1e12 + w.r.Int64N(1e6))
	}
	w.found()
	happen()
	w.finish()
}

// tenures plays some terms.
func (w *simWorld) tenures() {
	for range 2 + w.r.IntN(3) {
		for steps := 5 + w.r.IntN(40); steps > 0 && !w.tenure.over; steps-- {
			if err := w.step(); err != nil && !w.tenure.over {
				panic(err)
			}
		}
		w.depose()
		w.elect()
	}
}

// found makes a store that was by itself the leader, and fills the others from it.
func (w *simWorld) found() {
	m := w.members[0]
	m.db = must(Join(context.Background(), m.options(), nil))
	w.calm = true
	w.model.end, _ = m.db.Stream().Ends()
	w.lead(m, w.append(1))
	w.members[1].fill(m)
	w.members[2].fill(m)
	w.calm = false
	if w.r.IntN(3) > 0 {
		_ = w.hold()
	}
}

func (w *simWorld) lead(m *simMember, first kv.LogEntry) {
	w.say("%v leads in term %d from entry %d on", m, first.Term, first.Index)
	w.met["tenures"]++
	w.tenure = &simTenure{w: w, leader: m, term: first.Term, ahead: w.model.clone()}
	if err := m.db.Replica().Lead(context.Background(), w.tenure, first); err != nil && !w.tenure.over {
		panic(err)
	}
}

func (w *simWorld) step() error {
	r, t := w.r, w.tenure
	m := w.members[r.IntN(3)]
	m.clock.ms.Add([]int64{0, 1, 50, 20_000, -30_000}[r.IntN(5)])
	switch n := r.IntN(100); {
	case n < 45:
		return w.work()
	case n < 51:
		return w.decide()
	case n < 58:
		return w.hold()
	case n < 62:
		t.cut = !t.cut
	case n < 64:
		t.leader.compare(t.ahead)
	case m.db == nil:
		m.open()
	case n < 80:
		m.follow()
	case n < 85:
		m.settle()
	case n < 92:
		return m.tidy()
	case n < 95:
		return m.local()
	case m == t.leader:
	case n < 97:
		m.strike()
		m.close()
	case n < 98:
		m.close()
	default:
		if from := w.members[r.IntN(3)]; from != m && from.db != nil {
			m.fill(from)
		}
	}
	return nil
}

// depose ends the tenure, and closes the leader's store.
func (w *simWorld) depose() {
	t := w.tenure
	m := t.leader
	switch n := w.r.IntN(6); {
	case t.over:
	case n == 0:
		m.strike()
	case n == 1: // it is cut off, and goes on for a while
		t.cut = true
		err := w.hold()
		for i := 0; i < 6 && err == nil; i++ {
			err = w.work()
		}
		for _, x := range w.open {
			x.close()
		}
		if w.open = nil; errors.Join(err, m.db.pipeline.Collect(), m.tidy()) != nil && !t.over {
			panic("a leader fails that is only cut off")
		}
	case n == 2: // as a leader that is stopped
		if m.db.Replica().Rest() == nil {
			for !t.over && m.follow() {
			}
			m.settle()
		}
	case n == 3:
		w.members[(m.id+1)%3].fill(m)
	}
	t.end()
	m.db.Replica().Depose()
	for _, x := range w.open {
		x.close()
	}
	w.open = nil
	m.close()
}

// elect begins a term. Its leader has to be like the model, and so have those who follow it at once.
func (w *simWorld) elect() {
	next := w.members[w.r.IntN(3)]
	if w.r.IntN(4) == 0 { // of a leader that did not get far
		w.append(w.log[len(w.log)-1].Term + 1)
	}
	first := w.append(w.log[len(w.log)-1].Term + 1)
	for _, m := range w.members {
		if m == next || w.r.IntN(3) > 0 {
			m.catchUp()
			m.check()
		}
	}
	w.lead(next, first)
}

// finish commits all, and looks at every store once more.
func (w *simWorld) finish() {
	for w.tenure.over {
		w.depose()
		w.elect()
	}
	w.calm = true
	for len(w.tenure.ahead.prepared) > 0 {
		sure(w.decide())
	}
	sure(w.tenure.leader.db.Replica().Rest())
	for _, m := range w.members {
		m.catchUp()
		m.check()
	}
	for _, m := range w.members {
		m.close()
	}
}

// simMember is a store and its disk.
type simMember struct {
	w        *simWorld
	id       int
	clock    simClock
	fs       *linkFS
	dir      int
	db       *DB    // nil while it is closed
	released uint64 // of the log
	flaky    bool   // reading and watching may fail

	countdown atomic.Int64 // changes of the disk until a crash
	crash     struct {
		sync.Mutex
		left     *linkFS // what it has left; the store goes on for a while, and nobody hears of it
		released uint64
		how      vfs.CrashCloneCfg
	}
}

func (m *simMember) String() string { return fmt.Sprint("member ", m.id) }

// simClock stands still between the steps, and lets nothing run in the background. Any other wait is over at once.
type simClock struct{ ms atomic.Int64 }

func (c *simClock) Now() time.Time { return time.UnixMilli(c.ms.Load()) }

func (c *simClock) After(d time.Duration) (<-chan time.Time, func()) {
	if d == backgroundEvery {
		return nil, func() {}
	}
	return time.After(0), func() {}
}

func (m *simMember) options() Options {
	r := m.w.r
	m.crash.how = vfs.CrashCloneCfg{UnsyncedDataPercent: []int{0, 50, 100}[r.IntN(3)], RNG: rand.New(rand.NewPCG(r.Uint64(), 0))}
	fs := errorfs.Wrap(m.fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsWrite && m.countdown.Add(-1) == 0 {
			m.freeze()
		}
		return nil
	}))
	return Options{Dir: fmt.Sprint("db", m.dir), FS: fs, Clock: &m.clock, MemtableBytes: 256 << 10, RowCacheBytes: 256 << 10, MaxPrepared: 8,
		MaxBuffer: []int{700, 3000, 1 << 20}[r.IntN(3)], Logger: testLog{m.w.t}}
}

// freeze keeps what a crash leaves of the disk now.
func (m *simMember) freeze() {
	m.crash.Lock()
	defer m.crash.Unlock()
	if m.crash.left == nil {
		m.crash.left, m.crash.released = m.fs.crash(m.crash.how), m.released
	}
}

func (m *simMember) strike() {
	m.w.say("%v crashes", m)
	m.freeze()
}

// shaky runs a call, which a crash or errors may meet in the middle.
func (m *simMember) shaky(changes int, call func()) {
	if r := m.w.r; !m.w.calm && (m.w.tenure.leader != m || m.w.tenure.over) {
		if m.flaky = r.IntN(5) == 0; r.IntN(7) == 0 {
			m.countdown.Store(1 + r.Int64N(int64(changes)))
		}
		defer func() {
			m.countdown.Store(0)
			if m.flaky = false; m.crashed() {
				m.w.say("%v has crashed in the middle", m)
				m.w.met["crashes in the middle"]++
				m.close()
			}
		}()
	}
	call()
}

func (m *simMember) crashed() bool {
	m.crash.Lock()
	defer m.crash.Unlock()
	return m.crash.left != nil
}

func (m *simMember) fails() bool { return m.flaky && m.w.r.IntN(6) == 0 }

func (m *simMember) close() {
	if m.db != nil {
		m.w.say("%v is closed", m)
		sure(m.db.Close())
	}
	if m.db = nil; m.crashed() {
		m.fs, m.released, m.crash.left = m.crash.left, m.crash.released, nil
	}
}

// open opens the store, unless the log cannot tell yet what has become of its last commits.
func (m *simMember) open() {
	o := m.options()
	o.Waiting = func(image func(string) error) {
		if to := m.w.members[(m.id+1)%3]; image != nil && to.db == nil && m.w.r.IntN(4) == 0 {
			to.fillBy(m, image)
		}
	}
	m.shaky(60, func() {
		db, err := Join(context.Background(), o, simReader{m})
		if m.w.say("%v is opened: %v", m, err); errors.Is(err, errDry) || errors.Is(err, errPlanted) {
			return
		}
		if m.db = must(db, err); db.TakenBack() > 0 {
			m.w.say("it has taken back %d bytes", db.TakenBack())
			m.w.met["take-backs"]++
		}
		m.decidesNothing()
	})
}

// decidesNothing wants a follower to leave prepared transactions to the leader.
func (m *simMember) decidesNothing() {
	ctx, s := context.Background(), m.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{})
	defer tx.Rollback()
	_, committed := m.db.CommitPrepared(ctx, 1, nil)
	for i, err := range []error{tx.Prepare(ctx, "own", nil), committed, m.db.RollbackPrepared(ctx, 1)} {
		if !errors.Is(err, kv.ErrReadOnly) {
			sure(fmt.Errorf("%v follows, and answers step %d of a two-phase commit with %v", m, i, err))
		}
	}
}

// fill gives the member an image of another.
func (m *simMember) fill(from *simMember) { m.fillBy(from, from.db.Replica().Image) }

func (m *simMember) fillBy(from *simMember, image func(dir string) error) {
	m.close()
	m.w.say("%v gets an image of %v", m, from)
	m.w.met["images"]++
	m.dir++
	to := fmt.Sprint("db", m.dir)
	sure(from.fs.RemoveAll("image"))
	sure(image("image"))
	m.fs, m.released = &linkFS{MemFS: vfs.NewCrashableMem()}, from.released
	must(vfs.Clone(from.fs, m.fs, "image", to, vfs.CloneSync))
	root := must(m.fs.OpenDir(""))
	sure(errors.Join(root.Sync(), root.Close()))
}

// The member is its own kv.Watcher.
func (m *simMember) Applied(kv.Timestamp) {}
func (m *simMember) Shown(kv.Timestamp)   {}
func (m *simMember) Abandoned()           { m.w.met["abandoned"]++ }
func (m *simMember) Step(*kv.Step) error {
	if m.fails() {
		return errPlanted
	}
	return nil
}

// follow gives the store some entries, and reports whether there were any.
func (m *simMember) follow() (some bool) {
	m.shaky(12, func() {
		r := m.db.Replica()
		entries, err := simReader{m}.Read(context.Background(), r.Next())
		if some = err != errDry; err == nil {
			err = r.Follow(context.Background(), entries, m)
			m.w.say("%v follows %d to %d: %v", m, entries[0].Index, entries[len(entries)-1].Index, err)
		}
		if err != nil && err != errDry && !errors.Is(err, errPlanted) {
			panic(err)
		}
	})
	return some
}

func (m *simMember) catchUp() {
	for m.db == nil || m.db.Replica().Next() <= uint64(len(m.w.log)) {
		if m.db == nil {
			m.open()
		} else {
			m.follow()
		}
	}
}

func (m *simMember) settle() {
	index, err := m.db.Replica().Settle()
	if m.w.say("%v settles at %d: %v", m, index, err); err == nil {
		m.crash.Lock()
		m.released = max(m.released, index)
		m.crash.Unlock()
		if last := m.db.Replica().Next() - 1; index < last && m.w.log[index].Term < m.w.log[last-1].Term {
			panic(fmt.Sprintf("%v still needs entry %d, whose leader is gone", m, index+1))
		}
	} else if !m.w.tenure.over {
		panic(err)
	}
}

// tidy does some of a store's upkeep.
func (m *simMember) tidy() (err error) {
	ctx, n := context.Background(), m.w.r.IntN(6)
	m.w.say("%v does upkeep %d", m, n)
	switch n {
	case 0:
		return m.db.pipeline.FlushAsync()
	case 1:
		return m.db.Checkpoint()
	case 2:
		_, err = m.db.Vacuum(ctx, kvtest.Whole(simRows))
	case 3:
		err = m.db.pipeline.Reclaim(ctx)
	case 4:
		for i := 0; i < 150 && err == nil; i++ { // until the stream is trimmed
			err = m.db.pipeline.Collect()
		}
	}
	return errors.Join(err, m.db.pipeline.Collect())
}

// check compares a store that has the whole log with the model.
func (m *simMember) check() {
	w := m.w
	w.say("%v is checked", m)
	w.met["checks"]++
	own := m.compare(w.model)
	if sure(m.db.Stream().Flush()); !w.holdsInDoubt {
		m.equal("holds", fmt.Sprint(m.db.Stream().Holds()), fmt.Sprint(w.model.holds))
	}
	m.compareStream(w.model)
	sure(m.db.pipeline.Collect())
	m.strays(w.model, own)
	if m.settle(); m.released != uint64(len(w.log)) && (w.tenure.over || w.calm) {
		panic(fmt.Sprintf("%v still needs the log from %d on; it has pieces of %v", m, m.released+1, slices.Collect(maps.Keys(m.db.replica.pieces))))
	}
}
