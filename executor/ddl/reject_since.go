package ddl

import (
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
)

// rejectSince returns e if the session's compatibility level has the change, and otherwise nil.
func (x *Executor) rejectSince(change compat.Change, e *pgerr.Error) error {
	if level := x.Writer.Snapshot().Level(); change.In(level) {
		return change.Hint(e, level)
	}
	return nil
}
