// Package load inserts rows so that a bad row costs one row. It implements COPY's error_table and validate_only and
// datapunk.copy_history, and serves pipelines and expectations.
//
// Each batch is one INSERT in a subtransaction, so privileges, policies, triggers and constraints apply as usual. If it fails
// because of its data, the batch is bisected until the failing rows are found.
package load

import (
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// Options describe a load.
type Options struct {
	Target *desc.Relation
	// Transform is a query over the relation "batch" whose columns are named like the target's, or empty.
	Transform string
	// Upsert makes a row replace the one with its primary key.
	Upsert     bool
	NewColumns NewColumns
	// Tolerant skips bad rows: RejectLimit of them, or any number if that is 0. They go to Errors and OnReject, which are optional.
	Tolerant    bool
	RejectLimit int64
	Errors      *desc.Relation
	OnReject    func(Failure)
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
	RunID          int64
	Started        time.Time
	Rows, Rejected int64
	Read           int64 // records, of which a transform may make any number of rows

	s          ext.Session
	node       *state
	layout     *layout
	statements map[string]func() (int64, error)
	window     window
	buffers    []*vector.Vector // of Records, by column
	retried    *retried         // the row that Retry is loading, or nil
	dryRun     bool             // it will be rolled back
	pending    []Failure        // not yet in Errors
}

// New begins a load.
func New(s ext.Session, o Options) *Loader {
	node, now := stateOf(s), s.Host().Now()
	return &Loader{Options: o, RunID: node.nextRunID(now), Started: now, s: s, node: node, statements: map[string]func() (int64, error){}}
}

// Batch is rows that have the same operation.
type Batch struct {
	Op      record.Op
	Columns []format.Column
	Values  []*vector.Vector
	Rows    []int32
	Origin  func(row int) format.Origin
	Records []*record.Record // by row, if the batch comes from Loader.Records
}

// Apply writes a batch to the target, and the failures so far to the error table.
func (l *Loader) Apply(b Batch) error {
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
	return l.Flush()
}

// writer returns the function that writes the current window of a batch.
func (l *Loader) writer(b *Batch) (func() (Written, error), error) {
	if l.Write != nil {
		input := l.input(b.Columns)
		return func() (Written, error) { return l.Write(b, l.window.rows, input) }, nil
	}
	run, err := l.statement(b.Op, b.Columns)
	return func() (w Written, err error) { w.Rows, err = run(); return w, err }, err
}

func (l *Loader) bisect(run func() (Written, error), b *Batch, rows []int32) error {
	if len(rows) == 0 {
		return nil
	}
	l.window = window{b.Values, rows}
	err := l.s.Try(func() error {
		w, err := run()
		if err == nil {
			l.Rows, l.Read = l.Rows+w.Rows, l.Read+int64(len(rows))-w.Postponed
		}
		return err
	})
	switch {
	case err == nil || !causedByRow(pgerr.Of(err)):
		return err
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

func (l *Loader) rejectRow(b *Batch, row int, e *pgerr.Error) error {
	r := format.Rejected{Origin: b.Origin(row), Column: e.Column, Err: e}
	if l.Dialect == nil {
		r.Fields = FieldsOf(l.s, format.Names(b.Columns), b.Values, row)
	}
	return l.reject(b.Op, r)
}

// Reject records a row that could not be read. Flush or Apply has to follow.
func (l *Loader) Reject(r format.Rejected) error { return l.reject(record.Insert, r) }

func (l *Loader) reject(op record.Op, r format.Rejected) error {
	if !l.Tolerant {
		return r.Err.WithWhere("line %d of %s", r.Line, r.Source)
	}
	l.Read++
	if l.Rejected++; l.RejectLimit > 0 && l.Rejected > l.RejectLimit {
		return pgerr.Newf(pgerr.InvalidTextRepresentation, "skipped more than REJECT_LIMIT (%d) rows", l.RejectLimit).
			WithDetail("The last was line %d of %s: %s.", r.Line, r.Source, r.Err.Message)
	}
	if r.Column == "" {
		r.Column = l.constraintColumns(r.Err)
	}
	f := Failure{Rejected: r, runID: l.RunID, op: op, layout: l.layout}
	if l.OnReject != nil {
		l.OnReject(f)
	}
	if l.Errors == nil {
		return nil
	}
	const maxPending = 256
	if l.pending = append(l.pending, f); len(l.pending) >= maxPending || len(r.Text) > vector.MaxBytes/maxPending {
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
