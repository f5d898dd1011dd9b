package logins

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	_ "datapunk/ext/datapunk"
	_ "datapunk/feature/operate/console"
	_ "datapunk/feature/operate/metrics"
	_ "datapunk/feature/schema/history"
	_ "datapunk/feature/security/credcheck"
	_ "datapunk/feature/security/ldapsync"
	_ "datapunk/feature/security/scim"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

var must = nodetest.Must

// server is a node with the roles ann and bob, whose own password is "local", and a connection of its superuser.
type server struct {
	*nodetest.Conn
	t    *testing.T
	node *node.Node
	dir  string

	options config.Options
	stop    func() error

	mu  sync.Mutex
	log strings.Builder
}

func start(t *testing.T, settings ...string) *server {
	s := startWith(t, config.Options{}, settings...)
	s.Run("CREATE ROLE ann LOGIN PASSWORD 'local'; CREATE ROLE bob LOGIN PASSWORD 'local'")
	return s
}

func startWith(t *testing.T, o config.Options, settings ...string) *server {
	s := &server{t: t, dir: t.TempDir()}
	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, free.Close())
	o.Data, o.Listen, o.Log = s.dir, free.Addr().String(), s
	for _, setting := range append(settings, "datapunk.http_rate_limit=100000", "log_connections=on") {
		must(t, o.Set(setting))
	}
	s.options = o
	s.launch()
	s.connect()
	return s
}

// launch starts the node, or starts it again after stop.
func (s *server) launch() {
	running, err := node.Start(context.WithoutCancel(s.t.Context()), s.options)
	must(s.t, err)
	s.node, s.stop = running, sync.OnceValue(running.Stop)
	s.t.Cleanup(func() {
		if must(s.t, s.stop()); s.t.Failed() {
			s.t.Log(s.logged())
		}
	})
}

func (s *server) connect() {
	s.Conn = nodetest.Connect(s.t, "postgres://postgres@"+s.node.Addr()+"/postgres?sslmode=disable")
}

func (s *server) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(p)
}

// logged returns and clears the log.
func (s *server) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.log.Reset()
	return s.log.String()
}

func write(t *testing.T, dir, name, text string) string {
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// rule loads a pg_hba.conf with that line, after one that trusts the superuser.
func (s *server) rule(format string, args ...any) {
	s.t.Helper()
	write(s.t, s.dir, "pg_hba.conf", "host all postgres all trust\n"+fmt.Sprintf(format, args...)+"\n")
	s.Run("SELECT pg_reload_conf()")
	s.Want("SELECT error FROM pg_hba_file_rules WHERE error IS NOT NULL")
}

// client is who logs in.
type client struct {
	user, password, token string
	certificate           *tls.Certificate
}

func (c client) tls() *tls.Config {
	config := &tls.Config{InsecureSkipVerify: true}
	if c.certificate != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return c.certificate, nil }
	}
	return config
}

// query returns the first value of a query, or the error of the login.
func (s *server) query(c client, sql string) string {
	config, err := pgconn.ParseConfig("postgres://" + s.node.Addr() + "/postgres?sslmode=require")
	must(s.t, err)
	config.User, config.Password, config.TLSConfig = c.user, c.password, c.tls()
	if c.token != "" {
		config.OAuthTokenProvider = func(context.Context) (string, error) { return c.token, nil }
	}
	conn, err := pgconn.ConnectConfig(s.t.Context(), config)
	if err != nil {
		return "refused: " + err.Error()
	}
	defer conn.Close(s.t.Context())
	results, err := conn.Exec(s.t.Context(), sql).ReadAll()
	must(s.t, err)
	return string(results[0].Rows[0][0])
}

func (s *server) accepts(c client, systemUser string) {
	s.t.Helper()
	if got := s.query(c, "SELECT system_user"); got != systemUser {
		s.t.Errorf("%s: got %s, want %s", c.user, got, systemUser)
	}
}

// refuses checks a part of the client's error, and the cause in the log. It returns the log.
func (s *server) refuses(c client, message, cause string) string {
	s.t.Helper()
	s.logged()
	got := s.query(c, "SELECT 'accepted'")
	log := s.awaitLog(cause)
	if !strings.HasPrefix(got, "refused") || !strings.Contains(got, message) || !strings.Contains(log, cause) {
		s.t.Errorf("%s: got %s\n%s\nwant %s\n%s", c.user, got, log, message, cause)
	}
	return log
}

// awaitLog allows for clients that give up before the node has logged its error.
func (s *server) awaitLog(part string) (log string) {
	for range 500 {
		if log += s.logged(); strings.Contains(log, part) {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	return log
}

func (s *server) request(c client, method, path, body string) (status int, answer string) {
	request, err := http.NewRequest(method, "https://"+s.node.Addr()+path, strings.NewReader(body))
	must(s.t, err)
	request.SetBasicAuth(c.user, c.password)
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Transport{TLSClientConfig: c.tls(), DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(s.t, err)
	return response.StatusCode, string(text)
}

// overHTTP checks the status of a login to the HTTP API and to the console; 0 is a failed handshake.
func (s *server) overHTTP(c client, want int) {
	s.t.Helper()
	login, _ := json.Marshal(map[string]string{"user": c.user, "password": c.password})
	for path, body := range map[string]string{"/sql": `{"query": "SELECT 1"}`, "/ui/api/login": string(login)} {
		if status, answer := s.request(c, "POST", path, body); status != want {
			s.t.Errorf("%s as %s: got %d %s, want %d", path, c.user, status, answer, want)
		}
	}
}

func (s *server) metrics() string {
	s.Run("ALTER ROLE postgres PASSWORD 'admin'")
	_, text := s.request(client{user: "postgres", password: "admin"}, "GET", "/metrics", "")
	return text
}
