package subscriber

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/catalog/desc"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/replication/sender"
	"datapunk/types/safesql"
)

// feed is a connection on which a publisher sends the changes of a slot. One goroutine may read it while another confirms.
type feed struct {
	conn net.Conn
	in   *pgproto3.Frontend
}

// item is one message of a feed.
type item struct {
	at     kv.Position
	sent   int64  // by the publisher's clock, in µs since 2000
	data   []byte // a pgoutput message, valid until the next item; nil for a keepalive
	answer bool   // the keepalive requests a reply
}

// start turns the connection into the feed of a subscription, from a position on. The feed ends with the context.
func (p *Publisher) start(ctx context.Context, s *desc.Subscription, from kv.Position) (*feed, error) {
	names := strings.ReplaceAll(safesql.Idents(s.Publications).String(), "'", "''")
	command := fmt.Sprintf("%s SLOT %s LOGICAL %v (proto_version '1', publication_names '%s'", sender.Start, safesql.Ident(*s.Slot).String(), from, names)
	if s.Binary && p.version >= 14 {
		command += ", binary 'true'"
	}
	if s.NoOrigin { // a publisher that cannot filter refuses, which is safer than a replication loop
		command += ", origin 'none'"
	}
	err := p.conn.SyncConn(ctx)
	var taken *pgconn.HijackedConn
	if err == nil {
		taken, err = p.conn.Hijack()
	}
	if err != nil {
		return nil, remote(ctx, pgerr.ConnectionFailure, err, "could not start WAL streaming")
	}
	f := &feed{taken.Conn, pgproto3.NewFrontend(taken.Conn, taken.Conn)}
	context.AfterFunc(ctx, func() { _ = f.conn.Close() })
	if err = f.begin(ctx, command+")"); err != nil {
		return nil, remote(ctx, pgerr.ProtocolViolation, err, "could not start WAL streaming")
	}
	return f, nil
}

// The publisher may take a moment to notice that a restarted worker has closed its previous connection.
const slotAttempts, slotDelay = 15, 200 * time.Millisecond

// begin sends the command that starts the feed, and repeats it for a while if the slot is active.
func (f *feed) begin(ctx context.Context, command string) error {
	for attempt := 1; ; attempt++ {
		if err := f.send(&pgproto3.Query{String: command}); err != nil {
			return err
		}
		_, err := f.receive()
		if refusal, ok := errors.AsType[*pgconn.PgError](err); !ok || refusal.Code != string(pgerr.ObjectInUse) || attempt == slotAttempts {
			return err
		}
		if _, lost := f.in.Receive(); lost != nil || clock.Sleep(ctx, clock.Wall{}, slotDelay) != nil { // after ReadyForQuery
			return err
		}
	}
}

func (f *feed) send(m pgproto3.FrontendMessage) error {
	data, err := m.Encode(nil)
	if err == nil {
		_, err = f.conn.Write(data)
	}
	return err
}

// receive returns the bytes of the next CopyData, or none for the message that begins the feed.
func (f *feed) receive() ([]byte, error) {
	for {
		m, err := f.in.Receive()
		switch m := m.(type) {
		case nil:
			return nil, err
		case *pgproto3.CopyData:
			return m.Data, nil
		case *pgproto3.CopyBothResponse:
			return nil, nil
		case *pgproto3.ErrorResponse:
			return nil, pgconn.ErrorResponseToPgError(m)
		case *pgproto3.NoticeResponse, *pgproto3.ParameterStatus:
		default:
			return nil, errors.New("data stream from publisher has ended")
		}
	}
}

// next waits for an item.
func (f *feed) next(ctx context.Context) (item, error) {
	m, err := f.receive()
	number := func(at int) uint64 { return binary.BigEndian.Uint64(m[at:]) }
	switch {
	case err != nil:
		return item{}, remote(ctx, pgerr.ConnectionFailure, err, "could not receive data from WAL stream")
	case len(m) > 25 && m[0] == sender.KindData:
		return item{at: kv.Position(number(1)), sent: int64(number(17)), data: m[25:]}, nil
	case len(m) == 18 && m[0] == sender.KindKeepalive:
		return item{at: kv.Position(number(1)), sent: int64(number(9)), answer: m[17] != 0}, nil
	}
	return item{}, pgerr.New(pgerr.ProtocolViolation, "invalid replication message from the publisher")
}

// confirm tells the publisher before which position all is applied and durable, and may ask for an answer.
func (f *feed) confirm(at kv.Position, now int64, ask bool) error {
	m := []byte{sender.KindStatus}
	for _, n := range []uint64{uint64(at), uint64(at), uint64(at), uint64(now)} {
		m = binary.BigEndian.AppendUint64(m, n)
	}
	if m = append(m, 0); ask {
		m[len(m)-1] = 1
	}
	return f.send(&pgproto3.CopyData{Data: m})
}
