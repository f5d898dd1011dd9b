// Package parallel runs the iterations of a loop on several goroutines.
package parallel

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"datapunk/internal/pgerr"
)

// For calls do for each i below n, until ctx ends. A panic becomes an error.
func For(ctx context.Context, workers, n int, do func(worker, i int)) error {
	var next atomic.Int64
	var group errgroup.Group
	for worker := range workers {
		group.Go(func() error {
			return pgerr.Guard(func() error {
				for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
					do(worker, i)
				}
				return ctx.Err()
			})
		})
	}
	return group.Wait()
}
