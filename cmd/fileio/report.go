package fileio

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"os"
	"strconv"
	"strings"

	"datapunk/feature/connect/clientcopy"
	"datapunk/ingest/format"
)

const maxShown = 20

// reporter implements clientcopy.Reporter. It prints the first rejected lines, and lists all in a file if it has a path.
type reporter struct {
	console
	reportPath string

	rejected int
	lastHint string
	file     *os.File
	report   *csv.Writer
}

func (r *reporter) Note(text string) { r.printf("note: %s", text) }

func (r *reporter) Reject(bad format.Rejected) error {
	if r.rejected++; r.rejected <= maxShown {
		r.show(bad)
	} else if r.rejected == maxShown+1 {
		r.printf("further rejected lines are listed only by --rejects FILE")
	}
	return r.writeReport(bad)
}

func (r *reporter) show(bad format.Rejected) {
	e := *bad.Err
	if column := fmt.Sprintf("column %q", bad.Column); bad.Column != "" && !strings.Contains(e.Message, column) {
		e.Message = column + ": " + e.Message
	}
	if e.Hint == r.lastHint {
		e.Hint = ""
	}
	r.lastHint = cmp.Or(e.Hint, r.lastHint)
	r.printf("%s:%d: %.500s", bad.Source, bad.Line, clientcopy.Describe(&e))
}

func (r *reporter) writeReport(bad format.Rejected) (err error) {
	if r.reportPath == "" {
		return nil
	}
	if r.file == nil {
		if r.file, err = os.OpenFile(r.reportPath, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666); err != nil {
			return err
		}
		r.report = csv.NewWriter(r.file)
		r.report.Write([]string{"file", "line", "column", "sqlstate", "message", "detail", "text"}) // its error comes with the next
	}
	return r.report.Write([]string{bad.Source, strconv.FormatInt(bad.Line, 10), bad.Column, string(bad.Err.Code), bad.Err.Message,
		bad.Err.Detail, bad.Text})
}

func (r *reporter) Finish() error {
	if r.file == nil {
		return nil
	}
	r.report.Flush()
	return cmp.Or(r.report.Error(), r.file.Close())
}
