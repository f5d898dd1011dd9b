// Package op defines the interface of operators and the environment in which they run. Operators form a tree of
// vectorized iterators: each pulls batches of rows from its inputs.
//
// # Parallelism
//
// Operators run in parallel in one way, by morsel-driven parallelism (Leis et al., 2014). A Splittable operator cuts
// its remaining input into morsels, such as key spans of a table, and reserves workers for them. Each worker gets a
// Clone of the operators, which shares read-only state such as hash tables, and takes morsels in ascending order. A
// flow.Gather returns the clones' rows in morsel order, so that the result equals that of serial execution. An operator
// that consumes its whole input, such as an aggregation, calls Morsels.Run instead and merges its workers' states.
// RunParallel and RunAsync serve steps that read no input, such as sorting rows in memory.
//
// # Memory
//
// Operators account for the rows that they retain, and spill to temporary files, through package executor/spill. The
// batches that they return come from Env.NewOutput, whose vector.Allocator charges them and limits their size.
//
// # Invariants
//
//	O1  Next returns at most budget rows. An operator that locks rows or evaluates volatile expressions never
//	    processes more rows than that.
//	O2  A batch that Next returns is read-only, and valid until the next call.
//	O3  An evaluation error is raised only when its row is requested: the rows before it are returned first (Cut).
//	O4  Open after Close restarts the operator with the Env's current outer values.
//	O5  A batch's selection ascends. Evaluation relies on it, to find the span of the rows and those before an error.
package op

import (
	"context"
	"errors"
	"iter"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/hash"
	"datapunk/executor/spill"
	"datapunk/executor/tally"
	"datapunk/index/column"
	"datapunk/index/inverted"
	"datapunk/index/ranked"
	"datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Operator is a node of the execution tree. It returns rows in batches.
type Operator interface {
	Open() error
	// Next returns up to budget rows, or nil at the end.
	Next(budget int) (*vector.Batch, error)
	Close()
}

// Reporter is an operator that reports the memory and disk usage of its last run.
type Reporter interface{ Usage() budget.Usage }

// Measured is an operator instrumented for EXPLAIN ANALYZE.
type Measured interface {
	// Unseen runs a function and leaves the work that the operator does meanwhile out of its EXPLAIN ANALYZE counts.
	Unseen(func() error) error
}

// Env is what the operators of one execution share.
type Env struct {
	*eval.Env
	Txn  kv.Txn
	View kv.View
	// ViewHolds counts the queued triggers that still have to read through View, the statement's snapshot. If the
	// statement ends before they have run, it sets ReleaseView, and the last trigger calls that to free the snapshot.
	ViewHolds   int
	ReleaseView func()
	// Session provides the services that depend on the session's state.
	Session Session
	// Space is the statement's memory budget and temporary files; nil means unlimited memory.
	Space *spill.Space
	// Retained lists the state to release when the execution ends. If it is nil, no state may outlive Close.
	Retained *ReleaseList
	// Tally collects table and index statistics. It may be nil.
	Tally *tally.Session
	// Backlog is notified of commits that write to a ranked index, such as HNSW or BM25, so that the index can be
	// brought up to date in the background. It may be nil.
	Backlog *ranked.Backlog
	// PostingLists is the session's writer of GIN indexes, which bounds their pending entries and has them merged. It may be nil.
	PostingLists *inverted.Writer
	// IndexCache keeps data of ranked indexes, such as HNSW or BM25, in memory between searches. It may be nil.
	IndexCache ranked.Cache
	// Changed counts changed rows, for the command tag.
	Changed int64
	// Row is the input row at which an INSERT or a filter failed, from which COPY reports the line number.
	Row int
	// OwnCommands is a bit set, by words of 64, of the later command IDs under which the statement itself has changed
	// rows. It tells its changes from those of its functions and triggers.
	OwnCommands map[uint32]uint64
	// ReadCommitted is set at isolation level READ COMMITTED. A row that another transaction changed while this one
	// waited for its lock is then rechecked in its latest version, instead of causing a serialization failure.
	ReadCommitted bool
	Overtaken     *Overtaken
	LockTimeout   int64 // ms
	// RunsToCompletion is set if the statement ends before the transaction does anything else, unlike the query of an
	// open cursor. Parallel workers are used only then, because they read ahead of the rows that were requested.
	RunsToCompletion bool
	// Still is set if the transaction writes nothing while the statement runs, so that parallel workers can read its
	// data without racing with its writes.
	Still bool
	// RuntimeFilters are the filters on join keys that running hash joins have published for scans.
	RuntimeFilters map[*plan.RuntimeFilter]*hash.Filter
	// Cutoffs holds, for each running ORDER BY ... LIMIT sort, the bound beyond which the scans below it may skip rows.
	Cutoffs map[*plan.TopNCutoff]*TopNCutoff
	Replica bool // session_replication_role was replica when the execution began
}

// Session is the interface through which operators call the session.
type Session interface {
	// RowCount reports to the statistics how many rows of a table's storage were inserted, updated and deleted.
	RowCount(storage uint32, inserted, updated, deleted int64)
	// NextRow allocates count consecutive row numbers of a table, and returns the first.
	NextRow(ctx context.Context, storage uint32, count uint64) (uint64, error)
	// LockReferenced takes a ROW SHARE lock on a table or index that a foreign key check reads. It returns a catalog
	// snapshot that is current once the lock is held.
	LockReferenced(relation types.OID) (catalog.Snapshot, error)
	// MayLook checks that the owner of a table has the privileges that a foreign key check needs to look up and lock
	// its rows. The error has a position in the query text if the owner lacks USAGE on the table's schema.
	MayLook(table *desc.Relation) error
	// Deferred queues a constraint check or trigger (duty) for one row. note identifies the row, and is copied. The
	// duty runs at the end of the statement, or at commit if its constraint is deferred. A duty whose Constraint is the
	// zero value always runs at the end of the statement.
	Deferred(duty *Duty, note []byte) error
	// IsDeferred reports whether a constraint is currently checked at commit.
	IsDeferred(Constraint) bool
	// Replica reports whether session_replication_role is replica now. A routine may change it within a statement.
	Replica() bool
	// CurrentRow returns the key of the table row at which an open cursor is positioned, or nil if that row belongs to
	// another table of the inheritance tree.
	CurrentRow(cursor string, table types.OID, name string) ([]byte, error)
	// Member resolves and type-checks the expressions needed to modify an inheritance child of the statement's target
	// table: those of the new row, generated columns, CHECK constraints and indexes.
	Member(table *desc.Relation) (*logical.Change, []plan.IndexExprs, error)
	// Stored parses an expression that the catalog stores as text, and resolves its names against a table's columns.
	Stored(text string, table *desc.Relation) (expr.Expr, []logical.Col, error)
	// MayRun checks that the user has the EXECUTE privilege on the functions that the expressions call. An element of
	// list may be nil.
	MayRun(list []expr.Expr) error
	// TriggerCondition parses a trigger's WHEN condition, and resolves its names against the columns of NEW and OLD.
	TriggerCondition(t *desc.TriggerDef, table *desc.Relation) (expr.Expr, []logical.Col, error)
	// Level returns the state of a table's statement-level triggers for the current query, which includes the actions
	// of its foreign keys. If fresh is true, the state is reset.
	Level(table types.OID, event desc.Fires, fresh bool) *Level
	// Lasting returns an empty row buffer for a trigger's transition table. The buffer outlives the operator: it stays
	// valid until all triggers of the client's statement have fired.
	Lasting(columns []*types.Type) *spill.Rows
	// Fire runs a trigger's function. For a BEFORE row trigger it returns the row to write, or nil to skip the row.
	Fire(*Firing) ([]*vector.Vector, error)
	// ChangeCatalog updates a row of a system catalog, or deletes it if there is no new row.
	ChangeCatalog(ctx context.Context, table *desc.Relation, old, new []*vector.Vector) error
	// Files checks the user's privileges and opens the data files that a table function in FROM reads, such as Parquet
	// or CSV files. values holds the evaluated arguments of the call.
	Files(interrupt func() error, x *expr.FileRows, values []*vector.Vector) (format.Table, error)
	// Segments returns the columnar copy of a table that a scan with the given snapshot may read instead of the stored
	// rows, or nil if there is none.
	Segments(table *desc.Relation, view kv.View) *column.Table
	// ObserveLoad returns an observer for a bulk load of about estimate rows into an empty table, or nil.
	ObserveLoad(ctx context.Context, table *desc.Relation, estimate float64) (LoadObserver, error)
	// ObserveInsert is ObserveLoad for ordinary writes to a table that may have rows, and that others may write too.
	ObserveInsert(ctx context.Context, table *desc.Relation, estimate float64) (LoadObserver, error)
	// ReserveWorkers returns how many morsels a scan of the given cost should have, and reserves workers for them: none
	// if parallelism does not pay off. release returns the workers.
	ReserveWorkers(span kv.Span, cost float64) (parts, workers int, release func())
	// GiveWay throttles a long scan so that short transactions get CPU time. The scan calls it repeatedly, from any
	// goroutine, passing the previous result, or 0 at first.
	GiveWay(ctx context.Context, since datetime.Timestamp) datetime.Timestamp
}

// LoadObserver sees the rows of a bulk load, and derives the table's statistics and column segments from them.
type LoadObserver interface {
	// AddRow is called with each row's key, without the table's prefix, and its encoded value.
	AddRow(key, value []byte)
	// AddBatch is called with the columns of the rows added since the last call.
	AddBatch(ctx context.Context, cols []*vector.Vector) error
	// Finish is called after the load has succeeded. Close is always called.
	Finish(ctx context.Context) error
	Close()
}

// Level is the state of a table's FOR EACH STATEMENT triggers. They fire only once per query, even if several parts of
// it, such as WITH clauses or foreign key actions, change the table.
type Level struct {
	Before   bool // the BEFORE triggers have fired
	Old, New *spill.Rows
	// Cancel withdraws the queued AFTER triggers, so that they can be queued again after a later change to the table.
	Cancel func()
}

// Firing is the input of a trigger function. Old and New are indexed by column number, with the value in row 0.
type Firing struct {
	Trigger          *desc.TriggerDef
	Table            *desc.Relation
	Event            desc.Fires // the single event that fires the trigger
	Columns          []int16    // the columns that an UPDATE sets
	Old, New         []*vector.Vector
	Number           uint64      // the row number, which determines the ctid
	OldRows, NewRows *spill.Rows // transition tables, or nil
	Cancelled        bool
	Role             types.OID // as which a queued trigger runs; 0 for the current one
	Statement        *Env      // for a queued trigger that reads the statement's snapshot
}

// Duty is a deferred constraint check, referential action or trigger. It may be queued for many rows, each with a note
// that identifies the row.
type Duty struct {
	Constraint Constraint
	Env        *Env // its Context is that of the statement during which the duty runs
	Run        func(note []byte) error
	// Ahead, if not nil, lets the duty prefetch for several rows at once. It is called before each Run, with the note
	// (the row identifier) of that Run followed by those of some later ones.
	Ahead func(notes iter.Seq[[]byte]) error
	// Commutes marks a duty whose events may run in any order among those of other such duties. Its Ahead sees only the
	// notes up to the next event that does not commute.
	Commutes bool
	// Confined caches a copy of this duty whose Run marks the SQL that it executes as issued by the server rather than
	// by the user. The session creates it when one of the server's own statements defers the duty.
	Confined *Duty
	// Internal names the duty in EXPLAIN ANALYZE if PostgreSQL implements it as an internal trigger, as it does foreign
	// key checks. It is zero for other duties.
	Internal InternalTrigger
}

// InternalTrigger identifies a constraint check or a referential action, so that EXPLAIN ANALYZE can list it as the
// trigger that PostgreSQL would fire.
type InternalTrigger struct {
	Table      *desc.Relation // the table whose change fires it
	Constraint string
	OID        types.OID // of the constraint
	Which      int       // for a foreign key, which trigger: desc.KeyInserted or a related constant
}

// Constraint holds the properties of a constraint that decide whether it is checked at the end of the statement or at
// commit.
type Constraint struct {
	OID        types.OID
	Table      types.OID // may not be altered while a check is pending
	Deferrable bool
	Deferred   bool // unless SET CONSTRAINTS says otherwise
	// Action, if not 0, means that the queued work is a foreign key's ON DELETE or ON UPDATE action rather than a
	// check. If the action is deferred, it becomes NO ACTION.
	Action Actions
}

// Actions is a set of the referential actions of a foreign key.
type Actions uint8

// The referential actions of a foreign key.
const (
	OnDelete Actions = 1 << iota
	OnUpdate
)

// Cut postpones an expression's error until the failing row is requested, since a LIMIT may never ask for that row. It
// returns the rows of sel that precede the failing one, and the error for the caller to raise on its next call. An
// error that is not tied to a row cannot be postponed, and is returned as the third result.
func Cut(sel []int32, err error) ([]int32, error, error) {
	e, ok := err.(*vector.RowError)
	if !ok {
		return nil, nil, err
	}
	for k, i := range sel {
		if int(i) >= e.Row {
			return sel[:k], e.Err, nil
		}
	}
	return sel, e.Err, nil
}

// Compile compiles a list of expressions for evaluation. layout gives the position of each column in the input batches.
// A nil expression yields a nil result.
func Compile(list []expr.Expr, layout eval.Layout, env *Env) ([]*eval.Eval, error) {
	out := make([]*eval.Eval, len(list))
	for i, e := range list {
		if e == nil {
			continue
		}
		var err error
		if out[i], err = eval.Compile(e, layout, env.Env); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Drain reads an operator to its end.
func Drain(o Operator, fn func(*vector.Batch) error) error {
	for {
		b, err := o.Next(vector.Size)
		if err != nil {
			return err
		}
		if b == nil {
			return nil
		}
		vector.AssumeSelection(b.Selection(nil), 0, b.Cols...)
		if err := fn(b); err != nil {
			return err
		}
	}
}

// ErrTooManyRows ends a scan that reads more rows than its plan allows (plan.Scan.MaxRows).
var ErrTooManyRows = errors.New("more rows than may be read")

// NewOutput returns an empty batch that an operator refills with its output throughout the execution. The memory of its
// values comes from e.Batches, which charges it to the statement.
func (e *Env) NewOutput(cols []plan.Column) *vector.Batch {
	b := NewBatch(cols, 1)
	e.Batches.Own(b.Cols...)
	return b
}

// NewBatch makes an empty batch of some columns, with room for n rows.
func NewBatch(cols []plan.Column, n int) *vector.Batch {
	b := &vector.Batch{Cols: make([]*vector.Vector, len(cols))}
	for i, c := range cols {
		b.Cols[i] = vector.New(c.T, n)
	}
	return b
}
