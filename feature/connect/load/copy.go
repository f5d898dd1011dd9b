package load

import (
	"cmp"
	"strconv"
	"strings"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// recordCopy implements ext.CopyHook.Done.
func recordCopy(s ext.Session, c *ext.Copy, rows, skipped int64, err error) {
	l := New(s, Options{Target: c.Table})
	l.Started, l.Ledger = c.Started, Ledger{Read: c.Read, Loaded: rows, Rejected: skipped, Filtered: max(c.Read-rows-skipped, 0), Rows: rows}
	l.Record(c.Source, err)
}

// loadCopy implements ext.CopyHook.Load.
func loadCopy(s ext.Session, c *ext.Copy) (rows int64, err error) {
	l := New(s, Options{Target: c.Table, Dialect: c.Dialect})
	if err := l.configure(c.Options); err != nil {
		return 0, err
	}
	defer func() { l.Record(c.Source, err) }()
	if l.dryRun {
		return 0, l.validate(c)
	}
	verbosity := strings.ToLower(c.Options["log_verbosity"])
	if verbosity == "verbose" {
		l.OnReject = l.report
	}
	if err = l.copy(c); err == nil && l.Rejected > 0 && verbosity != "silent" {
		l.notice("%d of %d rows were rejected", l.Rejected, l.Read)
	}
	return l.Rows, err
}

func (l *Loader) configure(o format.Options) (err error) {
	if l.dryRun, err = o.Bool("validate_only", false); err != nil {
		return err
	}
	table, logged := o["error_table"]
	if logged && strings.EqualFold(o["on_error"], "stop") {
		return pgerr.New(pgerr.InvalidParameterValue, "COPY ERROR_TABLE cannot be used with ON_ERROR stop")
	}
	l.Tolerant = logged || strings.EqualFold(o["on_error"], "ignore")
	l.RejectLimit, _ = strconv.ParseInt(o["reject_limit"], 10, 64) // the server has checked it
	if logged {
		l.Errors, err = EnsureErrorTable(l.s, table, l.Target)
	}
	return err
}

func (l *Loader) copy(c *ext.Copy) error {
	l.Describe(c.Columns)
	rows, err := c.Open(l.Reject)
	if err != nil {
		return err
	}
	var selection []int32
	l.orphans.untilDone = true
	for {
		b, err := rows.Next(vector.Size)
		if err != nil {
			return err
		}
		if b == nil {
			return cmp.Or(l.Settle(), l.Balance())
		}
		selection = vector.Sequence(selection, b.N)
		if err := l.Apply(Batch{Columns: c.Columns, Values: b.Cols, Rows: selection, Origin: rows.Origins()}); err != nil {
			return err
		}
	}
}

// validate_only holds its failures in memory until the rows are rolled back.
const (
	maxReported = 100
	maxHeld     = 64 << 20 // bytes
)

// validate loads the rows in a subtransaction and rolls it back.
func (l *Loader) validate(c *ext.Copy) error {
	var held []Failure
	errors, lenient, size := l.Errors, l.Tolerant, 0
	verbosity := strings.ToLower(c.Options["log_verbosity"])
	l.Errors, l.Tolerant = nil, true
	l.OnReject = func(f Failure) {
		if verbosity == "verbose" || verbosity != "silent" && l.Rejected <= maxReported {
			l.report(f)
		}
		if size += 1000 + 3*len(f.Text); size <= maxHeld {
			f.Text = strings.Clone(f.Text)
			held = append(held, f)
		}
	}
	finished := false
	err := l.s.Try(func() error {
		if err := l.copy(c); err != nil {
			return err
		}
		if _, err := l.s.Run(ext.Query{SQL: "SET CONSTRAINTS ALL IMMEDIATE"}); err != nil {
			return err
		}
		finished = true
		return pgerr.New(pgerr.TransactionRollback, "validated")
	})
	switch {
	case !finished:
		return err
	case l.Rejected > 0 && !lenient:
		return pgerr.Newf(pgerr.DataException, "%d of %d rows are invalid", l.Rejected, l.Read)
	}
	l.notice("%d rows are valid and %d invalid; nothing was loaded", l.Rows, l.Rejected)
	if errors == nil {
		return nil
	}
	if int64(len(held)) < l.Rejected {
		l.notice("only the first %d invalid rows were recorded", len(held))
	}
	l.Errors, l.pending = errors, held
	return l.Flush()
}

func (l *Loader) report(f Failure) { l.notice("line %d: %s", f.Line, Printable(f.Err.Message)) }

func (l *Loader) notice(message string, args ...any) {
	e := pgerr.Newf(pgerr.SuccessfulCompletion, message, args...)
	e.Severity = "NOTICE"
	l.s.Notice(e)
}
