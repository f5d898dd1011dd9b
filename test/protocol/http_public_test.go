package protocol

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// wantResponse sends a request with pairs of header names and values, and checks that the protocol, status and body begin with want.
func wantResponse(t *testing.T, method, url, body, want string, headers ...string) {
	t.Helper()
	transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	nodetest.Must(t, err)
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := (&http.Client{Transport: transport}).Do(request)
	nodetest.Must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	nodetest.Must(t, err)
	if got := fmt.Sprintf("%s %d %s", response.Proto, response.StatusCode, text); !strings.HasPrefix(got, want) {
		t.Errorf("%s %s:\n got %s\nwant %s", method, url, servertest.Truncate(got, 300), want)
	}
}

func TestHTTPPublicListener(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	site := t.TempDir()
	nodetest.Must(t, os.WriteFile(filepath.Join(site, "index.html"), []byte("front end"), 0o600))
	p := servertest.NewPeer(t, map[string]string{"datapunk.public_listen": "127.0.0.1:0", "datapunk.trusted_proxies": "127.0.0.1",
		"pgaudit.log": "read", "log_line_prefix": "%h %d "}).Start()
	db, public := p.Writer(), "https://"+p.Node.PublicAddr()
	db.Reload("datapunk.public_site", site)
	db.Do(`CREATE EXTENSION pgaudit; CREATE ROLE al LOGIN PASSWORD 'secret'; CREATE VIEW client AS SELECT inet_client_addr() AS address; GRANT SELECT ON client TO al;
		SELECT datapunk.expose_schema('public'), datapunk.configure_api(anon_role => 'al')`)
	wantResponse(t, "GET", public+"/rest/v1/client", "", `HTTP/2.0 200 [{"address":"192.0.2.7"}]`, "X-Forwarded-For", "192.0.2.7")
	if !strings.Contains(p.ServerLog.String(), "192.0.2.7 postgres LOG:  AUDIT: ") {
		t.Error("no audit line in the log has the client")
	}
	wantResponse(t, "GET", public+"/notes/7", "", "HTTP/2.0 200 front end", "Accept", "text/html")
	for _, route := range []string{"POST /sql", "GET /ui/", "GET /metrics", "GET /primary", "POST /ingest/t", "GET /pg-meta/tables"} {
		method, path, _ := strings.Cut(route, " ")
		wantResponse(t, method, "https://al:secret@"+p.Node.PublicAddr()+path, "", "HTTP/2.0 404 404 page")
	}
	if conn, err := nodetest.Dial(t.Context(), "postgres://postgres@"+p.Node.PublicAddr()+"?connect_timeout=1"); err == nil {
		conn.Close(t.Context())
		t.Error("the public listener speaks the SQL protocol")
	}
	link := filepath.Join(t.TempDir(), "current")
	nodetest.Must(t, os.Symlink(site, link))
	db.Reload("datapunk.public_site", link)
	wantResponse(t, "GET", public+"/", "", "HTTP/2.0 200 front end")
	nodetest.Must(t, errors.Join(os.Remove(link), os.Symlink(db.Do("SHOW data_directory"), link)))
	wantResponse(t, "GET", public+"/server.key", "", "HTTP/2.0 404")
	db.Await("SELECT detail LIKE '%overlaps the data directory%' FROM datapunk.health WHERE name = 'public site'", "t")
}

func TestHTTPBehindProxy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p := servertest.NewPeer(t, map[string]string{"datapunk.trusted_proxies": "127.0.0.1"}).Start()
	db, url := p.Writer(), "http://al:secret@"+p.Node.Addr()+"/sql"
	db.Await("SELECT setting FROM pg_settings WHERE name = 'datapunk.trusted_proxies'", "127.0.0.1")
	db.Refuses("ALTER SYSTEM SET datapunk.trusted_proxies = 'proxy.example'", "invalid entry")
	db.Do("CREATE ROLE al LOGIN PASSWORD 'secret'")
	nodetest.Must(t, os.WriteFile(db.Do("SHOW hba_file"), []byte("hostssl all al 192.0.2.0/24 scram-sha-256\nhost all postgres all trust\n"), 0o600))
	db.Do("SELECT pg_reload_conf()")
	const query = `{"query": "SELECT inet_client_addr() a, ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"}`
	wantResponse(t, "POST", url, query, `HTTP/1.1 200 {"columns":["a","ssl"],"rows":[["192.0.2.7",true]]`, "X-Forwarded-For", "192.0.2.7", "X-Forwarded-Proto", "https")
	wantResponse(t, "POST", url, query, "HTTP/1.1 401", "X-Forwarded-For", "192.0.2.7")
	wantResponse(t, "POST", url, query, "HTTP/1.1 401", "X-Forwarded-For", "192.0.2.7, 198.51.100.1", "X-Forwarded-Proto", "https")
}
