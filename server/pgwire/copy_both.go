package pgwire

import (
	"time"

	"datapunk/server/pgwire/client"
)

// link implements client.Link with the CopyBoth subprotocol.
type link struct{ copyIn }

// CopyBoth implements client.Linker.
func (c *Conn) CopyBoth() (client.Link, error) {
	c.begin('W')
	c.copyHead(0, false)
	c.flush()
	return &link{copyIn{conn: c, both: true}}, c.err
}

func (l *link) Send(head, rest []byte) error {
	c := l.conn
	c.begin('d')
	c.out = append(append(c.out, head...), rest...)
	if c.end(); len(c.out) > flushAt {
		c.flush()
	}
	return l.failure()
}

func (l *link) Flush() error {
	l.conn.flush()
	return l.failure()
}

func (l *link) failure() error {
	if l.conn.err != nil {
		return client.ErrLeft
	}
	return nil
}

func (l *link) Break() { l.conn.net.SetDeadline(time.Unix(1, 0)) }
