package tracing_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	_ "datapunk/feature/operate/tracing"
	"datapunk/server/nodetest"
)

const clientSpan = "00000000000000c1"

func parent(trace int) string  { return fmt.Sprintf("00-%032x-%s-01", trace, clientSpan) }
func comment(trace int) string { return " /*route='%2F',traceparent='" + parent(trace) + "'*/" }

type span struct {
	TraceID, SpanID, ParentSpanID, Name string
	StartTimeUnixNano, EndTimeUnixNano  string
	Status                              struct{ Message string }
	Attributes                          []struct {
		Key   string
		Value map[string]any
	}
}

// collector is a node and the spans that it has sent.
type collector struct {
	*nodetest.Node
	t     *testing.T
	mu    sync.Mutex
	spans []span
}

func serve(t *testing.T, handler http.HandlerFunc, settings ...string) *nodetest.Node {
	t.Parallel()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return nodetest.Start(t, append(settings, "datapunk.trace_endpoint="+server.URL)...)
}

func start(t *testing.T) *collector {
	c := &collector{t: t}
	c.Node = serve(t, func(_ http.ResponseWriter, r *http.Request) {
		var body struct {
			ResourceSpans [1]struct{ ScopeSpans [1]struct{ Spans []span } }
		}
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil || r.URL.Path != "/v1/traces" || r.Header.Get("Key") != "a b" {
			t.Errorf("%s %v: %v", r.URL, r.Header, err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.spans = append(c.spans, body.ResourceSpans[0].ScopeSpans[0].Spans...)
	}, "datapunk.trace_protocol=http/json", "datapunk.trace_headers=key=a%20b")
	c.Run("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a'), (2, 'b')")
	return c
}

// trace returns the spans of a trace in the order of their ends, or of all traces for 0.
func (c *collector) trace(id int) []span {
	c.Await("SELECT queued FROM datapunk.trace_status", "0")
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.spans), func(s span) bool { return id != 0 && s.TraceID != fmt.Sprintf("%032x", id) })
}

// tree prints the descendants of a span, and checks that each lies within its parent.
func (c *collector) tree(spans []span, above span) string {
	var names []string
	for _, s := range spans {
		if s.ParentSpanID != above.SpanID {
			continue
		}
		if above.Name != "" && !slices.IsSorted([]string{above.StartTimeUnixNano, s.StartTimeUnixNano, s.EndTimeUnixNano, above.EndTimeUnixNano}) {
			c.t.Errorf("%v is not within %v", s, above)
		}
		names = append(names, strings.TrimSuffix(s.Name+"("+c.tree(spans, s)+")", "()"))
	}
	return strings.Join(names, ", ")
}

func (c *collector) wantTree(id int, want string) {
	c.t.Helper()
	if got := c.tree(c.trace(id), span{SpanID: clientSpan}); got != want {
		c.t.Errorf("trace %d\n got %s\nwant %s", id, got, want)
	}
}

func (c *collector) wantValues(id int, key string, want ...string) {
	c.t.Helper()
	var got []string
	for _, s := range c.trace(id) {
		for _, a := range s.Attributes {
			for _, value := range a.Value {
				if a.Key == key {
					got = append(got, fmt.Sprint(value))
				}
			}
		}
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("trace %d: %s is %q, want %q", id, key, got, want)
	}
}
