package web

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
)

// failedLoginCost is how many requests a refused login counts as.
const failedLoginCost = 20

// gate implements ext.Gate.
type gate struct {
	server   *Server
	request  *http.Request // without the limits
	response *response
	limits   Limits
}

// address is not valid on a Unix socket.
func (g *gate) address() netip.Addr {
	peer, _ := netip.ParseAddrPort(g.request.RemoteAddr)
	return peer.Addr().Unmap()
}

func (g *gate) Host() (ext.Host, error) { return g.server.Host() }

func (g *gate) SignOn() ext.SignOn { return g.server.SignOn() }

func (g *gate) Spooler(limit int64) (format.Spooler, error) { return g.server.Spooler(limit) }

func (g *gate) Login(ctx context.Context, c ext.Credentials) (*pgx.Conn, error) {
	if c.User == "" || c.Password == "" && c.Verified == 0 && c.IDToken == nil || strings.ContainsRune(c.User+c.Password+c.Database, 0) {
		return nil, pgerr.New(pgerr.InvalidAuthorizationSpecification, "a role name and its password are required").
			WithHint("Use HTTP Basic authentication. HTTP needs a password even where SQL connections are trusted.")
	}
	c.Database = cmp.Or(c.Database, "postgres")
	conn, err := g.server.Login(ctx, g.request, c)
	if err != nil {
		if status, _ := describe(err); status == http.StatusUnauthorized {
			g.server.rates.charge(g.address(), g.limits.Rate, g.server.Clock.Now(), failedLoginCost)
		}
	}
	return conn, err
}

func (g *gate) Extend(maxBody int64) *http.Request {
	control := http.NewResponseController(g.response)
	deadline := func() time.Time { return g.server.Clock.Now().Add(g.limits.Timeout) }
	g.response.beforeWrite = func() { _ = control.SetWriteDeadline(deadline()) }
	r := g.request.WithContext(g.request.Context())
	if r.Body == http.NoBody { // as at the end of a pacedBody
		_ = control.SetReadDeadline(time.Time{})
	}
	r.Body = &pacedBody{ReadCloser: http.MaxBytesReader(g.response.ResponseWriter, r.Body, maxBody), control: control, deadline: deadline}
	return r
}

// pacedBody gives each read a deadline of its own.
type pacedBody struct {
	io.ReadCloser
	control  *http.ResponseController
	deadline func() time.Time
}

func (b *pacedBody) Read(p []byte) (int, error) {
	_ = b.control.SetReadDeadline(b.deadline())
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF { // net/http now reads to detect a closed connection, and would cancel the request at the deadline
		_ = b.control.SetReadDeadline(time.Time{})
	}
	return n, err
}
