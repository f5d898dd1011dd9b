package servertest

import (
	"bytes"
	"regexp"
	"strings"
	"sync"
)

// LogBuffer is a log that may be read while it is written.
type LogBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (l *LogBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Buffer.Write(b)
}

// Take returns the lines that were written since the last call.
func (l *LogBuffer) Take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	text := regexp.MustCompile(`\d+\.\d{3} ms`).ReplaceAllString(l.String(), "N ms")
	l.Reset()
	return strings.Split(strings.TrimSpace(text), "\n")
}
