package ext

import (
	"context"
	"strings"
	"time"

	"datapunk/internal/pgerr"
)

// What Continuous jobs share.

// WorkerSettings overrides the settings of a role that would break a job which stores positions.
const WorkerSettings = `SET default_transaction_isolation = 'read committed'; SET default_transaction_read_only = off; SET synchronous_commit = on;
	SET statement_timeout = 0; SET transaction_timeout = 0; SET intervalstyle = postgres`

// MaxBackOff is the longest wait of BackOff.
const MaxBackOff = 30 * time.Second

// BackOff waits exponentially long after a number of consecutive failures. It stops early if wanted, which it calls every second,
// reports false.
func BackOff(ctx context.Context, h Host, failures int64, wanted func() bool) {
	for left := min(time.Second/4<<min(failures, 10), MaxBackOff); left > 0; left -= time.Second {
		if !h.Sleep(ctx, min(left, time.Second)) || !wanted() {
			return
		}
	}
}

// ErrorText returns an error with its detail, hint and context, as valid text of limited length.
func ErrorText(err error) string {
	const maxLength = 4000
	e := pgerr.Of(err)
	text := e.Message
	for _, part := range [][2]string{{"DETAIL", e.Detail}, {"HINT", e.Hint}, {"CONTEXT", e.Where}} {
		if part[1] != "" {
			text += "\n" + part[0] + ":  " + part[1]
		}
	}
	return strings.ToValidUTF8(strings.ReplaceAll(text[:min(len(text), maxLength)], "\x00", "?"), "?")
}
