// Package otlp tests tracing against the OpenTelemetry collector's receiver. It is a module of its own, since that needs gRPC.
// DATAPUNK names the binary; make monitoring runs it.
package otlp

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"go.opentelemetry.io/collector/component/componenttest"
	"go.opentelemetry.io/collector/consumer"
	"go.opentelemetry.io/collector/pdata/ptrace"
	"go.opentelemetry.io/collector/receiver/otlpreceiver"
	"go.opentelemetry.io/collector/receiver/receivertest"
)

const (
	traceID     = "0123456789abcdef0123456789abcdef"
	clientSpan  = "fedcba9876543210"
	traceparent = "00-" + traceID + "-" + clientSpan + "-01"
	patience    = time.Minute
)

func must(t *testing.T, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func equal(t *testing.T, want string, got ...any) {
	if t.Helper(); fmt.Sprintln(got...) != want+"\n" {
		t.Errorf("got %v, want %s", got, want)
	}
}

func freeAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	return l.Addr().String()
}

// startReceiver enables only HTTP, on loopback.
func startReceiver(t *testing.T) (url string, received <-chan ptrace.Span) {
	factory, address, spans := otlpreceiver.NewFactory(), freeAddress(t), make(chan ptrace.Span, 1000)
	config := factory.CreateDefaultConfig().(*otlpreceiver.Config)
	config.Protocols.HTTP.GetOrInsertDefault().ServerConfig.NetAddr.Endpoint = address
	sink, err := consumer.NewTraces(func(_ context.Context, traces ptrace.Traces) error {
		node := traces.ResourceSpans().At(0)
		equal(t, "datapunk", node.Resource().Attributes().AsRaw()["service.name"])
		for _, s := range node.ScopeSpans().At(0).Spans().All() {
			spans <- s
		}
		return nil
	})
	must(t, err)
	receiver, err := factory.CreateTraces(t.Context(), receivertest.NewNopSettings(factory.Type()), config, sink)
	must(t, err)
	must(t, receiver.Start(t.Context(), componenttest.NewNopHost()))
	t.Cleanup(func() { must(t, receiver.Shutdown(context.Background())) })
	return "http://" + address, spans
}

func startNode(t *testing.T, args ...string) *pgx.Conn {
	address := freeAddress(t)
	node := exec.CommandContext(t.Context(), os.Getenv("DATAPUNK"), append([]string{"start", "--data", t.TempDir(), "--listen", address}, args...)...)
	node.Stderr = t.Output()
	must(t, node.Start())
	t.Cleanup(func() { _ = node.Wait() })
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		if conn, err := pgx.Connect(t.Context(), "postgres://postgres@"+address); err == nil || time.Since(start) > patience {
			must(t, err)
			return conn
		}
	}
}

// statement returns the spans of the next statement of an operation, by name.
func statement(t *testing.T, received <-chan ptrace.Span, operation string) map[string]ptrace.Span {
	spans := map[string]ptrace.Span{}
	for {
		select {
		case s := <-received:
			equal(t, traceID, s.TraceID())
			if spans[s.Name()] = s; s.Name() == operation {
				return spans
			} else if s.Kind() == ptrace.SpanKindServer {
				clear(spans)
			}
		case <-time.After(patience):
			t.Fatalf("no span for %s", operation)
		}
	}
}

func TestReceiver(t *testing.T) {
	if os.Getenv("DATAPUNK") == "" {
		t.Skip("needs the binary: make monitoring")
	}
	for _, protocol := range []string{"http/protobuf", "http/json"} {
		t.Run(protocol, func(t *testing.T) {
			url, received := startReceiver(t)
			checkSpans(t, startNode(t, "-c", "datapunk.trace_endpoint="+url, "-c", "datapunk.trace_protocol="+protocol), received)
		})
	}
}

func checkSpans(t *testing.T, conn *pgx.Conn, received <-chan ptrace.Span) {
	run := func(sql string, args ...any) error { _, err := conn.Exec(t.Context(), sql, args...); return err }
	must(t, run("CREATE TABLE größe (id int)"))
	before := time.Now().Truncate(time.Microsecond)
	must(t, run("INSERT INTO größe VALUES (7), (8) /*traceparent='"+traceparent+"'*/"))
	spans := statement(t, received, "INSERT")
	root, attributes := spans["INSERT"], spans["INSERT"].Attributes().AsRaw()
	equal(t, clientSpan+" Server Unset", root.ParentSpanID(), root.Kind(), root.Status().Code())
	equal(t, "false false", root.StartTimestamp().AsTime().Before(before), root.EndTimestamp().AsTime().After(time.Now()))
	equal(t, "postgresql INSERT INTO größe VALUES (?), (?) 2", attributes["db.system.name"], attributes["db.query.text"], attributes["datapunk.rows"])
	for child, parent := range map[string]string{"parse": "INSERT", "plan": "INSERT", `Insert on "größe"`: "execute", "WAL sync": "commit"} {
		if s, ok := spans[child]; !ok || s.ParentSpanID() != spans[parent].SpanID() {
			t.Errorf("no span %s under %s", child, parent)
		}
	}

	const prepared = "SELECT 1 / $1::int"
	must(t, run(prepared, 1))
	must(t, run("SET datapunk.traceparent = '"+traceparent+"'"))
	equal(t, "ERROR: division by zero (SQLSTATE 22012)", run(prepared, 0))
	spans = statement(t, received, "SELECT")
	root = spans["SELECT"]
	equal(t, clientSpan+" Error 22012", root.ParentSpanID(), root.Status().Code(), root.Attributes().AsRaw()["error.type"])
	equal(t, "true 1", spans["plan"].Attributes().AsRaw()["datapunk.plan.cached"], spans["Result"].Attributes().AsRaw()["datapunk.estimated_rows"])
}
