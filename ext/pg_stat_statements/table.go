package statements

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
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
	ids      *idCache
	mu       struct {
		sync.Mutex
		entries   map[key]*entry
		evictions int64
		reset     time.Time
	}
}

type key struct {
	user, database types.OID
	id             int64
	topLevel       bool
}

type entry struct {
	text                string
	rows                int64
	planning, execution timing
	usage               ext.StorageUsage
	since, minMaxSince  time.Time
}

func newTable(capacity int, now time.Time) *table {
	t := &table{capacity: capacity, ids: newIDCache(capacity)}
	t.mu.entries, t.mu.reset = map[key]*entry{}, now
	return t
}

// redacted returns the text to show for a statement. normalized may be empty.
func (t *table) redacted(s ext.Statement, normalized string) string {
	if normalized == "" {
		normalized, _ = parser.Likeness(s.Text, s.Kind != ext.Utilities)
	}
	if s.Kind == ext.Utilities && t.host != nil { // they keep their constants
		return secret.RedactStatement(t.host, s.DatabaseName, normalized)
	}
	return redact.Statement(normalized)
}

func (t *table) add(s ext.Statement, now func() time.Time) {
	id, text := t.ids.identify(s.Text, s.Kind != ext.Utilities)
	k := key{s.User, s.Database, id, s.Kind != ext.NestedQueries}
	t.mu.Lock()
	if t.mu.entries[k] == nil {
		t.mu.Unlock()
		text = t.redacted(s, text)
		t.mu.Lock()
	}
	defer t.mu.Unlock()
	e := t.mu.entries[k]
	if e == nil {
		if len(t.mu.entries) >= t.capacity {
			t.evict()
		}
		e = &entry{text: text, since: now()}
		e.minMaxSince = e.since
		t.mu.entries[k] = e
	}
	e.rows, e.usage = e.rows+s.Rows, e.usage.Plus(s.Usage)
	e.execution.add(max(s.Duration-s.Planning, 0))
	if s.CountsPlan {
		e.planning.add(s.Planning)
	}
}

// evict removes the 5 % of the entries that have the fewest calls. The caller holds mu.
func (t *table) evict() {
	entries := t.mu.entries
	keys := slices.SortedFunc(maps.Keys(entries), func(a, b key) int { return cmp.Compare(entries[a].execution.Count, entries[b].execution.Count) })
	for _, k := range keys[:max(len(keys)/20, 1)] {
		delete(entries, k)
	}
	t.mu.evictions++
}

// rows returns the rows of the view. visible reports whether the reader may see a user's statements.
func (t *table) rows(texts bool, visible func(user types.OID) bool) (list []ext.Row) {
	const columns = 49 // those on local buffers, write times and JIT are 0
	t.mu.Lock()
	defer t.mu.Unlock()
	for k, e := range t.mu.entries {
		row := slices.Repeat(ext.Row{"0"}, columns)
		copy(row, ext.Row{k.user, k.database, k.topLevel, k.id, e.text})
		u := e.usage
		copy(row[5:], slices.Concat(e.planning.columns(), e.execution.columns(), ext.Row{e.rows, u.Hit, u.Read, u.Dirtied, u.Written}))
		copy(row[26:], ext.Row{u.TempRead, u.TempWritten, milliseconds(u.ReadTime)})
		copy(row[34:], ext.Row{u.WALRecords, "0", strconv.FormatInt(u.WALBytes, 10)})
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
			e.planning.resetMinMax()
			e.execution.resetMinMax()
			e.minMaxSince = now
		}
		return matches && !minMaxOnly
	})
	if user == 0 && database == 0 && id == 0 && !minMaxOnly {
		t.mu.evictions, t.mu.reset = 0, now
	}
}
