package web

import (
	"cmp"
	"context"
	"crypto/tls"
	"net/http"
	"net/netip"
	"strings"

	"github.com/jackc/pgx/v5"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/server/web/proxies"
)

// failedLoginCost is how many requests a refused login counts as.
const failedLoginCost = 20

// gate implements ext.Gate.
type gate struct {
	server   *Server
	request  *http.Request // without the limits
	response *response
	limits   Limits
	exposed  bool // the request has crossed a network without TLS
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
	r := g.request.WithContext(g.request.Context())
	g.response.deadlines.extend(r.Body != http.NoBody)
	r.Body = &pacedBody{http.MaxBytesReader(g.response.ResponseWriter, r.Body, maxBody), &g.response.deadlines}
	return r
}

// resolveClient makes the request describe the client's own connection (W4).
func (g *gate) resolveClient(public bool) error {
	r := g.request
	if forwarded(r) {
		restoreClient(r)
		return nil
	}
	remote := func() bool { return g.address().IsValid() && !g.address().IsLoopback() }
	trusted := g.limits.Proxies.Contains(g.address())
	if g.exposed = r.TLS == nil && remote(); trusted {
		client, named, err := g.limits.Proxies.Client(r.Header)
		if err != nil {
			return err
		}
		if named {
			if r.RemoteAddr = client.String(); r.TLS != nil {
				r.TLS = &tls.ConnectionState{} // the proxy's certificate is not the client's
			}
		}
		if secure, known := proxies.Secure(r.Header); known && secure {
			r.TLS, g.exposed = cmp.Or(r.TLS, &tls.ConnectionState{}), false
		} else if known {
			r.TLS, g.exposed = nil, remote()
		}
	}
	if trusted || public { // policies and functions read these
		proxies.Describe(r.Header, g.address(), r.TLS != nil)
	}
	return nil
}

// claim returns what the request needs besides the slot of its connection.
func (g *gate) claim() claim {
	r := g.request
	c := claim{upgrade: r.Header.Get("Upgrade") != ""}
	if !forwarded(r) {
		c.client = networkOf(g.address())
	}
	if headerBytes(r) > ConnectionBytes/4 {
		c.slots++
	}
	if r.ProtoMajor == 2 {
		if c.slots++; r.ContentLength < 0 {
			c.slots += receiveWindow / ConnectionBytes
		} else {
			c.slots += int(min(r.ContentLength, receiveWindow) / ConnectionBytes)
		}
	}
	return c
}

func headerBytes(r *http.Request) int {
	const overhead = 64 // of an entry in the map
	n := len(r.RequestURI)
	for name, values := range r.Header {
		for _, value := range values {
			n += len(name) + len(value) + overhead
		}
	}
	return n
}

// hold replaces what the request holds until its end.
func (g *gate) hold(c claim) error {
	g.server.slots.release(g.response.held)
	g.response.held = claim{}
	err := g.server.slots.acquire(c, g.limits.Connections)
	if err == nil {
		g.response.held = c
	}
	return err
}

func (g *gate) holdMore(slots int) error {
	needed := g.response.held
	needed.slots += slots
	return g.hold(needed)
}
