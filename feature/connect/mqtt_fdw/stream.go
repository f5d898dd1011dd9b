package mqtt_fdw

import (
	"bytes"
	"cmp"
	"context"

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

// stream is a persistent session at QoS 1.
type stream struct {
	*client
	position     string
	skipRetained bool
	acks         bytes.Buffer // to be sent after the commit
}

func (wrapper) Stream(env *function.Env, r fdw.StreamRequest) (fdw.Stream, error) {
	if r.Position != "" && r.Position != retained && r.Position != live {
		return nil, connector.BadPosition(r.Position, "retained or live")
	}
	c, err := newClient(env, r.Table, r.User, r.Consumer)
	if err != nil {
		return nil, err
	}
	present, err := c.connect(env.Context, false)
	if err == nil && !present && r.Position != "" && connector.Text(r.Table.Options, "on_session_loss") != "continue" {
		_, err = c.connect(env.Context, true) // or the next attempt would take the new session for the old one
		err = cmp.Or(err, connector.Lost("server \"%s\" has lost the session and any messages in it", c.Server.Name))
	}
	if err == nil {
		err = c.subscribe(env.Context, 1)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return &stream{client: c, position: cmp.Or(r.Position, retained), skipRetained: present && r.Position == live}, nil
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
	subscribed := s.unanswered == 0
	messages, err := s.receive(ctx, connector.IdleWait, limit)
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
	return s.exchange(ctx, func() error {
		_, err := s.acks.WriteTo(s.conn)
		return err
	})
}
