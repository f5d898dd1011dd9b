package realtime

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/time/rate"

	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var writeTimeout = 10 * time.Second

var (
	errSlow = errors.New("the client has fallen too far behind")
	errRate = errors.New("the client exceeded " + rateSetting)
)

// socket is a client's connection. While it is idle it has only the goroutine that reads. All else is done by a worker, which wake starts
// when there is work, and whose stack ends with it. Other goroutines may only call post, wake and stop.
type socket struct {
	hub          *hub
	conn         *websocket.Conn
	request      api.Request // without the Endpoint, which would keep an old catalog
	database     types.OID
	databaseName string
	arrays       bool // version 2.0.0
	channels     map[string]*channel
	mailbox      mailbox
	wasSlow      bool // its last query

	inbound chan *message
	wakeups atomic.Int64 // not 0 while there is a worker, and after the close
	tokens  atomic.Pointer[[]heldToken]
	doubted atomic.Bool // its credentials have failed the hub's check

	ctx  context.Context
	stop context.CancelCauseFunc
}

// serveSocket returns when the socket is open, which frees what the server holds for a request.
func (h *hub) serveSocket(w http.ResponseWriter, r *api.Request) error {
	version := r.HTTP.URL.Query().Get("vsn")
	if version != "" && version != "1.0.0" && version != "2.0.0" {
		return pgerr.Unsupported("a protocol version other than 1.0.0 and 2.0.0")
	}
	if open, limit := h.sockets.Add(1), int64(h.setting(socketSetting)); limit >= 0 && open > limit {
		h.sockets.Add(-1)
		return pgerr.New(pgerr.TooManyConnections, "too many WebSockets").WithHint("See " + socketSetting + ".")
	}
	conn, err := websocket.Accept(w, r.HTTP, &websocket.AcceptOptions{InsecureSkipVerify: true}) // the gateway has checked Origin
	if err != nil {
		h.sockets.Add(-1)
		return nil // Accept has answered
	}
	conn.SetReadLimit(maxMessage)
	s := &socket{hub: h, conn: conn, request: *r, database: r.Catalog.Database(), databaseName: r.Database, arrays: version == "2.0.0",
		channels: map[string]*channel{}, inbound: make(chan *message, 1)}
	s.mailbox = mailbox{backlog: &h.backlog, ready: make(chan struct{}, 1), wake: s.wake}
	s.ctx, s.stop = context.WithCancelCause(context.WithoutCancel(r.HTTP.Context()))
	s.request.Endpoint, s.request.Gate, s.request.Memory, s.request.HTTP = nil, nil, api.Buffers(h.host), r.HTTP.WithContext(s.ctx)
	s.request.HTTP.Body = http.NoBody
	s.publishTokens()
	h.watch(s)
	context.AfterFunc(s.ctx, s.wake)
	go func() { s.stop(pgerr.Guard(s.read)) }()
	return nil
}

// read ends when the connection is closed, as by the node's shutdown.
func (s *socket) read() error {
	perSecond := s.hub.setting(rateSetting)
	limiter := rate.NewLimiter(rate.Limit(perSecond), perSecond+2*maxChannels) // a reconnecting client joins all channels at once
	for {
		m, err := s.receive()
		if err != nil {
			return err
		}
		if !limiter.AllowN(s.hub.host.Now(), 1) {
			return errRate
		}
		select {
		case s.inbound <- m:
			s.wake()
		case <-s.ctx.Done():
			return nil
		}
	}
}

// receive does not use the socket's context, whose end would close the connection without a reason.
func (s *socket) receive() (*message, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), silenceTimeout)
	defer cancel()
	kind, reader, err := s.conn.Reader(ctx)
	if err != nil {
		return nil, err
	}
	memory := api.Buffers(s.hub.host)
	defer memory.Close()
	frame, err := memory.ReadAll(reader)
	if err != nil {
		return nil, err
	}
	if kind == websocket.MessageBinary {
		return decodeBinary(frame)
	}
	return decodeText(frame, s.arrays)
}

// wake has the worker look for work. It never waits.
func (s *socket) wake() {
	if s.wakeups.Add(1) == 1 {
		go s.work()
	}
}

func (s *socket) work() {
	for seen := s.wakeups.Load(); seen > 0; seen = s.wakeups.Add(-seen) {
		if s.guard(s.drain); s.ctx.Err() != nil {
			s.guard(s.close)
			return
		}
	}
}

// guard lets a panic end only the socket.
func (s *socket) guard(f func()) {
	if err := pgerr.Guard(func() error { f(); return nil }); err != nil {
		s.hub.host.Logf("realtime: a socket has failed: %v", err)
		s.stop(err)
	}
}

func (s *socket) drain() {
	for s.ctx.Err() == nil {
		if s.doubted.Swap(false) {
			s.checkCredentials()
		}
		select {
		case m := <-s.inbound:
			if s.handle(m); m.Event == "phx_join" || m.Event == "access_token" {
				s.publishTokens()
			}
		case <-s.mailbox.ready:
			if i, found := s.mailbox.first(); found {
				s.deliver(i)
				s.mailbox.pop()
			}
		default:
			return
		}
	}
}

func (s *socket) deliver(i item) {
	switch {
	case s.channels[i.to.topic] != i.to:
	case i.batch != nil:
		i.to.deliver(i.batch, i.after)
	default:
		s.write(i.message)
	}
}

func (s *socket) close() {
	defer s.hub.sockets.Add(-1)
	defer s.request.Memory.Close()
	defer s.conn.CloseNow()
	s.hub.unwatch(s)
	for _, c := range s.channels {
		c.leave()
	}
	s.mailbox.close()
	cause, status := context.Cause(s.ctx), websocket.StatusTryAgainLater
	if _, refused := errors.AsType[*api.Error](cause); refused || cause == errRate || cause == errMalformed {
		status = websocket.StatusPolicyViolation
	} else if cause == errSlow {
		s.hub.slow.Add(1)
	}
	const maxReason = 123
	reason := pgerr.Message(cause)
	_ = s.conn.Close(status, strings.ToValidUTF8(reason[:min(len(reason), maxReason)], "")) // the client may be gone
}

func (s *socket) post(i item) {
	if _, err := s.mailbox.put(i); err != nil {
		s.stop(err)
	}
}

func (s *socket) write(m *message) {
	kind := websocket.MessageText
	if m.binary != nil {
		kind = websocket.MessageBinary
	}
	if s.ctx.Err() != nil || m.binary != nil && !s.arrays {
		return
	}
	frame := m.encode(s.arrays)
	if err := s.request.Memory.Charge(len(frame)); err != nil {
		s.stop(err)
		return
	}
	defer s.request.Memory.Release(int64(len(frame)))
	stalled := time.AfterFunc(writeTimeout, func() { s.stop(errSlow) })
	defer stalled.Stop()
	if err := s.conn.Write(s.ctx, kind, frame); err != nil {
		s.stop(err)
		return
	}
	s.hub.sent.Add(1)
}

func (s *socket) reply(to *message, status string, response object) {
	s.write(&message{JoinRef: to.JoinRef, Ref: to.Ref, Topic: to.Topic, Event: "phx_reply", Payload: toJSON(object{"status": status, "response": response})})
}

func (s *socket) handle(m *message) {
	var err error
	switch c := s.channels[m.Topic]; {
	case m.Event == "heartbeat", m.Event == "phx_leave" && c == nil:
		s.reply(m, "ok", object{})
	case m.Event == "phx_join":
		err = s.join(m)
	case c == nil:
		err = errors.New("unmatched topic")
	default:
		err = c.handle(m)
	}
	if err != nil {
		s.reply(m, "error", object{"reason": pgerr.Message(err)})
	}
}
