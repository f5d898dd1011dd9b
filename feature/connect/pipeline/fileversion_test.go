package pipeline_test

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// objectServer is a bucket and a web server that counts its responses with content.
type objectServer struct {
	sync.Mutex
	content    string // of /lake/a.csv
	modified   time.Time
	noETag     bool
	downloads  int
	emptyReads int
	checks     chan struct{} // the other responses
}

func (o *objectServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o.Lock()
	defer o.Unlock()
	etag := fmt.Sprintf(`"%x"`, md5.Sum([]byte(o.content)))
	response := httptest.NewRecorder()
	if r.URL.Query().Has("list-type") {
		fmt.Fprintf(w, "<ListBucketResult><Contents><Key>a.csv</Key><ETag>%s</ETag><Size>%d</Size><LastModified>%s</LastModified></Contents>"+
			"<Contents><Key>empty.csv</Key><ETag>0</ETag></Contents></ListBucketResult>",
			etag, len(o.content), o.modified.Format(time.RFC3339))
	} else if r.URL.Path == "/lake/empty.csv" {
		o.emptyReads++
		return
	} else {
		if !o.noETag {
			w.Header().Set("ETag", etag)
			response.Header().Set("ETag", etag)
		}
		http.ServeContent(response, r, "", o.modified, strings.NewReader(o.content))
		http.ServeContent(w, r, "", o.modified, strings.NewReader(o.content))
	}
	if response.Body.Len() > 0 {
		o.downloads++
		return
	}
	select {
	case o.checks <- struct{}{}:
	default:
	}
}

// replace returns the number of downloads since the last call.
func (o *objectServer) replace(content string, age time.Duration) (downloads int) {
	o.Lock()
	defer o.Unlock()
	downloads, o.downloads = o.downloads, 0
	if content != "" {
		o.content, o.modified = content, time.Now().Add(-age).UTC()
	}
	return downloads
}

func TestLoadedObjectIsNotDownloadedAgain(t *testing.T) {
	testsize.Slow(t)
	for name, source := range map[string]string{"pattern": "s3://lake/*.csv", "object": "s3://lake/a.csv", "etag": "/a.csv", "modified": "/a.csv"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := &objectServer{noETag: name == "modified", checks: make(chan struct{})}
			o.replace("id\n1\n", time.Hour)
			server := httptest.NewServer(o)
			t.Cleanup(server.Close)
			if source[0] == '/' {
				source = server.URL + source
			}
			n := nodetest.Start(t, "datapunk.outbound_allow=127.0.0.1")
			n.Run(fmt.Sprintf(`CREATE EXTENSION s3_fdw; CREATE SERVER lake FOREIGN DATA WRAPPER s3_fdw OPTIONS (endpoint '%s');
				CREATE TABLE t (id int); SELECT datapunk.create_pipeline('p', '%s', 't', schedule => '20ms')`, server.URL, source))
			n.Await(ids, "{1}|0")
			o.replace("", 0)
			n.Restart()
			for range 3 {
				select {
				case <-o.checks:
				case <-time.After(testsize.Timeout(time.Minute)):
					t.Fatal("the pipeline does not ask whether the object has changed")
				}
			}
			if downloads := o.replace("id\n1\n2\n", 2*time.Hour); downloads > 0 {
				t.Errorf("%d downloads of an unchanged object", downloads)
			}
			n.Await(ids, "{1,2}|0")
			o.Lock()
			defer o.Unlock()
			if o.emptyReads > 2 { // once for each start
				t.Errorf("%d requests for an empty object", o.emptyReads)
			}
		})
	}
}

func TestObjectChangedInItsMiddle(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	o, padding := &objectServer{}, strings.Repeat("x", 200_000)
	o.replace("a,id,z\n"+padding+",1,"+padding+"\n", time.Hour)
	server := httptest.NewServer(o)
	t.Cleanup(server.Close)
	n := nodetest.Start(t, "datapunk.outbound_allow=127.0.0.1")
	n.Run(`CREATE EXTENSION s3_fdw; CREATE SERVER lake FOREIGN DATA WRAPPER s3_fdw OPTIONS (endpoint '` + server.URL + `');
		CREATE TABLE t (a text, id int, z text); SELECT datapunk.create_pipeline('p', 's3://lake/*.csv', 't', schedule => '20ms')`)
	n.Await(ids, "{1}|0")
	o.replace("a,id,z\n"+padding+",2,"+padding+"\n", 0)
	n.AwaitFailure("has changed since it was read")
}
