package node

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// The logger may not hold the node up: a message waits so long for it, and after that all are lost for a while.
const (
	loggerPatience = 100 * time.Millisecond
	loggerPause    = time.Second
)

// logger is the connection to it, which is made when a message needs it, and again after the logger has started anew.
type logger struct {
	path   string
	mu     sync.Mutex
	conn   net.Conn
	stream bool
	paused time.Time // until when
}

// Write sends one message.
func (l *logger) Write(message []byte) (int, error) {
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

func (l *logger) send(message []byte) (err error) {
	if l.conn == nil {
		l.conn, err = net.DialTimeout("unixgram", l.path, loggerPatience)
		if l.stream = err != nil; l.stream {
			l.conn, err = net.DialTimeout("unix", l.path, loggerPatience)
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

func (l *logger) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
	}
}
