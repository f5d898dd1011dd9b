package serverlog

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// The daemon must not block the node. A write waits loggerPatience for it; after a failure, messages are dropped for loggerPause.
const (
	loggerPatience = 100 * time.Millisecond
	loggerPause    = time.Second
)

// SystemLogger is a connection to the syslog daemon at Path. It is opened on first use, and again after the daemon restarts.
type SystemLogger struct {
	Path   string
	mu     sync.Mutex
	conn   net.Conn
	stream bool
	paused time.Time // until when
}

// Write sends one message.
func (l *SystemLogger) Write(message []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Now().Before(l.paused) {
		return 0, os.ErrDeadlineExceeded
	}
	err := l.send(message)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		err = l.send(message)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		l.paused = time.Now().Add(loggerPause)
	}
	return len(message), err
}

func (l *SystemLogger) send(message []byte) (err error) {
	if l.conn == nil {
		l.conn, err = net.DialTimeout("unixgram", l.Path, loggerPatience)
		if l.stream = err != nil; l.stream {
			l.conn, err = net.DialTimeout("unix", l.Path, loggerPatience)
		}
		if err != nil {
			return err
		}
	}
	if l.stream { // where a zero ends each message
		message = append(message[:len(message):len(message)], 0)
	}
	l.conn.SetWriteDeadline(time.Now().Add(loggerPatience))
	if _, err = l.conn.Write(message); err != nil {
		l.conn.Close()
		l.conn = nil
	}
	return err
}

// Close closes the connection. l may be nil.
func (l *SystemLogger) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
	}
}
