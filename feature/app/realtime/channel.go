package realtime

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

const topicPrefix = "realtime:"

// channelBytes is the memory of a channel without its configuration.
const channelBytes = 1 << 10

// channel is a socket's membership of a topic. Other goroutines read topic and config, which do not change after the join, and the
// fields that are under hub.mu.
type channel struct {
	socket   *socket
	topic    string
	config   config
	joinRef  json.RawMessage
	token    string
	identity api.Identity    // at the last check
	bytes    int             // charged for its configuration and presence
	tracked  bool            // it has had a presence
	feed     *feed           // nil without bindings and realtime.messages
	from     uint64          // the LSN at the join
	replayed map[string]bool // the IDs of messages

	// These are under hub.mu.
	may    access // changed only by the socket's worker
	reader *reader
	posted uint64 // the LSN of the last change in its batches
}

type config struct {
	Private   bool
	Broadcast struct {
		Self, Ack        bool
		Replay           *replay
		ReplicationReady bool `json:"replication_ready"`
	}
	Presence struct {
		Key     string
		Enabled bool
	}
	Bindings []binding `json:"postgres_changes"`
}

type credentials struct {
	Token string `json:"access_token"`
}

func (s *socket) newChannel(m *message) (*channel, error) {
	var p struct {
		credentials
		Config config
	}
	p.Config.Presence.Enabled = true // older clients do not say
	switch {
	case len(s.channels) >= maxChannels:
		return nil, fmt.Errorf("a socket can join at most %d channels", maxChannels)
	case !strings.HasPrefix(m.Topic, topicPrefix):
		return nil, errors.New(`a topic must begin with "` + topicPrefix + `"`)
	case len(m.Payload) > maxJoin:
		return nil, fmt.Errorf("a join can have at most %d bytes", maxJoin)
	case json.Unmarshal(m.Payload, &p) != nil, len(p.Config.Presence.Key) > maxName:
		return nil, errMalformed
	case p.Config.Broadcast.Replay != nil && !p.Config.Private:
		return nil, errors.New("replay needs a private channel")
	case len(p.Config.Bindings) > maxBindings:
		return nil, fmt.Errorf("a channel can have at most %d postgres_changes", maxBindings)
	}
	p.Config.Presence.Key = cmp.Or(p.Config.Presence.Key, s.hub.newRef())
	return &channel{socket: s, topic: m.Topic, config: p.Config, joinRef: m.Ref, token: cmp.Or(p.Token, s.request.Bearer)}, nil
}

func (s *socket) join(m *message) error {
	if old := s.channels[m.Topic]; old != nil {
		old.end("phx_close")
	}
	c, err := s.newChannel(m)
	if err != nil {
		return err
	}
	c.bytes = len(m.Payload) + channelBytes
	if err := s.request.Memory.Charge(c.bytes); err != nil {
		return err
	}
	history, err := c.open()
	if err != nil {
		s.request.Memory.Release(int64(c.bytes))
		return err
	}
	s.channels[c.topic] = c
	s.hub.enter(c)
	s.reply(m, "ok", object{"postgres_changes": append([]binding{}, c.config.Bindings...)})
	if len(c.config.Bindings) > 0 {
		c.notify("postgres_changes", "ok", "Subscribed to PostgreSQL")
	}
	if c.config.Broadcast.ReplicationReady {
		c.notify("system", "ok", "Replication connection established")
	}
	for _, old := range history {
		s.write(old)
	}
	return nil
}

// open authorizes a new channel, subscribes it to the database, and returns the messages to replay.
func (c *channel) open() (history []*message, err error) {
	r, err := c.socket.authenticate(c.token, &c.identity)
	if err != nil {
		return nil, err
	}
	if c.may, err = c.authorize(r); err != nil {
		return nil, err
	}
	if err = c.subscribe(r); err == nil && c.config.Broadcast.Replay != nil {
		history, err = c.replay(r)
	}
	if err != nil && c.feed != nil {
		c.feed.remove(c)
	}
	return history, err
}

// changeToken ends the channel and reports false if the token does not admit to it.
func (c *channel) changeToken(token string) bool {
	c.token = cmp.Or(token, c.socket.request.Bearer)
	r := c.authenticate()
	if r == nil {
		return false
	}
	may, err := c.authorize(r)
	if err != nil {
		c.notify("system", "error", pgerr.Message(err))
		c.end("phx_close")
		return false
	}
	c.socket.hub.setAccess(c, may)
	return true
}

func (c *channel) handle(m *message) (err error) {
	switch m.Event {
	case "phx_leave":
		defer c.end("phx_close")
	case "access_token":
		var p credentials
		if len(m.Payload) > maxJoin || json.Unmarshal(m.Payload, &p) != nil {
			return errMalformed
		}
		if !c.changeToken(p.Token) {
			return nil
		}
	case "broadcast":
		if m.binary == nil && !isObject(m.Payload) {
			return errMalformed
		}
		if !c.may.broadcast.write {
			return errDenied("broadcast to", c.topic)
		}
		if c.socket.hub.broadcast(c.key(), m, c); !c.config.Broadcast.Ack {
			return nil
		}
	case "presence":
		err = c.updatePresence(m.Payload)
	default:
		err = fmt.Errorf("unknown event %.50q", m.Event)
	}
	if err == nil {
		c.socket.reply(m, "ok", object{})
	}
	return err
}

func isObject(value json.RawMessage) bool { return len(value) > 0 && value[0] == '{' }

// authenticate ends the channel and returns nil if its token is not valid.
func (c *channel) authenticate() *api.Request {
	r, err := c.socket.authenticate(c.token, &c.identity)
	if err == nil {
		return r
	}
	if _, refused := errors.AsType[*api.Error](err); !refused { // a fault of the node, after which the client should reconnect
		c.socket.stop(err)
	}
	c.notify("system", "error", pgerr.Message(err))
	c.end("phx_close")
	return nil
}

func (c *channel) message(event string, payload object) *message {
	return &message{Topic: c.topic, Event: event, Payload: toJSON(payload)}
}

func (c *channel) notify(source, status, text string) {
	c.socket.write(c.message("system", object{"extension": source, "status": status, "message": text, "channel": c.topic[len(topicPrefix):]}))
}

// end leaves with phx_close, or with phx_error, after which a client joins again.
func (c *channel) end(event string) {
	c.leave()
	m := c.message(event, object{})
	m.JoinRef, m.Ref = c.joinRef, c.joinRef
	c.socket.write(m)
}

func (c *channel) leave() {
	delete(c.socket.channels, c.topic)
	c.socket.hub.exit(c)
	c.socket.request.Memory.Release(int64(c.bytes))
	if c.feed != nil {
		c.feed.remove(c)
	}
}
