package connector

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// OnError checks the table option on_error, which Rows reads.
var OnError = OneOf("stop", "ignore")

// Reader is a finite source of records.
type Reader interface {
	// Read returns the next records, which may be none, or io.EOF. limit is a hint.
	Read(ctx context.Context, limit int) ([]record.Record, error)
	Close()
}

// Rows returns a scan of a Reader. It reads only when the executor has taken all earlier records.
func Rows(env *function.Env, r fdw.Request, from Reader) fdw.Rows {
	return &rows{Reader: from, env: env, request: r, ignore: Text(r.Table.Options, "on_error") == "ignore"}
}

type rows struct {
	Reader
	env     *function.Env
	request fdw.Request
	pending []record.Record
	ignore  bool
	skipped int
}

func (s *rows) Next(out []*vector.Vector, limit int) (n int, err error) {
	for n < limit && (n == 0 || len(s.pending) > 0) {
		if len(s.pending) == 0 {
			if s.pending, err = s.Read(function.Pinned(s.env.Context), limit); err == io.EOF {
				s.reportSkipped()
				return 0, nil
			} else if err != nil {
				return 0, err
			}
			continue
		}
		switch e := s.store(&s.pending[0], out, n); {
		case e == nil:
			n++
		case s.ignore && (e.Code[:2] == "22" || e.Code[:2] == "23"):
			s.skipped++
		default:
			return n, e
		}
		s.pending = s.pending[1:]
	}
	return n, nil
}

func (s *rows) reportSkipped() {
	if session, err := ext.SessionOf(s.env); err == nil && s.skipped > 0 {
		session.Notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion,
			Message: fmt.Sprintf("invalid records skipped in foreign table \"%s\": %d", s.request.Table.Name, s.skipped)})
	}
	s.skipped = 0
}

func (s *rows) store(r *record.Record, out []*vector.Vector, row int) *pgerr.Error {
	t := s.request.Table
	if r.Err != nil {
		return r.Err.WithWhere("foreign table %s, record %d of %s", t.Name, r.Line, r.Source)
	}
	for k, index := range s.request.Columns {
		c := &t.Columns[index]
		out[k].Grow(row + 1)
		if err := s.find(r.Fields, c.Name).Store(s.env.Format, c.Mod, out[k], row); err != nil {
			return pgerr.Of(err).WithWhere("foreign table %s, record %d of %s, column %s", t.Name, r.Line, r.Source, c.Name)
		}
	}
	return nil
}

// find returns the last field with a column's name, or else one that differs in case and has no column of its own, or else null.
func (s *rows) find(fields []record.Field, name string) record.Field {
	for i := len(fields) - 1; i >= 0; i-- {
		if fields[i].Name == name {
			return fields[i]
		}
	}
	for _, f := range slices.Backward(fields) {
		if strings.EqualFold(f.Name, name) && !slices.ContainsFunc(s.request.Table.Columns, func(c fdw.Column) bool { return c.Name == f.Name }) {
			return f
		}
	}
	return record.Field{}
}
