package pgwire

import (
	"bytes"
	"io"
)

// abandoned looks at the input that TLS and the read buffer still hold, and keeps it for the session. It does not block, since the
// socket has nothing more. A session that is reading notices the end by itself.
func (c *Conn) abandoned() bool {
	if !c.reading.TryLock() {
		return false
	}
	defer c.reading.Unlock()
	unread, _ := io.ReadAll(c.in) // the connection has ended either way
	c.in.Reset(bytes.NewReader(unread))
	return !bytes.HasSuffix(unread, []byte("X\x00\x00\x00\x04"))
}

// awaitInput waits until a message begins.
func (c *Conn) awaitInput() error {
	c.reading.Lock()
	defer c.reading.Unlock()
	_, err := c.in.Peek(1)
	return err
}
