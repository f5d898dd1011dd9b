package functions

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"datapunk/types"
)

const (
	maxMessageBytes = 10000
	maxLogEntries   = 1000    // of a function
	maxLogBytes     = 1 << 20 // of a function
	maxLogs         = 64      // functions; the one with the oldest last entry gives way
)

type entry struct {
	time           time.Time
	level, message string
	status         int // of a request, or 0
	duration       time.Duration
}

// history is what a node remembers of a function.
type history struct {
	entries          []entry
	bytes            int
	requests, errors int64
	unbootable       int64 // the time of the deployment whose last start failed, or 0
}

// logs keeps the latest entries of the functions in memory.
type logs struct {
	mu               sync.Mutex
	of               map[target]*history
	requests, errors int64
}

func (h *history) last() time.Time {
	if len(h.entries) == 0 {
		return time.Time{}
	}
	return h.entries[len(h.entries)-1].time
}

func (l *logs) find(t target) *history {
	if h := l.of[t]; h != nil {
		return h
	}
	if l.of == nil {
		l.of = map[target]*history{}
	}
	if len(l.of) >= maxLogs {
		var oldest target
		for other, h := range l.of {
			if oldest.name == "" || h.last().Before(l.of[oldest].last()) {
				oldest = other
			}
		}
		delete(l.of, oldest)
	}
	l.of[t] = new(history)
	return l.of[t]
}

func (l *logs) add(t target, e entry) {
	e.message = strings.Clone(strings.ToValidUTF8(strings.ReplaceAll(e.message[:min(len(e.message), maxMessageBytes)], "\x00", ""), "\uFFFD"))
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.find(t)
	h.entries, h.bytes = append(h.entries, e), h.bytes+len(e.message)
	for len(h.entries) > maxLogEntries || h.bytes > maxLogBytes {
		h.bytes -= len(h.entries[0].message)
		h.entries[0] = entry{}
		h.entries = h.entries[1:]
	}
	if e.status > 0 {
		h.requests, l.requests = h.requests+1, l.requests+1
	}
	if e.status >= 500 {
		h.errors, l.errors = h.errors+1, l.errors+1
	}
}

// request leaves out the query string, which may have credentials.
func (l *logs) request(t target, now time.Time, method, path string, status int, duration time.Duration) {
	l.add(t, entry{now, "request", fmt.Sprint(method, " ", path), status, duration})
}

func (l *logs) noteStart(t target, deployed int64, succeeded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if succeeded {
		deployed = 0
	}
	l.find(t).unbootable = deployed
}

// each must not keep the history.
func (l *logs) each(database types.OID, each func(name string, h *history)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for t, h := range l.of {
		if t.database == database {
			each(t.name, h)
		}
	}
}
