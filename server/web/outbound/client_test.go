package outbound

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// TestAllows only compares values; it dials nothing.
func TestAllows(t *testing.T) {
	list, err := ParseAllowList("api.test:443, *.hooks.test, 10.1.0.0/16:80, [::1]:9")
	if err != nil {
		t.Fatal(err)
	}
	for target, want := range map[string]bool{
		"API.test. 192.0.2.1:443": true, "api.test 192.0.2.1:80": false, "a.hooks.test 192.0.2.1:1": true, "badhooks.test 192.0.2.1:1": false,
		"any.test 10.1.2.3:80": true, "any.test 10.2.0.1:80": false, "any.test [::1]:9": true, "api.test 10.1.2.3:443": false,
		"api.test [::ffff:127.0.0.1]:443": false, "api.test 169.254.0.1:443": false, "api.test 0.0.0.0:443": false,
		"api.test [64:ff9b::a00:1]:443": false, "api.test 100.64.0.1:443": false,
	} {
		if host, address, _ := strings.Cut(target, " "); list.allows(host, netip.MustParseAddrPort(address)) != want {
			t.Errorf("%s: want %v", target, want)
		}
	}
	for _, text := range []string{"https://api.test", "a*.test", "*.", "*.:443", "a.test:0", "10.0.0.0/40"} {
		if _, err := ParseAllowList(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestClient(t *testing.T) {
	closed := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request reached the closed server") }))
	defer closed.Close()
	open := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, closed.URL, http.StatusFound)
		case "/stall":
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	}))
	defer open.Close()
	list, _ := ParseAllowList("*, " + open.Listener.Addr().String())
	for url, want := range map[string]string{open.URL: "", open.URL + "/redirect": "not allowed", open.URL + "/stall": "Timeout",
		closed.URL: "not allowed", strings.Replace(closed.URL, "127.0.0.1", "localhost", 1): "not allowed"} {
		timeout := time.Minute
		if want == "Timeout" {
			timeout = 50 * time.Millisecond
		}
		answer, err := NewClient(list, timeout).Get(url)
		if err == nil {
			_, err = io.ReadAll(answer.Body)
			answer.Body.Close()
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", url, err, want)
		}
	}
}
