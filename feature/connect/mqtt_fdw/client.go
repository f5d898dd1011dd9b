package mqtt_fdw

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/budget"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// keepAliveSeconds is how long the broker lets a transaction keep the client silent.
const keepAliveSeconds = 600

// client is a synchronous MQTT 3.1.1 subscriber. It reads only on demand, so the broker holds any backlog.
type client struct {
	*connector.Remote
	decoder    *connector.Decoder
	id, filter string
	conn       net.Conn
	in         *bufio.Reader
	qos        byte
	unanswered int   // pings and subscriptions
	count      int64 // of decoded messages
}

func newClient(env *function.Env, t *fdw.Table, user types.OID, id string) (c *client, err error) {
	c = &client{id: id, filter: connector.Text(t.Options, "topic")}
	if c.Remote, err = spec.OpenTable(env, t, user); err == nil {
		c.decoder, err = connector.NewDecoder(t)
	}
	return c, err
}

func (c *client) Close() {
	if c.conn != nil {
		_ = c.conn.Close()
	}
}

// until runs fn, and interrupts its I/O when ctx ends. An interrupted Peek leaves the connection usable.
func (c *client) until(ctx context.Context, fn func() error) error {
	interrupted := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() { interrupted <- c.conn.SetDeadline(time.Unix(1, 0)) })
	err := fn()
	if !stop() {
		return cmp.Or(<-interrupted, c.conn.SetDeadline(time.Time{}), ctx.Err())
	}
	return err
}

// exchange runs I/O within the server's timeout.
func (c *client) exchange(ctx context.Context, fn func() error) error {
	return c.Call(ctx, func(ctx context.Context) error { return c.until(ctx, fn) })
}

// connect replaces the connection, and reports whether the broker had a session. With clean it removes that.
func (c *client) connect(ctx context.Context, clean bool) (present bool, err error) {
	if err := c.dial(ctx); err != nil {
		return false, err
	}
	return c.handshake(ctx, clean)
}

func (c *client) dial(ctx context.Context) (err error) {
	c.Close()
	if c.conn, err = c.DialContext(ctx, "tcp", connector.Text(c.Server.Options, "broker")); err != nil {
		return c.Error(ctx, err)
	}
	c.in = bufio.NewReaderSize(c.conn, 64<<10)
	return nil
}

func (c *client) handshake(ctx context.Context, clean bool) (present bool, err error) {
	hello := packets.NewControlPacket(packets.Connect).(*packets.ConnectPacket)
	hello.ProtocolName, hello.ProtocolVersion, hello.Keepalive = "MQTT", 4, keepAliveSeconds
	hello.ClientIdentifier, hello.CleanSession = c.id, clean
	hello.Username, hello.UsernameFlag, hello.Password, hello.PasswordFlag = c.Username, c.Username != "", []byte(c.Password), c.Password != ""
	err = c.exchange(ctx, func() error {
		if err := hello.Write(c.conn); err != nil {
			return err
		}
		packet, err := c.readPacket()
		answer, ok := packet.(*packets.ConnackPacket)
		if err != nil || !ok {
			return cmp.Or(err, packets.ErrorProtocolViolation)
		}
		if present = answer.SessionPresent; answer.ReturnCode != packets.Accepted {
			return cmp.Or(packets.ConnErrors[answer.ReturnCode], packets.ErrorProtocolViolation)
		}
		return nil
	})
	return present, err
}

// subscribe leaves the answer to receive, since messages may precede it.
func (c *client) subscribe(ctx context.Context, qos byte) error {
	request := packets.NewControlPacket(packets.Subscribe).(*packets.SubscribePacket)
	request.MessageID, request.Topics, request.Qoss, c.qos = 1, []string{c.filter}, []byte{qos}, qos
	c.unanswered++
	return c.exchange(ctx, func() error { return request.Write(c.conn) })
}

// readPacket checks that there is memory for the length that a packet states.
func (c *client) readPacket() (packets.ControlPacket, error) {
	for n := 2; n <= 5; n++ {
		header, err := c.in.Peek(n)
		if err != nil {
			return nil, err
		}
		if length, read := binary.Uvarint(header[1:]); read > 0 {
			if err := budget.Check(4 * int64(length)); err != nil {
				return nil, err
			}
			return packets.ReadPacket(c.in)
		}
	}
	return nil, packets.ErrorProtocolViolation
}

// receive waits for a packet, and then returns the messages that precede the answer to a ping. The ping both ends a batch without
// delay and detects a stalled broker.
func (c *client) receive(ctx context.Context, wait time.Duration, limit int) (out []*packets.PublishPacket, err error) {
	idle, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_ = c.until(idle, func() error { _, err := c.in.Peek(1); return err }) // a broken connection fails again below
	err = c.exchange(ctx, func() error {
		c.unanswered++
		if err := packets.NewControlPacket(packets.Pingreq).Write(c.conn); err != nil {
			return err
		}
		for size := 0; c.unanswered > 0 && len(out) < limit && size < connector.BatchBytes; {
			packet, err := c.readPacket()
			if err != nil {
				return err
			}
			switch p := packet.(type) {
			case *packets.PublishPacket:
				out, size = append(out, p), size+p.RemainingLength
			case *packets.PingrespPacket:
				c.unanswered--
			case *packets.SubackPacket:
				if c.unanswered--; !bytes.Equal(p.ReturnCodes, []byte{c.qos}) {
					return errors.New("the broker refused the subscription or its QoS")
				}
			}
		}
		return nil
	})
	return out, err
}

func (c *client) decode(m *packets.PublishPacket) record.Record {
	c.count++
	return c.decoder.Decode(connector.Printable([]byte(m.TopicName)), c.count, m.Payload, func(name string) any {
		switch name {
		case "topic":
			return m.TopicName
		case "retained":
			return m.Retain
		}
		return c.Host.Now()
	})
}
