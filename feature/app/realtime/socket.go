package realtime

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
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

// socket is a client's connection. Other goroutines than that of run may only call post and stop.
type socket struct {
	hub      *hub
	conn     *websocket.Conn
	request  api.Request
	database types.OID
	arrays   bool // version 2.0.0
	channels map[string]*channel
	mailbox  mailbox
	wasSlow  bool // its last query

	ctx  context.Context
	stop context.CancelCauseFunc
}

func (h *hub) serveSocket(w http.ResponseWriter, r *api.Request) error {
	version := r.HTTP.URL.Query().Get("vsn")
	if version != "" && version != "1.0.0" && version != "2.0.0" {
		return pgerr.Unsupported("a protocol version other than 1.0.0 and 2.0.0")
	}
	defer h.sockets.Add(-1)
	if h.sockets.Add(1) > int64(h.setting(socketSetting)) {
		return pgerr.New(pgerr.TooManyConnections, "too many WebSockets").WithHint("See " + socketSetting + ".")
	}
	untimed := r.Gate.Extend(0)
	conn, err := websocket.Accept(w, untimed, &websocket.AcceptOptions{InsecureSkipVerify: true}) // the gateway has checked Origin
	if err != nil {
		return nil // Accept has answered
	}
	conn.SetReadLimit(maxMessage)
	s := &socket{hub: h, conn: conn, request: *r, database: r.Catalog.Database(), arrays: version == "2.0.0",
		channels: map[string]*channel{}, mailbox: mailbox{backlog: &h.backlog, ready: make(chan struct{}, 1)}}
	s.ctx, s.stop = context.WithCancelCause(untimed.Context())
	var reader sync.WaitGroup
	defer reader.Wait()
	defer s.close()
	inbound := make(chan *message)
	reader.Go(func() { s.stop(pgerr.Guard(func() error { return s.read(untimed.Context(), inbound) })) })
	s.run(inbound)
	return nil
}

// read uses the server's context, since the end of a Read's context would close the connection without a reason.
func (s *socket) read(server context.Context, inbound chan<- *message) error {
	perSecond := s.hub.setting(rateSetting)
	limiter := rate.NewLimiter(rate.Limit(perSecond), perSecond+2*maxChannels) // a reconnecting client joins all channels at once
	for {
		m, err := s.receive(server)
		if err != nil {
			return err
		}
		if !limiter.AllowN(s.hub.host.Now(), 1) {
			return errRate
		}
		select {
		case inbound <- m:
		case <-s.ctx.Done():
			return nil
		}
	}
}

func (s *socket) receive(ctx context.Context) (*message, error) {
	ctx, cancel := context.WithTimeout(ctx, silenceTimeout)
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

func (s *socket) run(inbound <-chan *message) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for s.ctx.Err() == nil {
		select {
		case <-s.ctx.Done():
		case m := <-inbound:
			s.handle(m)
		case <-ticker.C:
			s.checkCredentials()
		case <-s.mailbox.ready:
			if i, found := s.mailbox.first(); found {
				s.deliver(i)
				s.mailbox.pop()
			}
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
	s.stop(nil)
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
	reason := messageOf(cause)
	_ = s.conn.Close(status, strings.ToValidUTF8(reason[:min(len(reason), maxReason)], "")) // the client may be gone
}

func messageOf(err error) string {
	if e, ok := errors.AsType[*pgerr.Error](err); ok {
		return e.Message
	}
	return err.Error()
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
		s.reply(m, "error", object{"reason": messageOf(err)})
	}
}

// authenticate returns the socket's request with the present configuration and the identity of a token.
func (s *socket) authenticate(token string) (r *api.Request, err error) {
	r = new(s.request)
	if r.Endpoint, err = api.Open(s.ctx, s.hub.host, s.request.Database); err != nil {
		return nil, err
	}
	if r.Catalog.Database() != s.database {
		return nil, errors.New("the database was replaced")
	}
	s.request.Endpoint = r.Endpoint // releases the old catalog
	r.Identity, err = r.Authenticate(r.APIKey, token)
	return r, err
}

// checkCredentials closes the socket if those of its handshake are no longer valid, and channels whose tokens are not.
func (s *socket) checkCredentials() {
	if _, err := s.authenticate(s.request.Bearer); err != nil {
		s.stop(err)
		return
	}
	valid := map[string]bool{s.request.Bearer: true}
	for _, c := range s.channels {
		valid[c.token] = valid[c.token] || c.authenticate() != nil
	}
}
