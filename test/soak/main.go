// Command soak lets clients do everything to one node for a long time and fails if that leaves traces: an
// error that nobody asked for, a lost connection, books that do not balance, or goroutines, memory, locks
// or disk space that are still taken when the clients have left. What is left after a first short shift is
// the measure for the long one.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"sync"
	"time"
)

var (
	url     = flag.String("url", "", "of the node, whose only clients these are")
	pprof   = flag.String("pprof", "", "HOST:PORT of its profiles")
	pid     = flag.Int("pid", 0, "its process")
	data    = flag.String("data", "", "its directory")
	minutes = flag.Float64("minutes", 60, "how long the long shift is")
	clients = flag.Int("clients", 32, "")
	seed    = flag.Uint64("seed", 1, "of what the clients do")
	every   = flag.Duration("every", 30*time.Second, "how often to report")
)

func main() {
	log.SetFlags(0)
	flag.Parse()
	if err := soak(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func soak(ctx context.Context) error {
	if err := fill(ctx); err != nil {
		return err
	}
	long := time.Duration(*minutes * float64(time.Minute))
	if err := shift(ctx, 0, min(long/4, 2*time.Minute)); err != nil {
		return err
	}
	before, err := rest(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("at rest:  %v\n", before)
	if err := shift(ctx, 1, long); err != nil {
		return err
	}
	after, err := rest(ctx)
	if err != nil {
		return err
	}
	fmt.Printf("at rest:  %v\n", after)
	return after.grown(before)
}

// shift lets the clients work for a time, and reports.
func shift(ctx context.Context, n uint64, lasting time.Duration) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	w := &work{until: time.Now().Add(lasting), terminated: map[uint32]bool{}, done: map[string]int{}}
	errs := make([]error, *clients)
	var wg sync.WaitGroup
	for i := range *clients {
		wg.Go(func() {
			if errs[i] = newClient(w, i, *seed+n).toil(ctx); errs[i] != nil {
				stop() // the others' errors are consequences
			}
		})
	}
	left := make(chan struct{})
	go func() { wg.Wait(); close(left) }()
	tick := time.NewTicker(*every)
	defer tick.Stop()
	for {
		select {
		case <-left:
			fmt.Println(w)
			for _, err := range errs {
				if err != nil && !errors.Is(err, context.Canceled) {
					return err
				}
			}
			return nil
		case <-tick.C:
			now, err := measure(ctx, false)
			if err != nil && ctx.Err() == nil {
				stop()
				<-left
				return err
			}
			fmt.Printf("%8v: %v\n", time.Until(w.until).Round(time.Second), now)
		}
	}
}
