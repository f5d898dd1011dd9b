package manual

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// webMock stands for every HTTP server in a page: an API, a webhook, a model provider or an S3 store.
type webMock struct {
	*httptest.Server
	mu      sync.Mutex
	objects map[string]string // by path
}

func startWebMock(t *testing.T) *webMock {
	m := &webMock{objects: map[string]string{
		"/rates":     `{"EUR": 0.92}`,
		"/v1/quakes": `{"features": [{"id": "ak01", "properties": {"mag": 4.2}}]}`,
	}}
	m.Server = httptest.NewServer(m)
	t.Cleanup(m.Close)
	return m
}

func (m *webMock) put(path, content string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.objects[path] = content
}

func (m *webMock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch content, found := m.objects[r.URL.Path]; {
	case r.URL.Path == "/v1/embeddings":
		writeEmbeddings(w, body)
	case r.URL.Path == "/v1/chat/completions":
		fmt.Fprint(w, `{"choices": [{"message": {"content": "Pear."}}], "usage": {"total_tokens": 9}}`)
	case r.Method == http.MethodPost:
		fmt.Fprint(w, "{}")
	case r.Method == http.MethodPut:
		m.objects[r.URL.Path] = string(body)
	case r.Method == http.MethodDelete:
		delete(m.objects, r.URL.Path)
	case r.URL.Query().Has("list-type"):
		m.listBucket(w, strings.TrimSuffix(r.URL.Path, "/")+"/", r.URL.Query().Get("prefix"))
	case found:
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
	default:
		http.NotFound(w, r)
	}
}

func (m *webMock) listBucket(w io.Writer, bucket, prefix string) {
	fmt.Fprint(w, "<ListBucketResult>")
	for _, path := range slices.Sorted(maps.Keys(m.objects)) {
		if strings.HasPrefix(path, bucket+prefix) {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", path[len(bucket):], len(m.objects[path]))
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

func writeEmbeddings(w http.ResponseWriter, body []byte) {
	var request struct{ Input []string }
	if err := json.Unmarshal(body, &request); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var data []string
	for i, text := range request.Input {
		data = append(data, fmt.Sprintf(`{"index": %d, "embedding": [%d, 1]}`, i, len(text)))
	}
	fmt.Fprintf(w, `{"data": [%s], "usage": {"total_tokens": %d}}`, strings.Join(data, ","), len(data))
}
