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

// channel is a socket's membership of a topic. Other goroutines read only topic and config, which do not change after the join.
type channel struct {
	socket  *socket
	topic   string
	config  config
	joinRef json.RawMessage
	token   string
	bytes   int    // charged for its configuration and presence
	feed    *feed  // nil without bindings
	from    uint64 // the LSN at the join
}

type config struct {
	Private   bool
	Broadcast struct {
		Self, Ack        bool
		Replay           any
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

func errPrivate() error { return pgerr.Unsupported("a private channel") }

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
	case p.Config.Private:
		return nil, errPrivate()
	case p.Config.Broadcast.Replay != nil, p.Config.Broadcast.ReplicationReady:
		return nil, pgerr.Unsupported("broadcast from the database (replay, replication_ready)")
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
	c.bytes = len(m.Payload) + maxPresence
	if err := s.request.Memory.Charge(c.bytes); err != nil {
		return err
	}
	r, err := s.authenticate(c.token)
	if err == nil && len(c.config.Bindings) > 0 {
		err = c.subscribe(r)
	}
	if err != nil {
		s.request.Memory.Release(int64(c.bytes))
		return err
	}
	s.channels[c.topic] = c
	s.hub.enter(c)
	s.reply(m, "ok", object{"postgres_changes": append([]binding{}, c.config.Bindings...)})
	if c.feed != nil {
		c.notify("postgres_changes", "ok", "Subscribed to PostgreSQL")
	}
	return nil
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
		if c.token = cmp.Or(p.Token, c.socket.request.Bearer); c.authenticate() == nil {
			return nil
		}
	case "broadcast":
		if m.binary == nil && !isObject(m.Payload) {
			return errMalformed
		}
		if c.socket.hub.broadcast(c.socket.database, m, c); !c.config.Broadcast.Ack {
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
	r, err := c.socket.authenticate(c.token)
	if err == nil {
		return r
	}
	if _, refused := errors.AsType[*api.Error](err); !refused { // a fault of the node, after which the client should reconnect
		c.socket.stop(err)
	}
	c.notify("system", "error", messageOf(err))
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
