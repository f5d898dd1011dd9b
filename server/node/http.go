package node

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/server/command/copydata"
	"datapunk/server/pgwire/connection"
	"datapunk/server/resource/cachecontrol"
	"datapunk/server/web"
	"datapunk/server/web/proxies"
)

// newWebServer is called for the node's first HTTP connection.
func (n *Node) newWebServer() *web.Server {
	o := web.Options{Clock: n.clock, Probes: n.probes, Limits: n.httpLimits, Login: n.httpLogin, SignOn: n.signOn,
		Host: n.Host, Spooler: n.spooler, Certificate: n.Certificate, RequestCertificate: n.RequestCertificate, Logf: n.journal.Printf,
		Leads: n.clients.Leads, DialLeader: n.clients.DialLeaderHTTP, PublicCertificate: n.publicCertificate, Site: n.site}
	for _, e := range ext.All() {
		o.Routes = append(o.Routes, e.Routes...)
	}
	n.usedWeb.Store(web.New(o))
	return n.usedWeb.Load()
}

// HTTP serves a connection to the SQL port that speaks HTTP or HTTPS (pgwire.Backend).
func (n *Node) HTTP(conn net.Conn, in io.Reader) {
	n.web().Serve(n.living, conn, in, setting.HTTP.In(n.configuration) == "")
}

// listenHTTP opens the address of datapunk.http, if it has one.
func (n *Node) listenHTTP() (err error) {
	address := setting.HTTP.In(n.configuration)
	if address == "" || address == "off" {
		return nil
	}
	if n.httpListener, err = n.network.Listen(strings.TrimPrefix(address, "*")); err != nil {
		return fmt.Errorf("--http takes HOST:PORT or off: %w", err)
	}
	return nil
}

var machineName = sync.OnceValues(os.Hostname)

func (n *Node) httpHosts() []string {
	c := n.configuration
	machine, _ := machineName()
	own, _, _ := net.SplitHostPort(setting.HTTP.In(c))
	listened, _, _ := net.SplitHostPort(n.options.Listen)
	names := splitList(strings.Join([]string{machine, own, listened, setting.HTTPHosts.In(c)}, ","))
	return append(names, n.acmeConfig().Domains...)
}

func splitList(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

func (n *Node) httpLimits() web.Limits {
	c := n.configuration
	trusted, _ := n.proxies.get(setting.TrustedProxies.In(c), proxies.Parse) // the setting has been validated
	return web.Limits{Hosts: n.httpHosts, Body: setting.HTTPMaxBody.In(c) << 10, Proxies: trusted, Connections: n.maxHTTPConnections(),
		Rate: int(setting.HTTPRateLimit.In(c)), Timeout: time.Duration(setting.HTTPTimeout.In(c)) * time.Millisecond}
}

// maxHTTPConnections is as many as fit into their share of the memory. They leave a quarter of the file descriptors to the store and SQL.
func (n *Node) maxHTTPConnections() int {
	bytes := n.capacity.connections.Load()
	if bytes == 0 { // the store has not been opened yet
		bytes = cachecontrol.Divide(cachecontrol.MinMemory).Connections()
	}
	return int(min(uint64(bytes/web.ConnectionBytes), maxOpenFiles()/4*3))
}

var maxOpenFiles = sync.OnceValue(platform.MaxOpenFiles)

// httpMemory estimates what HTTP connections hold.
func (n *Node) httpMemory() int64 {
	if s := n.usedWeb.Load(); s != nil {
		return s.Memory()
	}
	return 0
}

// parsedSetting remembers the result of parsing a setting's latest value.
type parsedSetting[T any] struct {
	last atomic.Pointer[parsedValue[T]]
}

type parsedValue[T any] struct {
	text  string
	value T
	err   error
}

func (p *parsedSetting[T]) get(text string, parse func(string) (T, error)) (T, error) {
	last := p.last.Load()
	if last == nil || last.text != text {
		last = &parsedValue[T]{text: text}
		last.value, last.err = parse(text)
		p.last.Store(last)
	}
	return last.value, last.err
}

// httpLogin connects as a SQL client at the request's address would, so pg_hba.conf, limits and proxying to the leader all apply.
func (n *Node) httpLogin(ctx context.Context, r *http.Request, login ext.Credentials) (*pgx.Conn, error) {
	config, err := connConfig(login.User, login.Database, func(context.Context) (net.Conn, error) {
		return n.dialPipe(func(conn net.Conn) { n.clients.ServeForRequest(conn, r, login) })
	})
	if err != nil {
		return nil, err
	}
	config.Password, config.OnNotice, config.RuntimeParams["application_name"] = login.Password, login.OnNotice, "http"
	if login.IDToken != nil {
		if config.Password, err = login.IDToken(ctx); err != nil {
			return nil, n.logins.SignOnFailed(err)
		}
	}
	maps.Copy(config.RuntimeParams, login.Settings)
	return pgx.ConnectConfig(ctx, config)
}

func (n *Node) spooler(limit int64) (format.Spooler, error) {
	s := n.service.Load()
	if s == nil {
		return nil, connection.NoLeader()
	}
	return copydata.Spooler(&spill.Space{Files: &spill.Files{Directory: s.engine.Temporary, Limit: limit}}), nil
}
