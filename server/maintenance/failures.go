package maintenance

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/retry"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Task is a kind of automatic maintenance, named as in the server log.
type Task string

// The tasks.
const (
	AnalyzeTask  Task = "automatic analyze of table"
	SegmentsTask Task = "building column segments of table"
	MergeTask    Task = "merging index"
)

// Failure is a task whose last run on a relation has failed.
type Failure struct {
	Task Task
	Name string // database.schema.relation
	Code pgerr.Code
}

type taskKey struct {
	task               Task
	database, relation types.OID
}

type failure struct {
	code  pgerr.Code
	count int // of consecutive failures
	retry datetime.Timestamp
}

// failures holds the failed tasks, until they succeed or their relation no longer needs them.
type failures struct {
	mu sync.Mutex
	of map[taskKey]failure
}

func (f *failures) add(key taskKey, err error, now, firstDelay datetime.Timestamp) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.of == nil {
		f.of = map[taskKey]failure{}
	}
	delays, n := retry.Policy{First: time.Duration(firstDelay) * time.Microsecond, Max: failureBackoff * time.Microsecond}, f.of[key].count
	f.of[key] = failure{pgerr.Of(err).Code, n + 1, now + datetime.Timestamp(delays.Limit(n).Microseconds())}
}

func (f *failures) remove(key taskKey) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.of, key)
}

// mayRetry reports whether a task has not failed lately.
func (f *failures) mayRetry(key taskKey, now datetime.Timestamp) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return now >= f.of[key].retry
}

// Failures lists the tasks that are failing, by name. It forgets those that are no longer due.
func (e *Node) Failures() (list []Failure) {
	e.failures.mu.Lock()
	all := maps.Clone(e.failures.of)
	e.failures.mu.Unlock()
	for key, f := range all {
		snapshot, err := e.Catalog.Latest(key.database)
		if err != nil || !e.stillDue(key.task, snapshot, snapshot.Relation(key.relation)) {
			e.failures.remove(key)
			continue
		}
		list = append(list, Failure{key.task, qualifiedName(snapshot, snapshot.Relation(key.relation)), f.code})
	}
	slices.SortFunc(list, func(a, b Failure) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Task, b.Task)) })
	return list
}

// stillDue reports whether a task would be tried again on a relation, which may be nil.
func (e *Node) stillDue(task Task, snapshot catalog.Snapshot, r *desc.Relation) bool {
	switch {
	case r == nil:
		return false
	case task == SegmentsTask:
		return e.wantsSegments(snapshot, r)
	case task == AnalyzeTask:
		return !e.Follows() && e.policy().forTable(r).due(&e.Tables.Rows, r.Storage, e.Now())
	}
	return !e.Follows() && mergeable(r)
}

// qualifiedName returns database.schema.relation, or without the database if that is being dropped.
func qualifiedName(snapshot catalog.Snapshot, r *desc.Relation) string {
	name := shownName(snapshot, r)
	if d, ok := snapshot.Get(desc.ClassDatabase, snapshot.Database()).(*desc.Database); ok {
		return d.Name + "." + name
	}
	return name
}
