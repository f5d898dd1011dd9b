package age

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
)

// Under READ COMMITTED, another transaction may change an entity between MATCH and the clause that updates it. The query then
// rolls back to its start, locks the targets that it has found, and runs again. Locked targets cannot change, so a query on a
// contended entity needs one retry.

const (
	maxAttempts = 1000
	// maxConflicts bounds the retries for one entity that the role may delete but not lock.
	maxConflicts = 5
)

var errRetry = errors.New("a target of the Cypher query has changed")

// target is an entity that some attempt has tried to update or delete.
type target struct {
	label     string
	locked    bool // since before the current attempt
	missing   bool // deleted, or withheld by a policy
	conflicts int
}

// conflicts detects the targets that have changed since an attempt read them. The zero value detects nothing.
type conflicts struct {
	targets map[int64]target // shared by all attempts
	checked map[int64]bool   // or created by this attempt
	stale   bool
}

func updatesEntities(c *cypher.Clause) bool {
	return c.Kind == "DELETE" || c.Set != nil || c.OnMatch != nil
}

// withRetries calls run with a new execution until one has no conflict. Stricter isolation levels fail in SQL instead.
func withRetries(q *cypher.Query, start func() *execution, run func(*execution)) {
	x, targets := start(), map[int64]target{}
	if !slices.ContainsFunc(q.Parts[0], updatesEntities) || !strings.HasPrefix(x.Setting("transaction_isolation"), "read ") {
		run(x)
		return
	}
	for range maxAttempts {
		x.conflicts = conflicts{targets: targets, checked: map[int64]bool{}}
		var cause error // Try does not preserve the identity of an error
		err := x.Try(func() error {
			cause = raise.Try(func() { run(x) })
			return cause
		})
		if !errors.Is(cause, errRetry) {
			raise.If(err)
			return
		}
		countersOf(x).retries.Add(1)
		x = start()
		x.lockTargets(targets)
	}
	cannotSerialize()
}

func cannotSerialize() {
	raise.Errorf(pgerr.TRSerializationFailure, "could not serialize access due to concurrent update")
}

// check compares an entity as the query read it with the stored properties of its locked row, which are "" if there is none.
func (x *execution) check(e agtype.Entity, current string) {
	if x.targets == nil || x.checked[e.ID] {
		return
	}
	x.grow(4 * agtype.ElementSize)
	t, missing := x.targets[e.ID], current == ""
	if !t.locked && !(missing && t.missing) && current != agtype.Encode(e.Properties) {
		x.stale = true
		if t.conflicts++; t.conflicts > maxConflicts {
			cannotSerialize()
		}
	}
	t.label, t.missing = e.Label, missing
	x.targets[e.ID], x.checked[e.ID] = t, true
}

// retryIfStale ends the attempt if a check has failed. A clause checks all its targets first, so that one retry covers them.
func (c *conflicts) retryIfStale() {
	if c.stale {
		raise.If(errRetry)
	}
}

// lockTargets locks those of the targets that the role may update.
func (x *execution) lockTargets(targets map[int64]target) {
	byLabel := map[string][]int64{}
	for _, id := range slices.Sorted(maps.Keys(targets)) {
		if t := targets[id]; !t.locked {
			byLabel[t.label] = append(byLabel[t.label], id)
		}
	}
	for _, label := range slices.Sorted(maps.Keys(byLabel)) {
		table := x.graph.Table(label)
		if x.query("SELECT WHERE pg_catalog.has_any_column_privilege(pg_catalog.to_regclass(ag_catalog.agtype_to_text($1)), 'UPDATE')", agtype.Encode(table)) == nil {
			continue
		}
		for ids := range slices.Chunk(byLabel[label], idBatch) {
			for _, r := range x.query("SELECT ag_catalog.graphid_to_agtype(id) FROM ONLY "+table+" WHERE id"+inIDs+" ORDER BY id FOR NO KEY UPDATE", idList(ids)) {
				targets[agtype.Integer(agtype.Decode(r[0]))] = target{label: label, locked: true}
			}
		}
	}
}
