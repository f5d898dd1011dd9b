// Package load inserts rows so that a bad row costs one row. It implements COPY's error_table and validate_only and
// datapunk.copy_history, and serves pipelines and expectations.
//
// Each batch is one INSERT in a subtransaction, so privileges, policies, triggers and constraints apply as usual. The executor
// skips the rows that violate constraints where it can. If the statement still fails because of its data, the batch is bisected until
// the failing rows are found. A Ledger accounts for every record.
package load

import (
	"slices"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Options describe a load.
type Options struct {
	Target *desc.Relation
	// Transform is a query over the relation "batch" whose columns are named like the target's, or empty.
	Transform string
	// Upsert makes a row replace the one with its Key, by default the primary key.
	Upsert     bool
	Key        []string
	NewColumns NewColumns
	// Tolerant skips bad rows: RejectLimit of them, or any number if that is 0. They go to Errors and OnReject, which are optional.
	Tolerant    bool
	RejectLimit int64
	Errors      *desc.Relation
	OnReject    func(Failure)
	// AsPipeline is optional. Retry has it call fn with the settings in which the pipeline of a row reads values.
	AsPipeline func(name string, fn func() error) error
	// Pipeline and Dialect are recorded with failures, for Retry.
	Pipeline string
	Dialect  format.Options
	// Write, if not nil, replaces the statement for some rows of a batch, which input has. It runs in a subtransaction, and a batch is
	// bisected in order if it fails because of its data.
	Write func(b *Batch, rows []int32, input *ext.Input) (Written, error)
}

// Written is the result of Options.Write.
type Written struct {
	Rows      int64 // of the target
	Filtered  int64 // records for which the transform has returned no row
	Postponed int64 // records that are not counted, since the caller will load them again
}

// Loader is one load. Its methods have to be called within a statement of its session.
type Loader struct {
	Options
	Ledger
	RunID   int64
	Started time.Time

	s          ext.Session
	node       *state
	statements map[string]writer
	window     window
	violations []violation // of the running statement
	orphans    orphans
	passed     passedKeys // of the current file
	batcher    *batcher   // of the last call of Records
	retried    *retried   // the row that Retry is loading, or nil
	dryRun     bool       // it will be rolled back

	described    []format.Column // see Describe
	layout       *layout         // of those, or nil until a row is rejected
	line         *lineLayout     // of the current file, or nil
	pending      []Failure       // not yet in Errors
	pendingBytes int
	errors       *errorWriter
}

// A writer writes the current window of a batch.
type writer func() (Written, error)

// New begins a load.
func New(s ext.Session, o Options) *Loader {
	node, now := stateOf(s), s.Host().Now()
	return &Loader{Options: o, RunID: node.nextRunID(now), Started: now, s: s, node: node, statements: map[string]writer{}}
}

// Batch is rows that have the same operation.
type Batch struct {
	Op      record.Op
	Columns []format.Column
	Values  []*vector.Vector
	Rows    []int32
	Origin  func(row int) format.Origin
	Records []*record.Record // by row, if the batch comes from Loader.Records

	// optional lists the columns in which some rows take the default. For each, Values has a further vector that is true in those rows.
	optional []int
}

// Apply writes a batch to the target, and the failures so far to the error table.
func (l *Loader) Apply(b Batch) error {
	l.Read += int64(len(b.Rows))
	return l.write(b)
}

// write is Apply for records that their reader has counted.
func (l *Loader) write(b Batch) error {
	if b.Op == record.Insert && l.Upsert {
		b.Op = record.Upsert
	}
	l.Describe(b.Columns)
	run, err := l.writer(&b)
	if err != nil {
		return err
	}
	if l.Errors != nil || l.dryRun {
		defer l.node.enter(l.s, l.Target.OID)()
	}
	if err := l.bisect(run, &b, b.Rows); err != nil {
		return err
	}
	if !l.orphans.untilDone || l.orphans.bytes > maxHeld {
		return l.settleOrphans()
	}
	return l.Flush()
}

func (l *Loader) writer(b *Batch) (writer, error) {
	if l.Write == nil {
		return l.statement(b)
	}
	input := l.input(b.Columns)
	return func() (Written, error) { return l.Write(b, l.window.rows, input) }, nil
}

// attempt writes some rows of a batch in a subtransaction.
func (l *Loader) attempt(run writer, b *Batch, rows []int32) (written Written, err error) {
	l.window, l.violations = window{b.Values, rows}, l.violations[:0]
	err = l.s.Try(func() (err error) {
		written, err = run()
		return err
	})
	return written, err
}

// account enters the result of a successful attempt.
func (l *Loader) account(b *Batch, rows []int32, written Written) (err error) {
	l.settle(len(rows)-len(l.violations), written)
	for i := 0; i < len(l.violations) && err == nil; i++ {
		err = l.rejectRow(b, int(l.violations[i].row), l.violations[i].err)
	}
	return err
}

func (l *Loader) bisect(run writer, b *Batch, rows []int32) error {
	if len(rows) == 0 {
		return nil
	}
	written, err := l.attempt(run, b, rows)
	switch {
	case err == nil:
		return l.account(b, rows, written)
	case !causedByRow(pgerr.Of(err)) && !l.causedByValue(pgerr.Of(err)):
		return err
	case len(rows) == 1 && l.awaitsParent(b, pgerr.Of(err)):
		l.orphans.add(b, rows[0], pgerr.Of(err))
		return nil
	case len(rows) == 1:
		return l.rejectRow(b, int(rows[0]), pgerr.Of(err))
	}
	if err := l.bisect(run, b, rows[:len(rows)/2]); err != nil {
		return err
	}
	return l.bisect(run, b, rows[len(rows)/2:])
}

// causedByRow reports whether an error is due to a row's values, as opposed to the definitions, concurrency or resources.
func causedByRow(e *pgerr.Error) bool {
	switch e.Code[:2] {
	case "21", "22", "23", "44", "54", "P0":
		return true
	}
	return e.Code == pgerr.InsufficientPrivilege && strings.Contains(e.Message, "violates row-level security policy")
}

// causedByValue recognizes the errors of types such as geometry, hstore and ltree, which as in PostgreSQL are no data exceptions.
func (l *Loader) causedByValue(e *pgerr.Error) bool {
	if e.Code != pgerr.InternalError && e.Code != pgerr.SyntaxError || format.Interrupted(e) || e.Position+e.InternalPosition > 0 {
		return false
	}
	return l.Transform != "" || slices.ContainsFunc(l.Target.Columns, func(c desc.Column) bool { return c.Type >= types.FirstUser })
}

func (l *Loader) rejectRow(b *Batch, row int, e *pgerr.Error) error {
	r := format.Rejected{Origin: b.Origin(row), Column: e.Column, Err: e}
	if l.Dialect == nil {
		r.Fields = FieldsOf(l.s, format.Names(b.Columns), b.Values, row)
		for i, k := range b.optional {
			if vector.Of[bool](b.Values[len(b.Columns)+i])[row] {
				delete(r.Fields, b.Columns[k].Name)
			}
		}
	}
	return l.reject(b.Op, r)
}

// maxPendingBytes keeps the rows for the error table within the processor's cache.
const maxPendingBytes = 512 << 10

// Reject records a row that could not be read. Flush or Apply has to follow.
func (l *Loader) Reject(r format.Rejected) error {
	l.Read++
	return l.reject(record.Insert, r)
}

func (l *Loader) reject(op record.Op, r format.Rejected) error {
	if !l.Tolerant {
		return r.Err.WithWhere("line %d of %s", r.Line, r.Source)
	}
	if l.Rejected++; l.RejectLimit > 0 && l.Rejected > l.RejectLimit {
		return pgerr.Newf(pgerr.InvalidTextRepresentation, "skipped more than REJECT_LIMIT (%d) rows", l.RejectLimit).
			WithDetail("The last was line %d of %s: %s.", r.Line, r.Source, r.Err.Message)
	}
	if r.Column == "" {
		r.Column = l.constraintColumns(r.Err)
	}
	f := Failure{Rejected: r, runID: l.RunID, op: op, layout: l.currentLayout()}
	if l.OnReject != nil {
		l.OnReject(f)
	}
	if l.Errors == nil {
		return nil
	}
	l.pending, l.pendingBytes = append(l.pending, f), l.pendingBytes+1000+3*len(r.Text)
	if l.pendingBytes >= maxPendingBytes {
		return l.Flush()
	}
	return nil
}

// constraintColumns returns the columns of the target's constraint that an error names.
func (l *Loader) constraintColumns(e *pgerr.Error) string {
	var names []string
	add := func(constraint string, numbers []int16) {
		for _, n := range numbers {
			if constraint == e.Constraint && n > 0 {
				names = append(names, l.Target.Columns[n-1].Name)
			}
		}
	}
	for _, c := range l.Target.Checks {
		add(c.Name, c.Columns)
	}
	for _, c := range l.Target.Uniques {
		add(c.Name, c.Columns)
	}
	for _, c := range l.Target.ForeignKeys {
		add(c.Name, c.Columns)
	}
	return strings.Join(names, ", ")
}
