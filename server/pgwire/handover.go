package pgwire

import (
	"time"

	"datapunk/internal/pgerr"
)

// A session on a follower can move to the leader within a statement. The connection then becomes a proxy, and begins by sending the
// current message again.

// Mover is a Backend whose sessions can move.
type Mover interface {
	// Move opens a session on the leader from the state of the connection's own.
	Move(user, database string, options map[string]string, state []byte, sent Sent) (*RemoteSession, error)
	// Resumed returns the Sent that was passed to Move if the session came from another node, and otherwise nil.
	Resumed() *Sent
}

// Sent is the part of a statement's response that the client has received. The repeated statement omits it.
type Sent struct {
	Description bool
	Notices     int
}

// answer tracks the output of the current statement.
type answer struct {
	sent, skip  Sent
	hasRows     bool
	rowsAt      int  // in Conn.out
	irrevocable bool // rows have been flushed, or a COPY has begun
}

// CanRepeat implements client.Movable.
func (c *Conn) CanRepeat() bool { return c.serving && !c.answer.irrevocable }

// Move implements client.Movable.
func (c *Conn) Move(state []byte) (err error) {
	mover, ok := c.backend.(Mover)
	if !ok {
		return pgerr.Unsupported("moving this session")
	}
	if c.answer.hasRows {
		c.out = c.out[:c.answer.rowsAt]
	}
	c.moved, err = mover.Move(c.user, c.database, c.options, state, c.answer.sent)
	return err
}

// resume reports whether the session has come from another node.
func (c *Conn) resume() bool {
	mover, ok := c.backend.(Mover)
	if ok = ok && mover.Resumed() != nil; ok {
		c.resumed = *mover.Resumed()
	}
	return ok
}

// proxyMoved serves the client after Move, beginning with the message that has caused it.
func (c *Conn) proxyMoved(kind byte, body []byte) {
	far := c.moved
	for _, p := range c.changed {
		c.tell(p[0], p[1])
	}
	again := &Conn{wire: far.link}
	again.begin(kind)
	again.out = append(again.out, body...)
	again.end()
	again.flush() // carry notices a broken link
	far.greeting, c.waits = nil, nil
	_ = c.net.SetDeadline(time.Time{})
	c.proxy(far)
}
