package pgwire

import (
	"bytes"
	"context"
	"encoding/binary"

	"datapunk/internal/pgerr"
	"datapunk/server/pgwire/client"
)

// Route says where a statement at the start of a proxied session belongs.
type Route int

const (
	ToLeader  Route = iota // and so does the rest of the session
	Undecided              // it runs on the leader, and is repeated here if the session stays
	Stay                   // the session runs on this node from now on
)

// maxSetupRequests caps the requests that a session may send before it is decided where it runs.
const maxSetupRequests = 16

// probes forwards the client's requests until one decides where the session runs, and reports whether that is this node.
// The deciding request stays unread. answers counts what the leader sends back.
func (c *Conn) probes(far *RemoteSession, answers *messages) bool {
	var setup []string
	for sent := range int32(maxSetupRequests) {
		route, statements, size := c.peekRequest(far)
		switch route {
		case ToLeader:
			return false
		case Stay:
			c.setup = setup
			return answers.ready.Load() == sent && !answers.failed.Load()
		}
		request, _ := c.in.Peek(size)
		if _, err := far.link.Write(request); err != nil {
			return false
		}
		_, _ = c.in.Discard(size)
		setup = append(setup, statements...)
	}
	return false
}

// peekRequest examines a simple query, or extended-protocol messages up to Sync. If the route is Undecided it returns the
// statements that the request executes and its size. A request that does not fit the read buffer goes to the leader.
func (c *Conn) peekRequest(far *RemoteSession) (route Route, statements []string, size int) {
	executed := 0
	for {
		data, err := c.in.Peek(size + 5)
		if err != nil {
			return ToLeader, nil, 0
		}
		kind, length := data[size], int(binary.BigEndian.Uint32(data[size+1:]))
		if length < 4 || size+1+length > c.in.Size() {
			return ToLeader, nil, 0
		}
		if data, err = c.in.Peek(size + 1 + length); err != nil {
			return ToLeader, nil, 0
		}
		text, rest, _ := bytes.Cut(data[size+5:], []byte{0})
		size = len(data)
		switch kind {
		case 'Q':
			return far.Route(string(text)), append(statements, string(text)), size
		case 'P':
			sql, _, _ := bytes.Cut(rest, []byte{0})
			if route = far.Route(string(sql)); route != Undecided {
				return route, nil, 0
			} else if len(text) > 0 { // a named statement would exist only on the leader
				return ToLeader, nil, 0
			}
			statements = append(statements, string(sql))
		case 'B', 'D':
		case 'E':
			executed++
		case 'S':
			if executed == len(statements) {
				return Undecided, statements, size
			}
			return ToLeader, nil, 0
		default:
			return ToLeader, nil, 0
		}
	}
}

// repeatSetup runs on this node what the leader has already answered.
func (c *Conn) repeatSetup(ctx context.Context) error {
	for _, sql := range c.setup {
		c.session.Attach(&client.Local{})
		if err := c.session.Simple(ctx, sql); err != nil {
			e := pgerr.Of(err)
			e.Severity = "FATAL"
			return e
		}
	}
	if c.setup != nil {
		for _, p := range c.session.Parameters() {
			c.tell(p[0], p[1])
		}
	}
	return nil
}
