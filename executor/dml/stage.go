package dml

import (
	"errors"
	"math/bits"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/types/vector"
)

// shortcuts is a set of fast paths for writing rows. A statement may take one for a table only if it is allowed by
// every stage that applies, such as the table's triggers and constraints.
type shortcuts uint16

const (
	// sortedWrites buffers inserted rows and writes them in key order when the input ends (bulk load, bulk insert).
	// Until then no read finds them.
	sortedWrites shortcuts = 1 << iota
	// wholeBatch evaluates SET once for a whole input batch, and updates or deletes the rows without copying them out
	// of it. A stage that does not allow this receives single rows.
	wholeBatch
	// reuseRows avoids allocations by overwriting the vectors of an updated or deleted row with the next row. A stage
	// that keeps references to them must not allow it.
	reuseRows
	// skipReread omits fetching a row again after locking it, if it is known to be unchanged since the scan read it.
	skipReread
	// omitRowNumber deletes a row without fetching its row number, from which its ctid is derived.
	omitRowNumber
	// omitLargeValues fetches only the out-of-line values of the old row that columnUsage lists. A DELETE need not read
	// the other columns at all.
	omitLargeValues
	// prelockRows computes the keys of a whole batch and locks them in one round trip, before its first row is
	// processed (see prelock.go).
	prelockRows
	// skipInvalidRows skips a row that fails a NOT NULL or CHECK constraint, instead of failing the statement (see
	// RowSkipper).
	skipInvalidRows
	// checkBeforeWrite extends skipInvalidRows to unique and foreign keys, by verifying them before the row is written.
	checkBeforeWrite
	// partialRows decodes only the columns that columnUsage lists of a row that was looked up by its key, and patches
	// the stored row (see partial_row.go). The old and new versions share the vectors of all columns that SET does not
	// assign, so a stage that writes to the new row must not allow it.
	partialRows

	allShortcuts = 1<<iota - 1
)

// phase is a point in the processing of a row at which stages run. The row is written between checkPhase and
// afterPhase.
type phase uint8

const (
	beforePhase  phase = iota // may modify or skip the row
	computePhase              // completes the new row
	checkPhase                // may reject the new row
	afterPhase                // sees the written row
	phaseCount
)

// stage is a feature of a table or statement that takes part in writing each row, such as BEFORE ROW triggers,
// generated columns or RETURNING. It declares when it runs, and which fast paths it is compatible with.
type stage struct {
	name    string
	events  desc.Fires         // the kinds of change that involve the stage
	applies func(*target) bool // reports whether a target has the feature
	// allows lists the shortcuts under which the stage still works. The zero value forbids all of them.
	allows shortcuts
	// run is called for each row in the given phase. It is nil if the feature is implemented elsewhere, by the operator
	// or the tableWriter; such a stage is listed only to restrict the shortcuts.
	phase phase
	run   func(*target, rowChange) error
}

const (
	onNewRow = desc.OnInsert | desc.OnUpdate
	onOldRow = desc.OnUpdate | desc.OnDelete
	onAnyRow = onNewRow | onOldRow
)

// stages lists all stages in the order in which a row meets them, which is PostgreSQL's. A stage that applies to
// inserts or deletes and has a run function must also apply to updates, since an update may move a row between
// partitions.
var stages []stage

// stages is assigned in init, since its functions refer back to it and an initializer would form a cycle.
func init() {
	stages = []stage{{
		name: "MERGE actions", events: onAnyRow, allows: wholeBatch | reuseRows | skipReread | prelockRows,
		applies: func(t *target) bool { return len(t.writer.change.Whens) > 0 },
	}, {
		name: "partition routing", events: desc.OnInsert, allows: allShortcuts &^ sortedWrites,
		applies: func(t *target) bool { return t.Table.Desc.Partition != nil },
	}, {
		name: "BEFORE ROW triggers", events: onAnyRow, allows: reuseRows | skipReread,
		applies: func(t *target) bool { return t.triggers != nil && t.triggers.beforeRow },
		phase:   beforePhase, run: (*target).fireBeforeRow,
	}, {
		name: "generated columns", events: onNewRow, allows: allShortcuts &^ (wholeBatch | partialRows),
		applies: func(t *target) bool { return len(t.generated) > 0 },
		phase:   computePhase,
		run:     func(t *target, r rowChange) error { return t.computeGenerated(r.new, r.i, r.keepGenerated...) },
	}, {
		name: "row-level security", events: onNewRow, allows: allShortcuts,
		applies: func(t *target) bool { return t.writer.insertPolicies != nil || t.writer.updatePolicies != nil },
		phase:   checkPhase, run: (*target).checkPolicies,
	}, {
		name: "NOT NULL and CHECK", events: onNewRow, allows: allShortcuts,
		// The server of a foreign table enforces its constraints.
		applies: func(t *target) bool { return len(t.notNull)+len(t.checks) > 0 && !t.isForeign() },
		phase:   checkPhase, run: func(t *target, r rowChange) error { return t.checkConstraints(r.new, r.i) },
	}, {
		name: "foreign table", events: onAnyRow, allows: reuseRows | skipInvalidRows,
		applies: (*target).isForeign,
	}, {
		name: "ON CONFLICT", events: desc.OnInsert, allows: allShortcuts &^ (sortedWrites | checkBeforeWrite),
		applies: func(t *target) bool { return t.writer.change.Conflict != nil },
	}, {
		name: "postponed key changes", events: desc.OnUpdate, allows: allShortcuts &^ (wholeBatch | partialRows),
		applies: func(t *target) bool { return t.setsUniqueKey },
	}, {
		name: "deferrable and exclusion constraints", events: onNewRow,
		allows:  allShortcuts &^ (sortedWrites | checkBeforeWrite | partialRows),
		applies: func(t *target) bool { return slices.ContainsFunc(t.Table.Indexes, checksByScan) },
	}, {
		name: "global indexes", events: onNewRow, allows: allShortcuts &^ (sortedWrites | partialRows),
		applies: func(t *target) bool { return t.globals != nil },
	}, {
		// Foreign keys allow even sortedWrites: their checks run at the end of the statement, after the sorted rows
		// have been written.
		name: "foreign keys", events: onNewRow, allows: allShortcuts,
		applies: func(t *target) bool { return len(t.foreignKeys) > 0 },
	}, {
		name: "foreign keys that later rows may satisfy", events: desc.OnInsert,
		allows:  allShortcuts &^ checkBeforeWrite,
		applies: func(t *target) bool { return slices.ContainsFunc(t.foreignKeys, t.writer.dependsOnLaterRows) },
	}, {
		name: "change capture", events: onAnyRow, allows: skipReread | prelockRows,
		applies: func(t *target) bool { return t.changes != nil },
	}, {
		name: "referential actions", events: onOldRow, allows: allShortcuts,
		applies: func(t *target) bool { return len(t.Table.Desc.References) > 0 },
		phase:   afterPhase, run: (*target).queueActions,
	}, {
		name: "transition tables", events: onAnyRow, allows: reuseRows | skipReread | omitRowNumber | prelockRows,
		applies: func(t *target) bool { return t.writer.named.triggers.readsTransitions() },
		phase:   afterPhase, run: (*target).collectTransition,
	}, {
		name: "AFTER ROW and statement triggers", events: onAnyRow, allows: reuseRows | skipReread | prelockRows,
		applies: func(t *target) bool { return t.triggers != nil },
		phase:   afterPhase, run: (*target).queueAfterRow,
	}, {
		// A violation's error message shows the whole row, so all out-of-line values must be fetched.
		name: "view check options", events: onNewRow, allows: allShortcuts &^ (omitLargeValues | partialRows),
		applies: func(t *target) bool { return slices.ContainsFunc(t.writer.change.Checks, isViewCheck) },
		phase:   afterPhase, run: func(t *target, r rowChange) error {
			return t.writer.named.checkViewOptions(t.member.ToNamed(r.new), r.i)
		},
	}, {
		name: "RETURNING", events: onAnyRow, allows: allShortcuts &^ (sortedWrites | wholeBatch),
		applies: func(t *target) bool { return t.writer.returning.exprs != nil },
	}, {
		name: "RETURNING old and new", events: onOldRow, allows: reuseRows | prelockRows | skipInvalidRows,
		applies: func(t *target) bool { return t.writer.returning.versions != nil },
	}}
}

// pipeline is the list of steps that a statement's rows pass for one table: those elements of stages that apply to it,
// and the fast paths that all of them allow.
type pipeline struct {
	runs    [phaseCount]uint64 // for each phase, the stages to run, as a bit set of positions in stages
	allowed shortcuts
}

// derivePipeline selects the stages of a target for the kinds of change that its statement makes.
func derivePipeline(t *target, events desc.Fires) pipeline {
	p := pipeline{allowed: allShortcuts}
	for k := range stages {
		if s := &stages[k]; s.events&events != 0 && s.applies(t) {
			if p.allowed &= s.allows; s.run != nil {
				p.runs[s.phase] |= 1 << k
			}
		}
	}
	return p
}

// allows reports whether all stages allow the shortcuts s.
func (p *pipeline) allows(s shortcuts) bool { return p.allowed&s == s }

// rowChange is the insertion, update or deletion of one row, as the stages see it.
type rowChange struct {
	event desc.Fires
	// old and new are indexed by the target's column numbers, less one. old is nil for an insertion, and new for a
	// deletion.
	old, new      []*vector.Vector
	i             int     // the position of the row in old and new
	number        uint64  // the row number; 0 until a new row is written
	columns       []int16 // the columns that SET assigns, by their numbers in the named table
	keepGenerated []int16 // generated columns that need not be computed again
	moved         bool    // the change is the delete or insert half of an update that moves a row between partitions
}

// errRowSkipped is returned by a stage of beforePhase to suppress the change.
var errRowSkipped = errors.New("dml: row skipped")

// run runs the stages of a phase on a row.
func (t *target) run(p phase, r *rowChange) error {
	for set := t.runs[p]; set != 0; set &= set - 1 {
		if s := &stages[bits.TrailingZeros64(set)]; s.events&r.event != 0 {
			if err := s.run(t, *r); err != nil {
				return err
			}
		}
	}
	return nil
}

// before runs the stages that may modify or suppress a change (BEFORE ROW triggers), and reports whether one has
// suppressed it.
func (t *target) before(r *rowChange) (skip bool, err error) {
	if err = t.run(beforePhase, r); err == errRowSkipped {
		return true, nil
	}
	return false, err
}

// complete computes the generated columns of a new row, and checks the row against policies and constraints.
func (t *target) complete(r *rowChange) error {
	if err := t.run(computePhase, r); err != nil {
		return err
	}
	return t.run(checkPhase, r)
}

// prepareInsert does all that precedes the write of a new row: BEFORE ROW triggers, generated columns and constraint
// checks. skip is true if a trigger has suppressed the row. named is the same row in the column order of the table that
// the statement names.
func (t *target) prepareInsert(r *rowChange, named []*vector.Vector) (skip bool, err error) {
	if skip, err := t.before(r); skip || err != nil {
		return skip, err
	}
	if err := t.complete(r); err != nil {
		return false, err
	}
	// Tuple routing has ensured that the row fits the partition it was routed to. It remains to check the named table's
	// own partition constraint, in case that table is itself a partition.
	return false, t.writer.named.checkPartition(named, r.i)
}

// write stores a checked change and runs afterPhase. key is the locked key of the old row, or nil for an insertion.
func (t *target) write(r *rowChange, key []byte) (err error) {
	switch r.event {
	case desc.OnInsert:
		_, err = t.insert(r.new, r.i, nil, false)
		r.number = t.lastNumber
	case desc.OnUpdate:
		err = t.replace(key, r.old, r.new, r.i, r.number)
	default:
		err = t.remove(key, r.old, r.i, nil)
	}
	if err != nil {
		return err
	}
	return t.after(r)
}

// after counts a written row for the statistics and the command tag, and runs afterPhase.
func (t *target) after(r *rowChange) error {
	switch r.event {
	case desc.OnInsert:
		t.countRows(1, 0, 0)
	case desc.OnUpdate:
		t.countRows(0, 1, 0)
	default:
		t.countRows(0, 0, 1)
	}
	if !r.moved || r.event == desc.OnInsert {
		t.env.Changed++
	}
	return t.run(afterPhase, r)
}
