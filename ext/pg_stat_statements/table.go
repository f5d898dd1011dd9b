package statements

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/ext/secret"
	"datapunk/sql/parser"
	"datapunk/sql/redact"
	"datapunk/types"
)

// table holds a node's statistics, with an entry for each normalized statement.
type table struct {
	capacity int
	host     ext.Host // nil in tests
	mu       struct {
		sync.Mutex
		normalized map[string]normalized // a cache, by text
		entries    map[key]*entry
		evictions  int64
		reset      time.Time
	}
}

// normalized is a statement without its constants.
type normalized struct {
	id   int64
	text string
}

type key struct {
	user, database types.OID
	id             int64
	topLevel       bool
}

// entry has times in milliseconds. squares is the sum of squared deviations of Welford's algorithm.
type entry struct {
	text                           string
	calls, rows                    int64
	total, min, max, mean, squares float64
	since, minMaxSince             time.Time
}

// maxCached is the longest text whose normalized form is cached.
const maxCached = 4 << 10

func newTable(capacity int, now time.Time) *table {
	t := &table{capacity: capacity}
	t.mu.normalized, t.mu.entries, t.mu.reset = map[string]normalized{}, map[key]*entry{}, now
	return t
}

func (t *table) add(s ext.Statement, now func() time.Time) {
	t.mu.Lock()
	n, cached := t.mu.normalized[s.Text]
	t.mu.Unlock()
	if !cached {
		n.text, n.id = parser.Likeness(s.Text, s.Kind != ext.Utilities)
		if s.Kind == ext.Utilities && t.host != nil { // they keep their constants
			n.text = secret.RedactStatement(t.host, s.DatabaseName, n.text)
		} else {
			n.text = redact.Statement(n.text)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !cached && len(s.Text) <= maxCached {
		if len(t.mu.normalized) >= t.capacity {
			clear(t.mu.normalized)
		}
		t.mu.normalized[s.Text] = n
	}
	k := key{s.User, s.Database, n.id, s.Kind != ext.NestedQueries}
	e := t.mu.entries[k]
	if e == nil {
		if len(t.mu.entries) >= t.capacity {
			t.evict()
		}
		e = &entry{text: n.text, min: math.Inf(1), since: now()}
		e.minMaxSince = e.since
		t.mu.entries[k] = e
	}
	ms := float64(s.Duration) / float64(time.Millisecond)
	e.calls, e.rows, e.total, e.min, e.max = e.calls+1, e.rows+s.Rows, e.total+ms, min(e.min, ms), max(e.max, ms)
	deviation := ms - e.mean
	e.mean += deviation / float64(e.calls)
	e.squares += deviation * (ms - e.mean)
}

// evict removes the 5 % of the entries that have the fewest calls. The caller holds mu.
func (t *table) evict() {
	entries := t.mu.entries
	keys := slices.SortedFunc(maps.Keys(entries), func(a, b key) int { return cmp.Compare(entries[a].calls, entries[b].calls) })
	for _, k := range keys[:max(len(keys)/20, 1)] {
		delete(entries, k)
	}
	t.mu.evictions++
}

// rows returns the rows of the view. visible reports whether the reader may see a user's statements.
func (t *table) rows(texts bool, visible func(user types.OID) bool) (list []ext.Row) {
	const columns = 49 // those on plans, buffers, WAL and JIT are 0
	t.mu.Lock()
	defer t.mu.Unlock()
	for k, e := range t.mu.entries {
		row := slices.Repeat(ext.Row{"0"}, columns)
		copy(row, ext.Row{k.user, k.database, k.topLevel, k.id, e.text})
		copy(row[11:], ext.Row{e.calls, e.total, min(e.min, e.max), e.max, e.mean, math.Sqrt(e.squares / float64(e.calls)), e.rows})
		copy(row[columns-2:], ext.Row{e.since, e.minMaxSince})
		if !visible(k.user) {
			row[3], row[4] = nil, "<insufficient privilege>"
		}
		if !texts {
			row[4] = nil
		}
		list = append(list, row)
	}
	return list
}

func (t *table) info() ext.Row {
	t.mu.Lock()
	defer t.mu.Unlock()
	return ext.Row{t.mu.evictions, t.mu.reset}
}

// reset removes the entries that match, or clears only their minimum and maximum; 0 matches all.
func (t *table) reset(user, database types.OID, id int64, minMaxOnly bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.mu.entries, func(k key, e *entry) bool {
		matches := (user == 0 || user == k.user) && (database == 0 || database == k.database) && (id == 0 || id == k.id)
		if matches && minMaxOnly {
			e.min, e.max, e.minMaxSince = math.Inf(1), 0, now
		}
		return matches && !minMaxOnly
	})
	if user == 0 && database == 0 && id == 0 && !minMaxOnly {
		t.mu.evictions, t.mu.reset = 0, now
	}
}
