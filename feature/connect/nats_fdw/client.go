package nats_fdw

import (
	"cmp"
	"context"
	"net"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// client is a connection for one table. It does not reconnect, so that every interruption is reported.
type client struct {
	*connector.Remote
	conn            *nats.Conn
	closed          <-chan nats.Status
	decoder         *connector.Decoder
	stream, subject string
}

// dialer interrupts the library's handshake when its context ends.
type dialer struct {
	*connector.Remote
	ctx     context.Context
	timeout time.Duration
	stop    func() bool
}

func (d *dialer) Dial(network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(d.ctx, d.timeout)
	defer cancel()
	conn, err := d.Host.Dial(ctx, d.Server.Owner, network, address)
	if err == nil {
		d.stop = context.AfterFunc(d.ctx, func() { _ = conn.Close() })
	}
	return conn, err
}

func connect(env *function.Env, t *fdw.Table, user types.OID) (c *client, err error) {
	c = &client{stream: connector.Text(t.Options, "stream"), subject: connector.Text(t.Options, "subject")}
	if c.Remote, err = spec.OpenTable(env, t, user); err != nil {
		return nil, err
	}
	if c.decoder, err = connector.NewDecoder(t); err != nil {
		return nil, err
	}
	if c.stream+c.subject == "" {
		return nil, connector.Invalid("option \"stream\" or \"subject\" is required")
	}
	servers := connector.Text(c.Server.Options, "servers")
	perServer := c.Timeout / time.Duration(len(connector.List(servers))) // a stalled server must leave time for the others
	options := []nats.Option{nats.Name("datapunk"), nats.NoReconnect(), nats.SkipHostLookup(), nats.Timeout(perServer),
		nats.FlusherTimeout(c.Timeout), nats.UserInfo(c.Username, c.Password), nats.Token(connector.Text(c.Mapping, "token")),
		nats.PermissionErrOnSubscribe(true), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})} // the default prints
	if jwt, seed := connector.Text(c.Mapping, "jwt"), connector.Text(c.Mapping, "seed"); jwt+seed != "" {
		option, err := keyOption(jwt, seed)
		if err != nil {
			return nil, err
		}
		options = append(options, option)
	}
	if c.TLS != nil {
		options = append(options, nats.Secure(c.TLS))
	}
	return c, c.Call(env.Context, func(ctx context.Context) error {
		d := &dialer{Remote: c.Remote, ctx: ctx, timeout: perServer}
		if c.conn, err = nats.Connect(servers, append(options, nats.SetCustomDialer(d))...); err != nil {
			return cmp.Or(ctx.Err(), err)
		}
		d.stop()
		c.closed = c.conn.StatusChanged(nats.CLOSED)
		return nil
	})
}

// keyOption authenticates by an NKey, with or without a JWT.
func keyOption(jwt, seed string) (nats.Option, error) {
	pair, err := nkeys.FromSeed([]byte(seed))
	if err != nil {
		return nil, connector.Invalid("option \"seed\" must be the seed of an NKey")
	} else if jwt != "" {
		return nats.UserJWTAndSeed(jwt, seed), nil
	}
	public, err := pair.PublicKey()
	return nats.Nkey(public, pair.Sign), err
}

func (c *client) Close() { c.conn.Close() }

// decode converts a message. Its position is zero in core NATS.
func (c *client) decode(m *nats.Msg, at position) record.Record {
	return c.decoder.Decode(cmp.Or(c.stream, c.subject), at.sequence, m.Data, func(name string) any {
		switch {
		case name == "subject":
			return m.Subject
		case name == "headers":
			headers := map[string]any{}
			for key, values := range m.Header {
				for _, value := range values {
					connector.AddHeader(headers, key, []byte(value))
				}
			}
			return headers
		case at.sequence == 0:
			return nil
		case name == "sequence":
			return at.sequence
		}
		return at.time.Truncate(time.Microsecond)
	})
}
