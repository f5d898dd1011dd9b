package incremental_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/viewfuzz"
	"datapunk/server/nodetest"
)

// TestFailoverAndRestore kills the leader under concurrent changes, and continues in a restored dump after each second round.
func TestFailoverAndRestore(t *testing.T) {
	if os.Getenv("DATAPUNK") == "" {
		t.Skip("needs a binary and pg_dump: make incremental")
	}
	const views = 12
	cluster, r := nodetest.StartCluster(t, os.Getenv("DATAPUNK")), rand.New(rand.NewPCG(uint64(*seeds), 1))
	url := cluster.URL("postgres")
	c := nodetest.Connect(t, url)
	c.Run(viewfuzz.Schema)
	for i := range views {
		c.Run(viewfuzz.View(r, i))
	}
	for round := range 8 {
		var running sync.WaitGroup
		ctx, stop := context.WithCancel(t.Context())
		for range 3 {
			own := rand.New(rand.NewPCG(r.Uint64(), 0))
			running.Go(func() { writeUntil(ctx, url, own) })
		}
		cluster.FailAfter(cluster.Leader(), time.Duration(500+r.IntN(1000))*time.Millisecond)
		stop()
		running.Wait()
		c = nodetest.Connect(t, url)
		c.Await("SELECT count(*) FROM datapunk.incremental_views WHERE state = 'current'", fmt.Sprint(views))
		for i := range views {
			c.Want(viewfuzz.Difference(i))
		}
		t.Log("rows ever inserted into r:", c.Run("SELECT last_value FROM r_id_seq"))
		if copied := fmt.Sprint("copy", round); round%2 == 1 {
			c.Run("CREATE DATABASE " + copied)
			dump, err := exec.Command("pg_dump", url).Output()
			nodetest.Must(t, err)
			url = cluster.URL(copied)
			restore := exec.Command("psql", "-Xq", "-v", "ON_ERROR_STOP=1", url)
			restore.Stdin = bytes.NewReader(dump)
			if out, err := restore.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}
	}
}

// writeUntil connects again after any error. Whatever has committed, the views have to match it.
func writeUntil(ctx context.Context, url string, r *rand.Rand) {
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		conn, err := pgconn.Connect(ctx, url)
		if err != nil {
			continue
		}
		for err == nil && ctx.Err() == nil {
			err = conn.Exec(context.Background(), viewfuzz.Transaction(r)).Close()
		}
		_ = conn.Close(ctx)
	}
}
