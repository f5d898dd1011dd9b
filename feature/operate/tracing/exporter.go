package tracing

import (
	"context"
	"net/http"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/internal/retry"
)

const (
	maxQueued     = 16384 // spans
	batchSpans    = 512
	batchDelay    = 50 * time.Millisecond // lets a batch fill
	maxAttempts   = 5
	firstRetry    = 250 * time.Millisecond
	shutdownGrace = time.Second
	logInterval   = time.Minute
)

type counters struct {
	queued, exported, dropped int
	lastError                 string
}

// exporter is a node's queue of spans. It has a goroutine only while the queue is not empty.
type exporter struct {
	host   ext.Host
	client *http.Client
	worker sync.WaitGroup
	logged time.Time // when the worker last logged an error

	mu sync.Mutex
	counters
	queue  [][]ext.Span       // by statement
	cancel context.CancelFunc // stops the worker; nil if there is none
}

func newExporter(host ext.Host) (any, error) { return &exporter{host: host, client: newClient()}, nil }

func (e *exporter) status() counters {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.counters
}

// enqueue adds all spans of a statement, or drops all.
func (e *exporter) enqueue(ctx context.Context, spans []ext.Span) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.queued+len(spans) > maxQueued {
		e.dropped += len(spans)
		return
	}
	e.queue, e.queued = append(e.queue, spans), e.queued+len(spans)
	if e.cancel == nil {
		ctx, e.cancel = context.WithCancel(context.WithoutCancel(ctx)) // Close flushes after the node's context has ended
		e.worker.Go(func() { e.run(ctx) })
	}
}

func (e *exporter) run(ctx context.Context) {
	for ctx.Err() == nil {
		if e.status().queued < batchSpans {
			e.host.Sleep(ctx, batchDelay)
		}
		if batch := e.nextBatch(); batch != nil {
			accepted := e.deliver(ctx, batch)
			e.mu.Lock()
			e.queued, e.exported, e.dropped = e.queued-len(batch), e.exported+accepted, e.dropped+len(batch)-accepted
			e.mu.Unlock()
		}
	}
}

// nextBatch takes spans from the queue. If there are none it stops the worker.
func (e *exporter) nextBatch() (batch []ext.Span) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for len(e.queue) > 0 && len(batch) < batchSpans {
		batch = append(batch, e.queue[0]...)
		e.queue[0] = nil
		e.queue = e.queue[1:]
	}
	if batch == nil {
		e.cancel()
		e.queue, e.cancel = nil, nil
	}
	return batch
}

// deliver sends a batch, retries after transient errors, and returns how many spans were accepted.
func (e *exporter) deliver(ctx context.Context, batch []ext.Span) int {
	for attempt := 1; e.host.Setting(endpointSetting) != ""; attempt++ {
		result, err := e.post(ctx, batch)
		e.report(err)
		if !result.retry || attempt == maxAttempts || !e.host.Sleep(ctx, max(result.after, retry.Policy{First: firstRetry, Max: ext.MaxBackOff}.Delay(attempt-1))) {
			return result.accepted
		}
	}
	return 0
}

// report records the outcome of a request.
func (e *exporter) report(err error) {
	message := ""
	if err != nil {
		message = validText(err.Error())
		if now := e.host.Now(); now.Sub(e.logged) >= logInterval {
			e.logged = now
			e.host.Logf("could not export spans: %s", message)
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.lastError = message
}

// Close gives the worker a short time to empty the queue.
func (e *exporter) Close() error {
	e.mu.Lock()
	if e.cancel != nil {
		defer time.AfterFunc(shutdownGrace, e.cancel).Stop()
	}
	e.mu.Unlock()
	e.worker.Wait()
	e.client.CloseIdleConnections()
	return nil
}
