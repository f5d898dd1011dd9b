package peercache_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	_ "datapunk/feature/operate/caches"
	_ "datapunk/feature/scale/tiering"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

// cluster is three encrypted nodes in the test's process. The first begins as the leader.
type cluster struct {
	*nodetest.Conn // writes
	t              *testing.T
	nodes          [3]*node.Node
	options        [3]config.Options
}

func startCluster(t *testing.T, beforeJoins func(*cluster)) *cluster {
	c, key := &cluster{t: t}, filepath.Join(t.TempDir(), "key")
	nodetest.Must(t, os.WriteFile(key, bytes.Repeat([]byte("5a"), 32), 0o600))
	t.Cleanup(c.stop)
	for i := range c.nodes {
		o := &c.options[i]
		o.Data, o.Listen, o.Log, o.Encryption.File = filepath.Join(filepath.Dir(key), strconv.Itoa(i)), "127.0.0.1:0", t.Output(), key
		for _, s := range []string{"datapunk.cache_peers=on", "datapunk.election_timeout=2s", "datapunk.zone=" + "abc"[i:i+1]} {
			nodetest.Must(t, o.Set(s))
		}
		if !*ownSegments {
			nodetest.Must(t, o.Set("autovacuum=off")) // after an ANALYZE, lookups miss until the peer has redone it
		}
		if i > 0 {
			o.Join, o.Token = c.nodes[0].Addr(), c.Notices[0]
		}
		c.start(i)
		if i == 0 {
			c.Conn = c.connect(0, "postgres", "")
			beforeJoins(c)
			c.Run("CALL datapunk.token()")
		}
	}
	c.Await("SELECT count(*) FROM datapunk.nodes WHERE role = 'voter'", "2")
	return c
}

func (c *cluster) start(i int) {
	n, err := nodetest.StartNode(c.t, c.options[i])
	nodetest.Must(c.t, err)
	c.nodes[i], c.options[i].Listen = n, n.Addr()
}

func (c *cluster) stop() {
	for _, i := range []int{1, 0, 2} { // the last leader first, so that it finds a successor
		if n := c.nodes[i]; n != nil {
			nodetest.Must(c.t, n.Stop())
		}
	}
}

func (c *cluster) restart(i int) {
	nodetest.Must(c.t, c.nodes[i].Stop())
	c.start(i)
}

func (c *cluster) connect(i int, role, options string) *nodetest.Conn {
	return nodetest.Connect(c.t, "postgres://"+role+"@"+c.nodes[i].Addr()+"/postgres?sslmode=disable"+options)
}

// reader returns a session that runs on a node and sees all earlier commits.
func (c *cluster) reader(i int, role string) *nodetest.Conn {
	return c.connect(i, role, "&default_transaction_read_only=on&datapunk.max_staleness=0&datapunk.result_cache=on")
}

// startS3 serves a bucket from memory, and counts the reads of sstables.
func startS3(t *testing.T) (reads *atomic.Int64) {
	var objects sync.Map
	reads = new(atomic.Int64)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch data, found := objects.Load(r.URL.Path); {
		case r.Method == http.MethodPut:
			body, _ := io.ReadAll(r.Body)
			objects.Store(r.URL.Path, body)
		case r.Method == http.MethodDelete:
			objects.Delete(r.URL.Path)
			w.WriteHeader(http.StatusNoContent)
		case r.URL.Query().Has("list-type"):
			io.WriteString(w, "<ListBucketResult></ListBucketResult>")
		case !found:
			w.WriteHeader(http.StatusNotFound)
		default:
			if strings.HasSuffix(r.URL.Path, ".sst") {
				reads.Add(1)
			}
			http.ServeContent(w, r, "", time.Now(), bytes.NewReader(data.([]byte)))
		}
	}))
	t.Cleanup(server.Close)
	for name, value := range map[string]string{"AWS_ENDPOINT_URL_S3": server.URL, "AWS_REGION": "us-east-1",
		"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_SESSION_TOKEN": ""} {
		t.Setenv(name, value)
	}
	return reads
}
