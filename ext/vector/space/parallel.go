package space

import (
	"cmp"
	"sync"
	"sync/atomic"

	"datapunk/index/ranked"
	"datapunk/internal/pgerr"
)

// Parallel calls do for each i below n, on env.Workers goroutines, unless the statement is cancelled.
func Parallel(env *ranked.Env, n int, do func(worker, i int)) error {
	var next atomic.Int64
	var group sync.WaitGroup
	errs := make([]error, env.Workers)
	for worker := range errs {
		group.Go(func() {
			errs[worker] = pgerr.Guard(func() error {
				for i := int(next.Add(1)) - 1; i < n && env.Context.Err() == nil; i = int(next.Add(1)) - 1 {
					do(worker, i)
				}
				return env.Context.Err()
			})
		})
	}
	group.Wait()
	return cmp.Or(errs...)
}
