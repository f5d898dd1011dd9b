package remote

import (
	"cmp"
	"context"
	"errors"
	"math"
	"strconv"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/sql/function"
)

// TimeoutSetting declares EXTENSION.timeout.
func TimeoutSetting(extension string) ext.Setting {
	return ext.Setting{Name: extension + ".timeout", Kind: "integer", Default: "0", Max: math.MaxInt32,
		About: "Sets how many seconds to wait for an answer of the remote server.", More: "0 uses datapunk.outbound_timeout."}
}

// Watchdog ends waits for a server when the statement is cancelled or the timeout expires.
type Watchdog struct {
	// Cancel asks the server to stop. Sever, if not nil, breaks the connection if that does not help soon. Both run on other goroutines.
	Cancel func(context.Context)
	Sever  func()

	setting string
	timeout time.Duration
}

// Configure reads the session's value of a TimeoutSetting.
func (w *Watchdog) Configure(s ext.Session, extension string) {
	w.setting, w.timeout = extension+".timeout", s.Host().Timeout()
	if seconds, _ := strconv.Atoi(s.Setting(w.setting)); seconds > 0 {
		w.timeout = time.Duration(seconds) * time.Second
	}
}

// Timeout returns the configured timeout.
func (w *Watchdog) Timeout() time.Duration { return w.timeout }

// Grace is how long a server has to act on a cancel request.
const Grace = time.Second

// quickAnswer is how long a wait goes unwatched, so that most need no goroutine.
const quickAnswer = 20 * time.Millisecond

// Wait runs a function that waits for the server.
func (w *Watchdog) Wait(ctx context.Context, exchange func() error) (err error) {
	defer wait.Begin(ctx, wait.Remote).End()
	if ctx = function.Pinned(ctx); ctx.Err() != nil {
		return context.Cause(ctx)
	}
	finished, cause := make(chan struct{}), make(chan error)
	timer := time.AfterFunc(quickAnswer, func() { cause <- w.watch(ctx, finished) })
	defer func() {
		if !timer.Stop() {
			close(finished)
			err = cmp.Or(<-cause, err) // a cancel request must not reach the next command
		}
	}()
	return exchange()
}

// watch returns why it has aborted a wait, or nil.
func (w *Watchdog) watch(ctx context.Context, finished <-chan struct{}) (cause error) {
	select {
	case <-finished:
		return nil
	case <-ctx.Done():
		cause = context.Cause(ctx)
	case <-time.After(w.timeout):
		cause = pgerr.Newf(pgerr.ConnectionFailure, "the remote server did not answer within %s", w.timeout).WithHint("Raise %s.", w.setting)
	}
	w.abort(ctx, finished)
	return cause
}

// abort repeats its request, since a server ignores one that arrives before the command.
func (w *Watchdog) abort(ctx context.Context, finished <-chan struct{}) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), Grace)
	defer cancel()
	for ctx.Err() == nil {
		w.Cancel(ctx)
		select {
		case <-finished:
			return
		case <-ctx.Done():
		case <-time.After(Grace / 4):
		}
	}
	if w.Sever != nil {
		w.Sever()
	}
}

// ConnectError returns the error for a failed attempt to connect. Cancellation and missing privileges keep their own.
func ConnectError(ctx context.Context, message string, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if e, ok := errors.AsType[*pgerr.Error](err); ok && (e.Code == pgerr.InsufficientPrivilege || e.Code == pgerr.FeatureNotSupported) {
		return e
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("timeout expired")
	}
	return pgerr.New(pgerr.SqlclientUnableToEstablishSqlconnection, message).WithDetail("%s", pgerr.Message(err))
}

var _ Configurable = (*Watchdog)(nil)
