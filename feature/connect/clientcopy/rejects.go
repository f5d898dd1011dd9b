package clientcopy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

const maxPending = 1000

// rejects is the state of reporting rejected lines.
type rejects struct {
	maxErrors int64
	loading   bool // earlier passes meet the same lines
	pending   []format.Rejected
}

// reject implements format.Request.Reject. A wrong encoding is the fault of the file, and not of a line.
func (x *Import) reject(bad format.Rejected) error {
	if x.loading {
		x.Read++
	}
	if slices.Contains(x.excluded, bad.Line) {
		if x.loading {
			x.Skipped++
		}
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
		x.Rejected++
		if err := x.Reporter.Reject(bad); err != nil {
			return err
		}
	}
	if x.pending = nil; x.maxErrors >= 0 && x.Rejected > x.maxErrors {
		return fmt.Errorf("more lines were rejected than --max-errors %d allows", x.maxErrors)
	}
	return nil
}
