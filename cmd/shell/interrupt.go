package shell

import (
	"context"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/platform"
)

const (
	cancelTimeout = 10 * time.Second
	pollInterval  = 100 * time.Millisecond // between checks for Ctrl-C while waiting
)

// catchSignals makes Ctrl-C interrupt the current command, and turns SIGPIPE into a write error.
func (s *Shell) catchSignals() (release func()) {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, os.Interrupt, syscall.SIGPIPE)
	go func() {
		for received := range signals {
			if received == os.Interrupt {
				s.interrupt()
			}
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
	}
}

func (s *Shell) interrupt() {
	s.interrupted.Store(true)
	s.cancel()
}

// cancel cancels the running statement, or drops the connection if the server does not answer. The lock keeps a late request
// from hitting the next statement.
func (s *Shell) cancel() {
	s.running.Lock()
	defer s.running.Unlock()
	ctx, cancel := context.WithTimeout(s.ctx, cancelTimeout)
	defer cancel()
	if conn := s.running.conn; conn != nil && (conn.CancelRequest(ctx) != nil || ctx.Err() != nil) {
		conn.Conn().Close()
	}
}

func (s *Shell) setRunning(conn *pgconn.PgConn) {
	s.running.Lock()
	defer s.running.Unlock()
	s.running.conn = conn
}

// sleep returns false if it is interrupted.
func (s *Shell) sleep(d time.Duration) bool {
	for end := time.Now().Add(d); !s.interrupted.Load() && time.Now().Before(end); {
		time.Sleep(min(pollInterval, time.Until(end)))
	}
	return !s.interrupted.Load()
}

// interruptibleReader reads a file, pipe or terminal until Ctrl-C.
type interruptibleReader struct {
	file        *os.File
	interrupted *atomic.Bool
}

func (r interruptibleReader) Read(p []byte) (int, error) {
	for !r.interrupted.Load() {
		if !platform.AwaitInput(r.file, pollInterval) {
			continue
		}
		if n, err := r.file.Read(p); !r.interrupted.Load() { // the signal may have cut the input short
			return n, err
		}
	}
	return 0, errInterrupted
}
