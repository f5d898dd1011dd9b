package mqtt_fdw

import (
	"bytes"
	"cmp"
	"context"
	"strings"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"datapunk/feature/internal/connector"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// The positions. The broker's session tracks the messages, so a position only says that one exists and whether the retained
// messages, which every subscription sends again, have been loaded.
const (
	retained = "retained"
	live     = "live"
)

// connecting is appended to the position, and committed, before a handshake. Only one handshake reports a lost session, since it also
// creates a new one. If its outcome is unknown, the stream does not subscribe until a message proves that the session is the old one.
const connecting = ", connecting"

// stream is a persistent session at QoS 1.
type stream struct {
	*client
	position     string
	needsSession bool // its loss is an error
	announcing   bool // the handshake waits for the commit of connecting
	unproven     bool // the session may stem from a broken handshake
	skipRetained bool
	acks         bytes.Buffer // to be sent after the commit
}

func (wrapper) Stream(env *function.Env, r fdw.StreamRequest) (fdw.Stream, error) {
	position, interrupted := strings.CutSuffix(cmp.Or(r.Position, retained), connecting)
	if position != retained && position != live {
		return nil, connector.BadPosition(r.Position, "retained or live")
	}
	c, err := newClient(env, r.Table, r.User, r.Consumer)
	if err != nil {
		return nil, err
	}
	needed := r.Position != "" && connector.Text(r.Table.Options, "on_session_loss") != "continue"
	s := &stream{client: c, position: position, needsSession: needed, announcing: needed && !interrupted, unproven: needed && interrupted}
	if err = c.dial(env.Context); err == nil && !s.announcing {
		err = s.resume(env.Context)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return s, nil
}

// resume makes the handshake, and subscribes unless the session is unproven.
func (s *stream) resume(ctx context.Context) error {
	present, err := s.handshake(ctx, false)
	if err == nil && !present && s.needsSession {
		_, err = s.connect(ctx, true) // so that the next attempt finds none either
		return cmp.Or(err, connector.Lost("server \"%s\" has lost the session and any messages in it", s.Server.Name))
	}
	if s.skipRetained = present && s.position == live; err != nil || s.unproven {
		return err
	}
	return s.subscribe(ctx, 1)
}

func (wrapper) DropStream(env *function.Env, r fdw.StreamRequest) error {
	c, err := newClient(env, r.Table, r.User, r.Consumer)
	if err == nil {
		defer c.Close()
		_, err = c.connect(env.Context, true)
	}
	return err
}

func (s *stream) Next(ctx context.Context, limit int) (b fdw.StreamBatch, _ error) {
	if s.announcing {
		return fdw.StreamBatch{Position: s.position + connecting}, nil
	}
	subscribed := s.unanswered == 0
	messages, err := s.receive(ctx, connector.IdleWait, limit)
	if s.unproven && err == nil {
		if messages == nil {
			return b, connector.Lost("server \"%s\" may have lost the session: a handshake failed, and no message has come since", s.Server.Name)
		}
		s.unproven, err = false, s.subscribe(ctx, 1)
	}
	if subscribed && messages == nil {
		s.position = live
	}
	for _, m := range messages {
		if m.Qos > 0 {
			ack := packets.PubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Puback}, MessageID: m.MessageID}
			err = cmp.Or(err, ack.Write(&s.acks))
		}
		if m.Qos > 0 && !m.Retain { // it was queued behind the retained messages
			s.position = live
		}
		if matches(s.filter, m.TopicName) && !(m.Retain && s.skipRetained) { // the session may still have an earlier filter
			b.Records = append(b.Records, s.decode(m))
		}
	}
	b.Position = s.position
	return b, err
}

func (s *stream) Ack(ctx context.Context, _ string) error {
	if s.announcing {
		s.announcing = false
		return s.resume(ctx)
	}
	return s.exchange(ctx, func() error {
		_, err := s.acks.WriteTo(s.conn)
		return err
	})
}
