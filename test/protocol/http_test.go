package protocol

import (
	"compress/gzip"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// postSQL sends a body to /sql at a base URL with credentials, and checks that status and answer begin with want.
func postSQL(t *testing.T, base, body, want string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	answer, err := client.Post(base+"/sql", "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		text = []byte("broken off")
	}
	if got := fmt.Sprintf("%d %s", answer.StatusCode, text); !strings.HasPrefix(got, want) {
		t.Errorf("%s %s:\n got %s\nwant %s", base, body, servertest.Truncate(got, 300), want)
	}
}

func TestHTTPSessions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	leader := servertest.NewPeer(t, map[string]string{"datapunk.http_rate_limit": "100000"}).Start()
	db, address := leader.Writer(), leader.Node.Addr()
	db.Do(`CREATE ROLE al LOGIN PASSWORD 'secret'; CREATE TABLE note (who text); INSERT INTO note VALUES ('al'), ('bo');
		ALTER TABLE note ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON note USING (who = current_user); GRANT SELECT, INSERT ON note TO al`)
	const one = `{"query": "SELECT 1"}`
	al, secure := "http://al:secret@"+address, "https://al:secret@"+address
	postSQL(t, "http://postgres:any@"+address, one, "401") // though SQL connections are trusted
	postSQL(t, al, `{"query": "SELECT *, $1::int a, $2::jsonb b, $3 c, $4 d, inet_client_addr() e FROM note", "params": [1, {"k": true}, null, ""]}`,
		`200 {"columns":["who","a","b","c","d","e"],"rows":[["al",1,{"k":true},null,"","127.0.0.1"]],"tag":"SELECT 1"}`)
	postSQL(t, al, `{"query": "DELETE FROM note"}`, `403 {"code":"42501"`)
	postSQL(t, al, `{"query": "BEGIN"}`, `400 {"code":"0A000"`)
	postSQL(t, al, `{"query": "SELECT 1", "database": "other"}`, `400 {"code":"22023"`)
	postSQL(t, al, `{"query": "COPY note TO STDOUT"}`, `400 {"code":"0A000"`)
	postSQL(t, al, `{"query": "SELECT 1 / (g - 90000) FROM generate_series(1, 90000) g"}`, "200 broken off")
	postSQL(t, "http://al:secret@"+leader.AddMember().Node.Addr(), `{"query": "INSERT INTO note VALUES ('al')"}`, "200")

	if err := os.WriteFile(db.Do("SHOW hba_file"), []byte("hostssl all al 127.0.0.1/32 trust\nhost all postgres all trust\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	db.Do("SELECT pg_reload_conf()")
	postSQL(t, al, one, `401 {"code":"28000"`)
	postSQL(t, "https://al:wrong@"+address, one, `401 {"code":"28P01"`)
	postSQL(t, secure, one, "200")
	db.Reload("datapunk.http_timeout", "500ms")
	postSQL(t, secure, `{"query": "SELECT pg_sleep(600)"}`, "504")
	db.Await("SELECT count(*) FROM pg_stat_activity WHERE usename = 'al'", "0")
}

func TestHTTPStalledBody(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := servertest.NewPeer(t, map[string]string{"datapunk.http_timeout": "300"}).Start()
	p.Writer().Do("CREATE ROLE a LOGIN PASSWORD 'b'")
	conn, err := net.Dial("tcp", p.Node.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "POST /sql HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic YTpi\r\nContent-Length: 9\r\n\r\n{")
	if answer, _ := io.ReadAll(conn); !strings.HasPrefix(string(answer), "HTTP/1.1 504") {
		t.Errorf("got %q", answer)
	}
}

func TestHTTPAddress(t *testing.T) {
	testsize.Slow(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	for _, setting := range []string{"off", l.Addr().String()} {
		address := servertest.NewPeer(t, map[string]string{"datapunk.http": setting}).Start().Node.Addr()
		postSQL(t, "http://"+address, "", "404")
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(conn, "GET /primary HTTP/1.1\r\n\r\n") // without a Host
		if answer, _ := io.ReadAll(conn); !strings.Contains(string(answer), " 200 OK") {
			t.Errorf("the probe got %q", answer)
		}
		conn.Close()
	}
	postSQL(t, "http://"+l.Addr().String(), "", "401")
}

func TestOutbound(t *testing.T) {
	testsize.Slow(t)
	var requests atomic.Int32
	remote := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/stall" {
			<-r.Context().Done()
		}
		fmt.Fprintf(w, "%s,%s", r.Method, body)
	}))
	defer remote.Close()
	db, post := servertest.Dial(t, servertest.Start(t)), "SELECT status, content FROM http_post('"+remote.URL+"', urlencode('a&b'), 'text/plain')"
	db.Do("CREATE EXTENSION http; CREATE ROLE al")
	db.Refuses(post, "are not allowed")
	db.Reload("datapunk.outbound_allow", remote.Listener.Addr().String())
	db.Refuses("SET ROLE al; "+post, "datapunk_outbound")
	db.Do("CREATE ROLE datapunk_outbound ROLE al", "SET ROLE al")
	if got := db.Do(post); got != "200|POST,a%26b" || requests.Load() != 1 {
		t.Errorf("%s after %d requests", got, requests.Load())
	}
	db.Refuses(`SELECT http(('GET', '`+remote.URL+`', ARRAY[http_header('A', E'b\r\nC: d')], NULL, NULL))`, "invalid header")
	db.Do("SET statement_timeout = 200")
	db.Refuses("SELECT http_get('"+remote.URL+"/stall')", "statement timeout")
}

func TestOutboundHeaders(t *testing.T) {
	remote := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			http.Redirect(w, r, "/", http.StatusFound)
			return
		}
		w.Header().Set("Content-Type", "text/plain; charset=ISO-8859-1")
		w.Header().Set("Content-Encoding", "gzip")
		out := gzip.NewWriter(w)
		fmt.Fprintf(out, "\xe4,%s,%s", r.Host, r.Referer())
		out.Close()
	}))
	defer remote.Close()
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE EXTENSION http")
	db.Refuses("ALTER SYSTEM SET datapunk.outbound_allow = '"+remote.URL+"'", "invalid entry")
	db.Reload("datapunk.outbound_allow", remote.Listener.Addr().String())
	db.Await(`SELECT content FROM http(('GET', '`+remote.URL+`/moved?key=secret',
		ARRAY[http_header('Host', 'virtual'), http_header('Accept-Encoding', 'gzip, br')], NULL, NULL))`, "ä,virtual,")
}
