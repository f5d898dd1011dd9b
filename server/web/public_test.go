package web

import (
	"bufio"
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datapunk/ext"
	"datapunk/internal/clock"
	"datapunk/internal/simulation"
	"datapunk/server/web/proxies"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// publicServer has an application's route /app and a private one.
func publicServer(t *testing.T, limits Limits, site string, app func(http.ResponseWriter, *http.Request, ext.Gate) error) *Server {
	public, key, _ := ed25519.GenerateKey(nil)
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, key)
	must(t, err)
	limits.Body, limits.Rate, limits.Timeout, limits.Connections = 100, cmp.Or(limits.Rate, 1000), 10*time.Second, cmp.Or(limits.Connections, 100)
	return New(Options{Clock: clock.Wall{}, Probes: http.NotFoundHandler(), Logf: t.Errorf, Limits: func() Limits { return limits }, Site: func() string { return site },
		Routes: []ext.Route{{Pattern: "/app", Public: app, Application: true}, {Pattern: "/private", Public: app}},
		PublicCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
		}})
}

// listenPublic needs a simulation.
func listenPublic(t *testing.T, s *Server) (address string) {
	l, err := simulation.Network().Listen("127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			t.Cleanup(func() { c.Close() })
			go s.ServePublic(t.Context(), c, func() {})
		}
	}()
	return l.Addr().String()
}

// record returns the status, the body and the headers.
func record(h http.Handler, peer, url string, headers ...string) string {
	r, w := httptest.NewRequest(http.MethodGet, url, nil), httptest.NewRecorder()
	r.RemoteAddr = peer + ":9"
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	h.ServeHTTP(w, r)
	return fmt.Sprintf("%d %s %v", w.Code, w.Body, w.Header())
}

func wantParts(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("%q lacks %q", got, part)
		}
	}
}

func TestTrustedProxies(t *testing.T) {
	trusted, _ := proxies.Parse("127.0.0.1, 10.0.0.1")
	s := publicServer(t, Limits{Proxies: trusted}, "", func(w http.ResponseWriter, r *http.Request, _ ext.Gate) error {
		fmt.Fprintf(w, "%s %v [%s]", r.RemoteAddr, r.TLS != nil, r.Header.Get("X-Forwarded-For"))
		return nil
	})
	const plain, secure, named, https = "http://localhost/app", "https://localhost/app", "X-Forwarded-For: 127.0.0.1, 192.0.2.1", "X-Forwarded-Proto: https"
	wantParts(t, record(s.routes, "127.0.0.1", plain, named), "200 192.0.2.1:0 false [192.0.2.1]")
	wantParts(t, record(s.routes, "10.0.0.1", plain, named, https), "200 192.0.2.1:0 true")
	wantParts(t, record(s.routes, "10.0.0.1", plain, named, "X-Forwarded-Proto: wss"), "200 192.0.2.1:0 true")
	wantParts(t, record(s.routes, "10.0.0.1", plain, named), "403 ", "need HTTPS")
	wantParts(t, record(s.routes, "10.0.0.1", secure, named, "X-Forwarded-Proto: http"), "403 ", "need HTTPS")
	wantParts(t, record(s.routes, "127.0.0.1", plain, "X-Forwarded-For: unknown"), "400 ")
	wantParts(t, record(s.routes, "10.0.0.2", plain, named, https), "403 ", "need HTTPS")
	wantParts(t, record(s.routes, "10.0.0.2", secure, named), "200 10.0.0.2:9 true [127.0.0.1, 192.0.2.1]")
	wantParts(t, record(s.public.Handler, "10.0.0.2", secure, named), "200 10.0.0.2:9 true [10.0.0.2]")
	wantParts(t, record(s.public.Handler, "10.0.0.2", "https://localhost/private"), "404 ")
}

func TestSite(t *testing.T) {
	outside := t.TempDir()
	site := filepath.Join(outside, "site")
	write := func(names ...string) {
		for _, name := range names {
			path := filepath.Join(site, name)
			must(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("<"+name+">"), 0o600)))
		}
	}
	write("index.html", "app.js", "app.js.br", "about.html", "docs/index.html", "empty/file", ".env", ".git/config", ".well-known/a.txt", "../secret")
	must(t, os.Symlink("../secret", filepath.Join(site, "link")))
	s := publicServer(t, Limits{Rate: 1}, site, nil)
	get := func(path string, headers ...string) string {
		return record(s.public.Handler, "192.0.2.1", "https://localhost"+path, headers...)
	}
	const page = "Accept: text/html,*/*"
	wantParts(t, get("/"), "200 <index.html>", "text/html", "no-cache")
	wantParts(t, get("/app.js", "Accept-Encoding: gzip, br;q=0"), "200 <app.js> ", "text/javascript")
	wantParts(t, get("/app.js", "Accept-Encoding: gzip, br"), "200 <app.js.br>", "text/javascript", "Content-Encoding:[br]")
	wantParts(t, get("/app.js", "Range: bytes=1-3"), "206 app ")
	wantParts(t, get("/about"), "200 <about.html>")
	wantParts(t, get("/docs?a=b"), "302 ", "Location:[/docs/?a=b]")
	wantParts(t, get("/docs/"), "200 <docs/index.html>")
	wantParts(t, get("/.well-known/a.txt"), "200 ")
	wantParts(t, get("/notes/7", page, "Sec-Fetch-Site: cross-site"), "200 <index.html>")
	for _, path := range []string{"/missing.js", "/empty/", "/.env", "/.git/config", "/link", "/%2e%2e/secret", "/docs/%2e%2e%2f.env", "/%00"} {
		wantParts(t, get(path), "404 404 page")
	}
	_, tag, _ := strings.Cut(get("/"), "Etag:[")
	tag, _, _ = strings.Cut(tag, "]")
	wantParts(t, get("/", "If-None-Match: "+tag), "304 ")
	wantParts(t, record(s.public.Handler, "192.0.2.1", "http://localhost/notes?a=b"), "302 ", "https://localhost/notes?a=b")
	write("404.html")
	wantParts(t, get("/notes/7", page), "404 <404.html>")
	if s.slots.inUse() != 0 || len(s.slots.clients) != 0 {
		t.Errorf("%d slots are still held, by %v", s.slots.inUse(), s.slots.clients)
	}
}

// TestSiteRevalidation deploys a page of the same size and time, as reproducible builds do.
func TestSiteRevalidation(t *testing.T) {
	site, built := t.TempDir(), time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
	s := publicServer(t, Limits{}, site, nil)
	get := func(headers ...string) string {
		return record(s.public.Handler, "192.0.2.1", "https://localhost/", headers...)
	}
	deploy := func(name, text string) {
		path := filepath.Join(site, name)
		must(t, errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, built, built)))
	}
	deploy("index.html", "first")
	_, tag, _ := strings.Cut(get(), "Etag:[")
	tag, _, _ = strings.Cut(tag, "]")
	deploy("index.html", "later")
	wantParts(t, get("If-None-Match: "+tag), "200 later")
	wantParts(t, get("If-Modified-Since: "+built.Format(http.TimeFormat)), "200 later")
	deploy("index.html.gz", "zip")
	wantParts(t, get("Accept-Encoding: gzip"), "200 zip", "Content-Length:[3]")
	wantParts(t, get("Accept-Encoding: gzip", "Range: bytes=1-"), "206 ip", "Content-Length:[2]")
}

func TestFollowersLeavePrivateSlots(t *testing.T) { simulation.Run(t, testFollowersLeavePrivateSlots) }

func testFollowersLeavePrivateSlots(t *testing.T) {
	const limit = 3
	s := publicServer(t, Limits{Connections: limit}, "", nil)
	for range limit + privateSlots {
		near, far := net.Pipe()
		defer near.Close()
		go s.ServeForwarded(t.Context(), far)
	}
	if time.Sleep(minIdle); s.slots.inUse() != limit {
		t.Errorf("links of followers hold %d slots", s.slots.inUse())
	}
}

func TestIdleConnectionsGiveWay(t *testing.T) { simulation.Run(t, testIdleConnectionsGiveWay) }

func testIdleConnectionsGiveWay(t *testing.T) {
	release := make(chan struct{})
	s := publicServer(t, Limits{Connections: 3}, "", func(w http.ResponseWriter, r *http.Request, _ ext.Gate) error {
		if r.URL.RawQuery == "wait" {
			<-release
		}
		return nil
	})
	address := listenPublic(t, s)
	send := func(c net.Conn, query string) net.Conn {
		fmt.Fprintf(c, "GET /app?%s HTTP/1.1\r\nHost: localhost\r\n\r\n", query)
		time.Sleep(minIdle)
		return c
	}
	dial := func() net.Conn {
		c, err := simulation.DialContext(t.Context(), "tcp", address)
		must(t, err)
		return c
	}
	want := func(c net.Conn, status string) {
		t.Helper()
		got := "closed"
		if response, err := http.ReadResponse(bufio.NewReader(c), nil); err == nil {
			got = response.Status
		}
		wantParts(t, got, status)
	}
	busy, silent := send(dial(), "wait"), dial()
	time.Sleep(minIdle)
	idle := send(dial(), "")
	want(idle, "200")
	second := send(dial(), "wait")
	want(silent, "closed")
	want(send(idle, ""), "200")
	third := send(dial(), "wait")
	want(idle, "closed")
	want(send(dial(), ""), "503")
	close(release)
	for _, c := range []net.Conn{busy, second, third} {
		want(c, "200")
	}
	if time.Sleep(2 * publicIdleTimeout); s.Memory() != 0 || s.slots.refused != 0 {
		t.Errorf("%d bytes and %d refused connections are left", s.Memory(), s.slots.refused)
	}
}

func TestShares(t *testing.T) {
	const limit = 8000
	s := slots{clock: clock.Wall{}}
	count := func(c claim) (n int) {
		for ; n < limit && s.acquire(c, limit) == nil; n++ {
		}
		return n
	}
	if n := count(claim{client: netip.MustParseAddr("192.0.2.1"), upgrade: true}); n != limit/4 {
		t.Errorf("one client has got %d WebSockets", n)
	}
	if n := count(claim{upgrade: true}); n != limit/8*7-limit/4 {
		t.Errorf("the others have got %d", n)
	}
	must(t, s.acquire(claim{client: netip.MustParseAddr("192.0.2.2")}, limit))
}

// TestHTTP2OutlastsTimeout has an upload and a stream of events whose pauses on the server exceed the timeout.
func TestHTTP2OutlastsTimeout(t *testing.T) { simulation.Run(t, testHTTP2OutlastsTimeout) }

func testHTTP2OutlastsTimeout(t *testing.T) {
	late, stalled := make(chan io.Reader, 1), make(chan error, 1)
	s := publicServer(t, Limits{}, "", func(w http.ResponseWriter, r *http.Request, g ext.Gate) (err error) {
		body := g.Extend(1000).Body
		switch r.URL.RawQuery {
		case "late":
			late <- body
			return nil
		case "unread":
			for ; err == nil; _, err = w.Write(make([]byte, 64<<10)) {
			}
			stalled <- err
			return err
		}
		for b := make([]byte, 1); ; time.Sleep(time.Minute) {
			if _, err = io.ReadFull(body, b); err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
			_, _ = w.Write(b)
			must(t, http.NewResponseController(w).Flush())
		}
	})
	transport := &http.Transport{DialContext: simulation.DialContext, ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}}
	defer transport.CloseIdleConnections()
	url := "https://" + listenPublic(t, s) + "/app?"
	post := func(query string, body io.Reader) *http.Response {
		response, err := (&http.Client{Transport: transport}).Post(url+query, "text/plain", body)
		must(t, err)
		t.Cleanup(func() { response.Body.Close() })
		return response
	}
	slow, feed := io.Pipe()
	go func() {
		for _, part := range []string{"a", "b", "c"} {
			_, _ = io.WriteString(feed, part)
			time.Sleep(45 * time.Second)
		}
		feed.Close()
	}()
	response := post("", slow)
	echo, err := io.ReadAll(response.Body)
	wantParts(t, fmt.Sprintf("%s %s %v", response.Proto, echo, err), "HTTP/2.0 abc <nil>")

	silent, _ := io.Pipe()
	wantParts(t, post("", silent).Status, "504")
	post("unread", nil)
	if err := <-stalled; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a client that does not read: %v", err)
	}
	post("late", strings.NewReader("a"))
	time.Sleep(time.Second)
	_, _ = (<-late).Read(make([]byte, 1)) // as httputil.ReverseProxy may
}
