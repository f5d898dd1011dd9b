package console

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"
	"strconv"

	"datapunk/feature/connect/clientcopy"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

const (
	maxUploadBytes = 1 << 30
	sampleRows     = 20
	maxReported    = 1000 // rejected lines, and notes
	maxShownText   = 500  // characters
)

// importReport implements clientcopy.Reporter. ui/src/pages/import.tsx has the same type.
type importReport struct {
	Table    string              `json:"table"`
	Exists   bool                `json:"exists"`
	Columns  []map[string]string `json:"columns"`
	Sample   [][]*string         `json:"sample,omitempty"`
	Notes    []string            `json:"notes,omitempty"`
	Loaded   int64               `json:"loaded"`
	Rejected int64               `json:"rejected"`
	Errors   []map[string]string `json:"errors,omitempty"`
	Failure  string              `json:"failure,omitempty"` // of the load
}

func shortened(text string) string { return fmt.Sprintf("%.*s", maxShownText, text) }

func (*importReport) Progress(string, int64, float64) {}
func (*importReport) Finish() error                   { return nil }

func (r *importReport) Note(text string) {
	if len(r.Notes) < maxReported {
		r.Notes = append(r.Notes, shortened(text))
	}
}

func (r *importReport) Reject(bad format.Rejected) error {
	if r.Rejected++; r.Rejected <= maxReported {
		r.Errors = append(r.Errors, map[string]string{"line": fmt.Sprint(bad.Line), "column": bad.Column,
			"message": shortened(clientcopy.Describe(bad.Err)), "text": shortened(bad.Text)})
	}
	return nil
}

// upload is a files.Store that has only the request's body.
type upload struct{ format.File }

func (u upload) List(string) ([]string, error) { return []string{u.Name}, nil }

func (u upload) Open(string) (*format.File, error) {
	u.Closer = io.NopCloser(nil)
	return &u.File, nil
}

// ownParameters are those of an import that are not flags. With create, a table that has appeared since the preview is not appended to.
var ownParameters = []string{"file", "database", "timezone", "preview", "create"}

// importFile loads or previews the body. Apart from ownParameters, the query has the flags of datapunk import.
func (r *request) importFile() error {
	r.Request = r.gate.Extend(maxUploadBytes)
	defer io.Copy(io.Discard, r.Body) // a browser reads no answer before it has sent everything
	query, report := r.URL.Query(), &importReport{}
	x := &clientcopy.Import{Reporter: report}
	if err := setFlags(x, query); err != nil {
		return err
	}
	return r.withSession(target{Database: query.Get("database"), TimeZone: query.Get("timezone")}, func(ctx context.Context, s *session) error {
		file, err := r.spool(s, path.Base(query.Get("file")))
		if err != nil {
			return err
		}
		defer file.Close()
		x.Store = upload{*file}
		if err = x.Inspect(ctx, s.PgConn, []string{file.Name}); err == nil && x.Exists && query.Has("create") {
			err = pgerr.Newf(pgerr.DuplicateTable, "table %s has been created since the preview, so nothing was loaded", x.Table)
		} else if err == nil {
			err = report.complete(x, query.Has("preview"))
		}
		if err != nil {
			return importError(err)
		}
		return writeJSON(r.w, report)
	})
}

func setFlags(x *clientcopy.Import, query url.Values) error {
	flags := flag.NewFlagSet("import", flag.ContinueOnError)
	x.Flags(flags)
	for name := range query {
		if slices.Contains(ownParameters, name) {
			continue
		}
		if err := flags.Set(name, query.Get(name)); err != nil {
			return pgerr.Newf(pgerr.InvalidParameterValue, "invalid option %s: %v", name, err)
		}
	}
	return nil
}

// spool copies the body to a temporary file, within the session's temp_file_limit.
func (r *request) spool(s *session, name string) (*format.File, error) {
	const sql = "SELECT pg_catalog.pg_size_bytes(pg_catalog.current_setting('temp_file_limit'))"
	result := s.ExecParams(r.Context(), sql, nil, nil, nil, nil).Read()
	if result.Err != nil {
		return nil, result.Err
	}
	limit, invalid := strconv.ParseInt(string(result.Rows[0][0]), 10, 64)
	spooler, err := r.gate.Spooler(limit)
	if err := cmp.Or(invalid, err); err != nil {
		return nil, err
	}
	return spooler.Spool(name, r.Body, r.Context().Err)
}

// complete samples or loads an inspected file.
func (r *importReport) complete(x *clientcopy.Import, preview bool) (err error) {
	r.Table, r.Exists = x.Table, x.Exists
	for _, c := range x.Columns() {
		r.Columns = append(r.Columns, map[string]string{"name": c.Name, "type": c.Type})
	}
	if preview {
		r.Sample, err = x.Sample(sampleRows)
	} else if failure := x.Load(); failure != nil {
		r.Failure = clientcopy.Describe(failure)
	} else {
		r.Loaded = x.Loaded
	}
	for _, text := range slices.Concat(r.Sample...) {
		if text != nil {
			*text = shortened(*text)
		}
	}
	return err
}

func importError(err error) error {
	code := pgerr.DataException
	if e, ok := errors.AsType[*pgerr.Error](err); ok {
		code = e.Code
	}
	return pgerr.New(code, clientcopy.Describe(err))
}
