// Command tpcc is a driver of TPC-C (revision 5.11) without its waiting times: `load` fills the tables of schema.sql,
// `run` lets clients work and prints new orders per minute, and all transactions. Whether the books are right is
// asked by check.sql.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

var (
	warehouses = flag.Int("warehouses", 2, "")
	threads    = flag.Int("threads", 8, "clients")
	lasting    = flag.Duration("time", 30*time.Second, "how long to run")
	seed       = flag.Uint64("seed", 1, "of the transactions")
	procedures = flag.Bool("procedures", false, "call the functions of procedures.sql")
	verbose    = flag.Bool("v", false, "print each kind of transaction")
)

func main() {
	log.SetFlags(0)
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "tpcc [options] load|run URL")
		flag.PrintDefaults()
	}
	flag.Parse()
	ctx, url := context.Background(), flag.Arg(1)
	conn, err := pgx.Connect(ctx, url)
	if err == nil {
		defer conn.Close(ctx)
		switch flag.Arg(0) {
		case "load":
			err = load(ctx, conn, *warehouses)
		case "run":
			err = run(ctx, url)
		default:
			flag.Usage()
			os.Exit(2)
		}
	}
	if err != nil {
		log.Fatal(err)
	}
}

// tally is what one client did, by kind of transaction.
type tally struct {
	done, again []int // completed, and begun again after a deadlock
	spent       []time.Duration
}

func run(ctx context.Context, url string) error {
	tallies, errs := make([]tally, *threads), make([]error, *threads)
	start := time.Now()
	var wg sync.WaitGroup
	for i := range *threads {
		wg.Go(func() { tallies[i], errs[i] = work(ctx, url, i, start.Add(*lasting)) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	minutes, all := time.Since(start).Minutes(), 0
	for k, m := range mix {
		done, again, spent := 0, 0, time.Duration(0)
		for _, t := range tallies {
			done, again, spent = done+t.done[k], again+t.again[k], spent+t.spent[k]
		}
		if all += done; *verbose {
			fmt.Fprintf(os.Stderr, "%-12s %7d, %v each, %d begun again\n", m.name, done, (spent / time.Duration(max(done, 1))).Round(time.Microsecond), again)
		}
		if k == 0 {
			fmt.Printf("%.0f ", float64(done)/minutes)
		}
	}
	fmt.Println(all)
	return nil
}

// work is one client's day.
func work(ctx context.Context, url string, client int, until time.Time) (tally, error) {
	t := tally{make([]int, len(mix)), make([]int, len(mix)), make([]time.Duration, len(mix))}
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return t, err
	}
	defer conn.Close(ctx)
	terminal := &terminal{newRandom(*seed, uint64(client)), client%*warehouses + 1, *warehouses}
	for time.Now().Before(until) {
		k, start := terminal.choose(), time.Now()
		err := terminal.perform(ctx, conn, mix[k])
		var refused *pgconn.PgError
		switch {
		case errors.As(err, &refused) && refused.Code == "40P01":
			t.again[k]++
			continue
		case err != nil && !errors.Is(err, errUnused):
			return t, fmt.Errorf("%s: %w", mix[k].name, err)
		}
		t.done[k]++
		t.spent[k] += time.Since(start)
	}
	return t, nil
}
