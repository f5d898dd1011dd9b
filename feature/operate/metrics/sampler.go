package metrics

import (
	"context"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/internal/statfile"
)

// savePeriod is how much history a crash loses at most.
const savePeriod = 5 * time.Minute

// reading is the state of the node's counters at one time.
type reading struct {
	ext.Activity
	at        time.Time
	disk, lag int64
}

// series lists those of datapunk.metric_history, apart from latencies. They are stored by position: only append.
var series = []struct {
	name  string
	kind  ext.MetricKind // a counter is shown as its rate
	value func(*reading) float64
}{
	{"commits_per_second", counter, func(r *reading) float64 { return float64(r.Commits) }},
	{"rollbacks_per_second", counter, func(r *reading) float64 { return float64(r.Rollbacks) }},
	{"sessions", gauge, func(r *reading) float64 { return float64(r.Sessions) }},
	{"active_sessions", gauge, func(r *reading) float64 { return float64(r.Active) }},
	{"waiting_sessions", gauge, func(r *reading) float64 { return float64(r.Waiting) }},
	{"rows_read_per_second", counter, func(r *reading) float64 { return float64(r.RowsRead) }},
	{"rows_written_per_second", counter, func(r *reading) float64 { return float64(r.RowsWritten) }},
	{"cpu_cores", counter, func(r *reading) float64 { return r.CPU.Seconds() }},
	{"memory_bytes", gauge, func(r *reading) float64 { return float64(r.ResidentBytes) }},
	{"disk_used_bytes", gauge, func(r *reading) float64 { return float64(r.disk) }},
	{"replication_lag_entries", gauge, func(r *reading) float64 { return float64(r.lag) }},
}

// sampler records the history.
type sampler struct {
	host ext.Host
	path string

	mu      sync.Mutex
	history history
	last    *reading
	open    sample // the statements since then
}

func newSampler(h ext.Host) *sampler {
	s := &sampler{host: h, path: statfile.Path(h.Setting("data_directory"), "history.stat")}
	s.last = s.read()
	if saved, err := statfile.Load[history](s.path); err != nil {
		h.Logf("%v", err)
	} else if saved != nil {
		s.history = *saved
	}
	return s
}

func sampleLoop(ctx context.Context, h ext.Host) {
	s, saved := stateOf(h), h.Now()
	for wait := time.Second; h.Sleep(ctx, wait); wait = samplePeriod {
		if h.Now().Sub(saved) < savePeriod {
			s.sample()
			continue
		}
		if err := s.sampleAndSave(); err != nil {
			h.Logf("could not save the history of metrics: %v", err)
		}
		saved = h.Now()
	}
}

// now returns the wall time, which unlike the monotonic one compares with stored times.
func (s *sampler) now() time.Time { return s.host.Now().Round(0) }

func (s *sampler) read() *reading {
	m := s.host.Monitor()
	return &reading{m.Activity(), s.now(), m.Storage().UsedBytes, m.Raft().Lag}
}

// takeStatements brings the open sample up to date. The caller holds mu.
func (s *sampler) takeStatements(now time.Time) {
	s.open.Start, s.open.End = s.last.at, now
	s.open.addStatements(s.history.identify(s.host.Monitor().TakeStatements()))
}

func (s *sampler) sample() {
	now := s.read()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeSample(now)
}

// closeSample adds the time since the last reading to the history. The caller holds mu.
func (s *sampler) closeSample(now *reading) {
	s.takeStatements(now.at)
	x, last := s.open, s.last
	s.open, s.last = sample{}, now
	if x.Seconds = x.End.Sub(x.Start).Seconds(); x.Seconds <= 0 { // the clock was set back
		return
	}
	for _, d := range series {
		if d.kind == counter {
			x.Integrals = append(x.Integrals, d.value(now)-d.value(last))
		} else {
			x.Integrals = append(x.Integrals, d.value(now)*x.Seconds)
		}
	}
	x.Latency = now.Latency
	x.Latency.Add(&last.Latency, -1)
	s.history.add(&x)
}

func (s *sampler) sampleAndSave() error {
	now := s.read()
	s.mu.Lock()
	s.closeSample(now)
	s.history.evictStatements(maxStatements)
	copied := s.history.clone() // readers must not wait for the disk
	s.mu.Unlock()
	return statfile.Save(s.path, copied)
}

// Close saves the history when the node stops.
func (s *sampler) Close() error { return s.sampleAndSave() }
