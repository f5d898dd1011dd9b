package fileio

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

const maxShown, maxPending = 20, 1000

// rejects is the state of reporting rejected lines.
type rejects struct {
	maxErrors  int64
	reportPath string

	loading  bool // earlier passes meet the same lines
	pending  []format.Rejected
	lastHint string
	file     *os.File
	report   *csv.Writer
}

// reject implements format.Request.Reject. A wrong encoding is the fault of the file, and not of a line.
func (x *Import) reject(bad format.Rejected) error {
	if slices.Contains(x.excluded, bad.Line) {
		return nil
	}
	if bad.Err.Code == pgerr.CharacterNotInRepertoire && x.options["encoding"] == "" && strings.ToValidUTF8(bad.Text, "") != bad.Text {
		return pgerr.Newf(bad.Err.Code, "%s:%d: the text is not UTF-8: %.60q", bad.Source, bad.Line, bad.Text).
			WithHint("Name the encoding, such as --encoding win1252. With --encoding utf8 such lines are rejected.")
	}
	if x.loading {
		x.pending = append(x.pending, bad)
	}
	if len(x.pending) < maxPending {
		return nil
	}
	return x.flushRejected()
}

func (x *Import) flushRejected() error {
	slices.SortFunc(x.pending, func(a, b format.Rejected) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Line, b.Line))
	})
	for _, bad := range x.pending {
		if x.Rejected++; x.Rejected <= maxShown {
			x.show(bad)
		} else if x.Rejected == maxShown+1 {
			x.console.printf("further rejected lines are listed only by --rejects FILE")
		}
		if err := x.writeReport(bad); err != nil {
			return err
		}
	}
	if x.pending = nil; x.maxErrors >= 0 && x.Rejected > x.maxErrors {
		return fmt.Errorf("more lines were rejected than --max-errors %d allows", x.maxErrors)
	}
	return nil
}

func (x *Import) show(bad format.Rejected) {
	e := *bad.Err
	if column := fmt.Sprintf("column %q", bad.Column); bad.Column != "" && !strings.Contains(e.Message, column) {
		e.Message = column + ": " + e.Message
	}
	if e.Hint == x.lastHint {
		e.Hint = ""
	}
	x.lastHint = cmp.Or(e.Hint, x.lastHint)
	x.console.printf("%s:%d: %.500s", bad.Source, bad.Line, Describe(&e))
}

func (r *rejects) writeReport(bad format.Rejected) (err error) {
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

func (r *rejects) closeReport() error {
	if r.file == nil {
		return nil
	}
	r.report.Flush()
	return cmp.Or(r.report.Error(), r.file.Close())
}
