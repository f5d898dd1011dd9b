// Package tolerate has what readers share to implement format.Request.Reject.
package tolerate

import (
	"errors"
	"strings"

	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// Skippable reports whether an error is the fault of one record, and not of the node or the session. As in PostgreSQL,
// the input functions of geometry and hstore raise XX000.
func Skippable(err error) bool {
	if _, unsettled := errors.AsType[spelling.Unsettled](err); unsettled {
		return false
	}
	e, ok := errors.AsType[*pgerr.Error](err)
	return ok && !format.Interrupted(err) && (e.Code == pgerr.InternalError || !strings.Contains("08 25 40 53 55 57 58 XX", string(e.Code[:2])))
}

// Reject passes a record to r.Reject if there is one and the cause is skippable. Otherwise it returns the cause.
func Reject(r *format.Request, bad format.Rejected, cause error) error {
	if r.Reject == nil || !Skippable(cause) {
		return cause
	}
	bad.Err = pgerr.Of(cause)
	return r.Reject(bad)
}

// CheckNulls checks the nulls of a row against their domains, and returns the index of the column that fails.
func CheckNulls(values *pgformat.Context, out []*vector.Vector, row int) (int, error) {
	for i, v := range out {
		if v.Type.Kind != types.Domain || !v.Null(row) {
			continue
		}
		if err := pgformat.CheckDomain(values, v.Type, v, row); err != nil {
			return i, err
		}
	}
	return 0, nil
}

// Discard prepares a partly written row for the next record.
func Discard(out []*vector.Vector, row int) {
	for _, v := range out {
		v.Nulls.Clear(row)
	}
}
