package pg_net

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"datapunk/server/nodetest"
)

func TestRequests(t *testing.T) {
	var received atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/submit" {
			http.Redirect(w, r, "/result", http.StatusSeeOther)
			return
		}
		received.Add(1)
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s %s %s %s\x00", r.Method, r.RequestURI, r.Header.Get("X-N"), body)
	}))
	defer server.Close()
	unlisted := httptest.NewServer(server.Config.Handler)
	defer unlisted.Close()
	stalled := nodetest.StalledAddress(t)
	n := nodetest.Start(t, "datapunk.outbound_allow="+server.Listener.Addr().String()+","+stalled)
	n.Run("CREATE EXTENSION pg_net; CREATE ROLE app LOGIN; CREATE ROLE other LOGIN IN ROLE pg_write_all_data; CREATE ROLE datapunk_outbound ROLE app")
	n.Run("SELECT net.wait_until_running()")
	app, other, get := n.As("app"), n.As("other"), "net.http_get('"+server.URL+"')"
	collect := func(call, field string, want string) {
		t.Helper()
		app.Want("SELECT status, "+field+" FROM net.http_collect_response("+app.Run("SELECT "+call)+", async => false)", want)
	}

	app.Run("BEGIN")
	collect(get, "response", "PENDING|NULL")
	app.Run("ROLLBACK")
	slow := app.Run("SELECT net.http_get('http://" + stalled + "', timeout_milliseconds => 600000)")
	collect("net.http_post('"+server.URL+`/p?a=1', '[1]', '{"b": "x &y"}', '{"x-n": 7}')`, "(response).body", "SUCCESS|POST /p?a=1&b=x%20%26y 7 [1]\ufffd")
	collect("net.http_get('http://"+stalled+"', timeout_milliseconds => 10)", "message", "ERROR|Timeout of 10 ms reached")
	collect("net.http_get('"+unlisted.URL+"')", "message ~ 'not allowed'", "ERROR|t")
	if got := received.Load(); got != 1 {
		t.Errorf("the server received %d requests, want 1", got)
	}
	app.Fails("SELECT net.http_get('"+server.URL+`', headers => '{"a": "b\r\nc: d"}')`, "invalid HTTP header")
	collect("net.http_post('"+server.URL+"/submit', '[1]')", "(response).body", "SUCCESS|GET /result  \ufffd")
	app.Fails("SELECT net.http_get(NULL)", "invalid URL")
	other.Fails("SELECT "+get, "42501")
	other.Fails("INSERT INTO net.http_request_queue VALUES (0, 'GET', '', NULL, NULL, 1, 'app', 0)", "42501")
	other.Want("SELECT id FROM net._http_response UNION SELECT id FROM net.http_request_queue")

	n.Fails("ALTER SYSTEM SET pg_net.ttl = 'soon'", "soon")
	n.Run("ALTER SYSTEM SET pg_net.ttl = '0'")
	n.Restart()
	n.Await("SELECT count(*) FROM net._http_response", "0")
	n.Want("SELECT id FROM net.http_request_queue", slow)
}
