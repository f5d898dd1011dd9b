package ddl

import (
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
)

// rejectSince returns e if the session's compatibility level has the change, and otherwise nil.
func (b *Binder) rejectSince(change compat.Change, e *pgerr.Error) error {
	if level := b.Catalog.Level(); change.In(level) {
		return change.Hint(e, level)
	}
	return nil
}
