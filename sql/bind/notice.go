package bind

import (
	"datapunk/internal/pgerr"
)

// Noticef sends a NOTICE to the client.
func (b *Binder) Noticef(code pgerr.Code, format string, args ...any) {
	b.tell("NOTICE", code, format, args...)
}

func (b *Binder) tell(severity string, code pgerr.Code, format string, args ...any) {
	b.Report(severity, pgerr.Newf(code, format, args...))
}

// Report sends a notice or warning to the client.
func (b *Binder) Report(severity string, e *pgerr.Error) {
	e.Severity = severity
	if b.Notice != nil {
		b.Notice(e)
	}
}
