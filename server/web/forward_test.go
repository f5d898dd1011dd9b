package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"datapunk/ext"
	"datapunk/internal/clock"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
)

// echoServer describes each request that it serves itself.
func echoServer(t *testing.T, leads *atomic.Bool, dial func(context.Context) (net.Conn, error)) *Server {
	echo := func(w http.ResponseWriter, r *http.Request, _ ext.Gate) error {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			fmt.Fprintf(w, "%s %s %v %s %s [%s]", r.RemoteAddr, r.Host, r.TLS != nil, r.URL.RawQuery, body, r.Header.Get(addressHeader))
		}
		return err
	}
	return New(Options{Clock: clock.Wall{}, Probes: http.NotFoundHandler(), Logf: t.Logf, DialLeader: dial,
		Routes: []ext.Route{{Pattern: "/echo", Public: echo, OnLeader: true}},
		Limits: func() Limits { return Limits{Body: 10, Rate: 100, Timeout: time.Minute, Connections: 100} },
		Leads:  func(context.Context) (bool, error) { return leads.Load(), nil }})
}

func TestForward(t *testing.T) {
	testsize.Slow(t)
	var leads, down atomic.Bool
	leads.Store(true)
	leader := echoServer(t, &leads, nil)
	follower := echoServer(t, new(atomic.Bool), func(context.Context) (net.Conn, error) {
		if down.Load() {
			return nil, errors.New("no link")
		}
		near, far := net.Pipe()
		go leader.ServeForwarded(t.Context(), far)
		return near, nil
	})
	want := func(s *Server, body string, status int, part string) {
		t.Helper()
		r, w := httptest.NewRequest(http.MethodPost, "https://localhost/echo?a=1;2&b=%", strings.NewReader(body)), httptest.NewRecorder()
		r.Header.Set(addressHeader, "claimed")
		if s.routes.ServeHTTP(w, r); w.Code != status || !strings.Contains(w.Body.String(), part) {
			t.Errorf("got %d %s, want %d %s", w.Code, w.Body, status, part)
		}
	}
	want(follower, "text", 200, "192.0.2.1:1234 localhost true a=1;2&b=% text []")
	want(leader, "text", 200, "192.0.2.1:1234")
	want(follower, "more than ten bytes", 413, "")
	leads.Store(false)
	want(follower, "", 503, "leader has changed")
	down.Store(true)
	want(follower, "", 503, "may have taken effect")
}

// TestExtendOutlastsTimeout sends a response that takes longer than the timeout, as a download does. Its status is the first that it writes.
func TestExtendOutlastsTimeout(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testExtendOutlastsTimeout)
}

func testExtendOutlastsTimeout(t *testing.T) {
	slow := func(w http.ResponseWriter, _ *http.Request, gate ext.Gate) error {
		select {
		case <-gate.Extend(0).Context().Done():
			return errors.New("cancelled")
		case <-time.After(2500 * time.Millisecond):
			w.WriteHeader(http.StatusNoContent)
			return nil
		}
	}
	listener, err := simulation.Network().Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{Handler: New(Options{Clock: clock.Wall{}, Probes: http.NotFoundHandler(), Logf: t.Logf, Routes: []ext.Route{{Pattern: "/slow", Public: slow}},
		Limits: func() Limits { return Limits{Rate: 100, Timeout: 300 * time.Millisecond, Connections: 100} }}).routes}
	go s.Serve(listener)
	defer s.Close()
	response, err := http.Get("http://" + listener.Addr().String() + "/slow")
	if err != nil {
		t.Fatal(err)
	}
	if response.Body.Close(); response.StatusCode != http.StatusNoContent {
		t.Errorf("got %s", response.Status)
	}
}
