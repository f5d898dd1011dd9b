package remote

import (
	"context"
	"errors"
	"math"
	"strconv"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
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

// Wait runs a function that waits for the server.
func (w *Watchdog) Wait(ctx context.Context, wait func() error) (err error) {
	if ctx = function.Pinned(ctx); ctx.Err() != nil {
		return context.Cause(ctx)
	}
	var once sync.Once
	var cause error
	finished := make(chan struct{})
	abort := func() {
		once.Do(func() {
			if cause = context.Cause(ctx); cause == nil {
				cause = pgerr.Newf(pgerr.ConnectionFailure, "the remote server did not answer within %s", w.timeout).WithHint("Raise %s.", w.setting)
			}
			w.abort(ctx, finished)
		})
	}
	timer, stop := time.AfterFunc(w.timeout, abort), context.AfterFunc(ctx, abort)
	defer func() {
		close(finished)
		timer.Stop()
		stop()
		if once.Do(func() {}); cause != nil { // a cancel request must not reach the next command
			err = cause
		}
	}()
	return wait()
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

// Message returns the text of an error without severity and SQLSTATE.
func Message(err error) string {
	if e, ok := errors.AsType[*pgerr.Error](err); ok {
		return e.Message
	}
	return err.Error()
}

// ConnectError returns the error for a failed attempt to connect. Cancellation and missing privileges keep their own.
func ConnectError(ctx context.Context, message string, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if e, ok := errors.AsType[*pgerr.Error](err); ok && (e.Code == pgerr.InsufficientPrivilege || e.Code == pgerr.FeatureNotSupported) {
		return e
	}
	return pgerr.New(pgerr.SqlclientUnableToEstablishSqlconnection, message).WithDetail("%s", Message(err))
}
