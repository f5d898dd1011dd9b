package connector

import (
	"context"
	"sync"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
)

// Positioned is a stream that needs no acknowledgements.
type Positioned interface {
	Next(ctx context.Context, limit int) (fdw.StreamBatch, error)
	Close()
}

// Prefetch returns a stream that, while it lags, fetches and decodes one batch as the previous one is being loaded.
func Prefetch(from Positioned) fdw.Stream { return &prefetcher{from: from} }

type prefetcher struct {
	from   Positioned
	work   sync.WaitGroup
	cancel context.CancelFunc // nil unless a batch is being prefetched
	batch  fdw.StreamBatch
	err    error
	done   chan struct{} // closed when batch and err are set
}

func (p *prefetcher) start(ctx context.Context, limit int) {
	ctx, p.cancel = context.WithCancel(context.WithoutCancel(ctx))
	p.done = make(chan struct{})
	p.work.Go(func() {
		defer close(p.done)
		p.err = pgerr.Guard(func() (err error) {
			p.batch, err = p.from.Next(ctx, limit)
			return err
		})
	})
}

// readyWait is how long a transaction stays open for a batch that is being prefetched.
const readyWait = 100 * time.Millisecond

func (p *prefetcher) Ready() bool {
	if p.cancel == nil {
		return false
	}
	select {
	case <-p.done:
		return p.err == nil && len(p.batch.Records) > 0
	case <-time.After(readyWait):
		return false
	}
}

func (p *prefetcher) Next(ctx context.Context, limit int) (fdw.StreamBatch, error) {
	if p.cancel == nil {
		p.start(ctx, limit)
	}
	defer context.AfterFunc(ctx, p.cancel)()
	p.work.Wait()
	p.cancel()
	batch, err := p.batch, p.err
	if p.cancel = nil; err == nil && batch.Lag > 0 {
		p.start(ctx, limit)
	}
	return batch, err
}

func (*prefetcher) Ack(context.Context, string) error { return nil }

func (p *prefetcher) Close() {
	if p.cancel != nil {
		p.cancel()
	}
	p.work.Wait()
	p.from.Close()
}
