package backup

import (
	"context"
	"fmt"
	"strings"
	"time"
)

const (
	objectDeadline  = 2 * time.Minute
	listingDeadline = 10 * time.Minute
	maxPendingReads = 64 // a read that hangs on a dead mount keeps its thread
)

// WithDeadlines returns the target with reads that have deadlines and can be cancelled, even if a system call hangs.
// start runs a read in a goroutine that nobody waits for.
func (t *Target) WithDeadlines(start func(func())) *Target {
	return &Target{Name: t.Name, Keys: t.Keys, shelf: deadlineShelf{t.shelf, start, make(chan struct{}, maxPendingReads)}}
}

type deadlineShelf struct {
	shelf
	start   func(func())
	pending chan struct{}
}

func (s deadlineShelf) get(ctx context.Context, name string) ([]byte, error) {
	limit := objectDeadline
	if strings.HasPrefix(name, writersFolder) { // these are small, and each poll begins with them
		limit = stallAfter
	}
	return readWithin(ctx, s, limit, func(ctx context.Context) ([]byte, error) { return s.shelf.get(ctx, name) })
}

func (s deadlineShelf) find(ctx context.Context, name string) error {
	_, err := readWithin(ctx, s, stallAfter, func(ctx context.Context) (any, error) { return nil, s.shelf.find(ctx, name) })
	return err
}

func (s deadlineShelf) list(ctx context.Context, folder string) ([]string, error) {
	return readWithin(ctx, s, listingDeadline, func(ctx context.Context) ([]string, error) { return s.shelf.list(ctx, folder) })
}

// readWithin abandons read after limit. It occupies a place in s.pending until read returns.
func readWithin[T any](ctx context.Context, s deadlineShelf, limit time.Duration, read func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the archive has not answered for %v", limit))
	defer cancel()
	var value, zero T
	done := make(chan error, 1)
	select {
	case s.pending <- struct{}{}:
		s.start(func() {
			var err error
			value, err = read(ctx)
			<-s.pending
			done <- err
		})
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		if ctx.Err() == nil {
			return value, err
		}
	case <-ctx.Done():
	}
	return zero, context.Cause(ctx)
}
