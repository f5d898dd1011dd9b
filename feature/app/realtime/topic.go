package realtime

import (
	"encoding/json"
	"fmt"

	"datapunk/types"
)

// topicKey identifies a topic. A private one has nothing in common with the public one of its name.
type topicKey struct {
	database types.OID
	name     string
	private  bool
}

// members are the channels of a topic, with the presence that each tracks, or nil.
type members map[*channel]json.RawMessage

// presences is the protocol's form of a set of presences, by key.
type presences map[string]struct {
	Metas []json.RawMessage `json:"metas"`
}

func (p presences) add(c *channel, state json.RawMessage) presences {
	if state != nil {
		entry := p[c.config.Presence.Key]
		entry.Metas = append(entry.Metas, state)
		p[c.config.Presence.Key] = entry
	}
	return p
}

func (c *channel) key() topicKey   { return topicKey{c.socket.database, c.topic, c.config.Private} }
func (c *channel) post(m *message) { c.socket.post(item{to: c, content: content{message: m}}) }

func (c *channel) watchesPresence() bool { return c.config.Presence.Enabled && c.may.presence.read }

func (h *hub) enter(c *channel) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.channels.Add(1)
	if h.topics[c.key()] == nil {
		h.topics[c.key()] = members{}
	}
	all := h.topics[c.key()]
	if all[c] = nil; c.watchesPresence() {
		all.sendState(c)
	}
}

func (h *hub) exit(c *channel) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.channels.Add(-1)
	all := h.topics[c.key()]
	all.track(c, nil)
	if delete(all, c); len(all) == 0 {
		delete(h.topics, c.key())
	}
}

// setAccess applies a member's new permissions.
func (h *hub) setAccess(c *channel, may access) {
	h.mu.Lock()
	defer h.mu.Unlock()
	all, watched := h.topics[c.key()], c.watchesPresence()
	if c.may = may; !may.presence.write {
		all.track(c, nil)
	}
	if c.watchesPresence() && !watched {
		all.sendState(c)
	}
}

// broadcast posts a message to the members of its topic. sender may be nil.
func (h *hub) broadcast(topic topicKey, m *message, sender *channel) {
	out := new(*m)
	out.JoinRef, out.Ref = nil, nil
	h.mu.Lock()
	defer h.mu.Unlock()
	for c := range h.topics[topic] {
		if c.may.broadcast.read && (c != sender || c.config.Broadcast.Self) {
			c.post(out)
		}
	}
}

func (c *channel) updatePresence(payload json.RawMessage) error {
	var p struct {
		Event   string
		Payload map[string]json.RawMessage
	}
	var state json.RawMessage
	switch {
	case json.Unmarshal(payload, &p) != nil:
		return errMalformed
	case p.Event == "track" && !c.may.presence.write:
		return errDenied("track presence on", c.topic)
	case p.Event == "track" && p.Payload != nil:
		p.Payload["phx_ref"] = toJSON(c.socket.hub.newRef())
		if state = toJSON(p.Payload); len(state) > maxPresence {
			return fmt.Errorf("a presence can have at most %d bytes", maxPresence)
		}
	case p.Event != "untrack":
		return errMalformed
	}
	if state != nil && !c.tracked {
		if err := c.socket.request.Memory.Charge(maxPresence); err != nil {
			return err
		}
		c.tracked, c.bytes = true, c.bytes+maxPresence
	}
	h := c.socket.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	h.topics[c.key()].track(c, state)
	return nil
}

func (all members) sendState(to *channel) {
	present := presences{}
	for c, state := range all {
		present.add(c, state)
	}
	to.post(&message{Topic: to.topic, Event: "presence_state", Payload: toJSON(present)})
}

// track replaces a channel's presence, and tells the members that have enabled presence.
func (all members) track(c *channel, state json.RawMessage) {
	if state == nil && all[c] == nil {
		return
	}
	diff := c.message("presence_diff", object{"joins": presences{}.add(c, state), "leaves": presences{}.add(c, all[c])})
	all[c] = state
	for member := range all {
		if member.watchesPresence() {
			member.post(diff)
		}
	}
}
