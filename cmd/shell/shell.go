// Package shell implements datapunk sql, a client that follows psql's flags, backslash commands and output. It only speaks
// PostgreSQL's protocol, and does not import the server.
package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/term"
)

// Shell is one session. Call Flags, Parse and Run, in that order.
type Shell struct {
	// Defaults is the connection string that applies unless the user gives one.
	Defaults string
	// Dial, if set, reaches a node in this process instead of a server.
	Dial func(context.Context) (net.Conn, error)

	options
	ctx    context.Context
	conn   *connection
	stdin  *source
	stdout *output
	stderr io.Writer

	interactive bool
	editor      *editor // nil without line editing
	input       *source // what is being run
	depth       int     // of \i
	out         *output // receives results
	style       style
	variables   map[string]string
	timing      bool
	previous    string // the last statement, for \g and \e
	restrictKey string
	failures    int
	stdinCopied bool // a COPY has read all of standard input

	interrupted atomic.Bool
	running     struct {
		sync.Mutex
		conn *pgconn.PgConn // nil between statements
	}
}

// New returns a shell on the process's standard streams.
func New() *Shell {
	s := &Shell{stdout: newOutput(os.Stdout), stderr: newOutput(os.Stderr), style: defaultStyle(), variables: map[string]string{}}
	s.stdin = s.newSource("", os.Stdin)
	s.out, s.input = s.stdout, s.stdin
	return s
}

var (
	errInterrupted    = errors.New("interrupted")
	errConnectionLost = errors.New("the connection was lost")
	errQuit           = errors.New("quit")                // ends the current file
	errStopped        = errors.New("stopped by an error") // ends all files; the cause has been reported
)

// fatalError ends a script even without ON_ERROR_STOP.
type fatalError struct{ error }

// Run connects and runs the commands. Unless it is interactive, it fails if any of them has. When ctx ends, it returns
// without waiting for the terminal, and the process should exit.
func (s *Shell) Run(ctx context.Context) error {
	s.ctx = context.Background() // a cancelable one would cost time for each row
	s.interactive = len(s.actions) == 0 && s.stdin.terminal
	if s.interactive && s.singleTransaction {
		return errors.New("--single-transaction needs -c, -f or a script on standard input")
	}
	if s.style == defaultStyle() && len(s.actions) == 0 && !s.interactive && !s.stdout.terminal {
		s.style.format = "plain" // existing scripts parse this layout
	}
	s.style.format = cmp.Or(s.style.format, "aligned")
	terminal, _ := term.GetState(int(os.Stdin.Fd()))
	defer s.catchSignals()()
	done := make(chan error, 1)
	go func() { done <- s.session() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		s.interrupt()
		if terminal != nil {
			_ = term.Restore(int(os.Stdin.Fd()), terminal) // fails after a hangup
		}
		return context.Cause(ctx)
	}
}

func (s *Shell) session() (err error) {
	if err := s.connectFirst(); err != nil {
		return err
	}
	defer func() {
		s.conn.Close(s.ctx)
		err = cmp.Or(err, s.redirect(""))
	}()
	if err := s.redirect(s.outputFile); err != nil {
		return err
	}
	if s.interactive {
		return s.interact()
	}
	switch err := s.runActions(); {
	case err != nil && err != errStopped:
		return err
	case s.failures > 0:
		return fmt.Errorf("%d of the script's commands failed", s.failures)
	case s.conn.TxStatus() != idle:
		fmt.Fprintln(s.stderr, "WARNING:  the script ended inside a transaction, which is rolled back")
	}
	return nil
}

// runActions leaves the rollback of a failed single transaction to the end of the connection.
func (s *Shell) runActions() error {
	if len(s.actions) == 0 {
		s.actions, s.stdin.batched = []action{{"-", true}}, true
	}
	if s.singleTransaction {
		if err := s.exec("BEGIN", &table{}); err != nil {
			return err
		}
	}
	for _, a := range s.actions {
		if err := s.settle(s.runAction(a)); err != nil {
			return err
		}
	}
	if s.singleTransaction {
		return s.settle(s.exec("COMMIT", &table{}))
	}
	return nil
}

func (s *Shell) runAction(a action) error {
	switch {
	case a.isFile:
		return s.runFile(a.text)
	case strings.HasPrefix(strings.TrimSpace(a.text), `\`):
		return s.runSource(textSource(a.text))
	}
	s.input = textSource("")
	return s.send(a.text) // as one query, and hence one transaction
}

// settle reports a command's error, and returns an error only if the remaining input must not run.
func (s *Shell) settle(err error) error {
	if _, fatal := errors.AsType[fatalError](err); fatal || err == errQuit || err == errStopped || err == errInterrupted {
		return err
	}
	if err != nil {
		s.failures++
		s.report(err)
	}
	switch {
	case s.interrupted.Load():
		return errInterrupted
	case s.conn.IsClosed():
		return fatalError{errConnectionLost}
	case err != nil && (s.singleTransaction || s.enabled("ON_ERROR_STOP")):
		return errStopped
	}
	return nil
}

// confirm prints a line unless QUIET is set, or it would spoil data that a program reads.
func (s *Shell) confirm(format string, args ...any) {
	if s.talkative() {
		fmt.Fprintf(s.stdout, format+"\n", args...)
	}
}

func (s *Shell) talkative() bool {
	return !s.enabled("QUIET") && (!s.style.isData() || s.interactive && s.out == s.stdout)
}
