package workflow_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"datapunk/server/nodetest"
)

// Each task of the workflow leaves its effect in a table, a queue and a topic, and then waits while a test holds its step's lock.
const effectsSchema = `CREATE EXTENSION pgmq; SELECT pgmq.create('q'), datapunk.create_topic('t'); CREATE TABLE effects (task jsonb);
	CREATE FUNCTION effect(step int, a jsonb) RETURNS void LANGUAGE sql AS $$
		WITH e AS (INSERT INTO effects VALUES (jsonb_build_array(step, a -> 'run', a -> 'item')) RETURNING task), t AS (INSERT INTO t TABLE e)
		SELECT pgmq.send('q', task) FROM e;
		SELECT pg_advisory_xact_lock_shared(step) $$;
	SELECT datapunk.create_workflow('w');
	SELECT datapunk.add_step('w', '1', 'SELECT effect(1, $1)', retries => 0);
	SELECT datapunk.add_step('w', '2', 'SELECT effect(2, $1)', retries => 0, after => '{1}', for_each => 'input');
	SELECT datapunk.add_step('w', 'http', url => '%s', retries => 0, after => '{2}');
	SELECT datapunk.add_step('w', '3', 'SELECT effect(3, $1)', retries => 0, after => '{http}', sleep => '1 second')`

const (
	startOne      = "SELECT datapunk.start_workflow('w', '[1, 2, 3]')"
	effectsPerRun = 5
)

func checkEffects(c *nodetest.Conn, runs int) {
	c.Await("SELECT DISTINCT state, error FROM datapunk.workflow_runs", "succeeded|NULL")
	c.Run("SELECT datapunk.topic_seek('t', 'g', 1)")
	for _, tasks := range []string{"TABLE effects", "SELECT message FROM pgmq.read('q', 0, 10000)", "SELECT message FROM datapunk.topic_read('t', 'g', 10000)"} {
		c.Want("SELECT count(*), count(DISTINCT task) FROM ("+tasks+") e (task)", fmt.Sprintf("%d|%[1]d", runs*effectsPerRun))
	}
}

func TestFailoverAndRestore(t *testing.T) {
	if os.Getenv("DATAPUNK") == "" {
		t.Skip("needs a binary and pg_dump: make workflows")
	}
	var mu sync.Mutex
	keys, requested, released := map[string]bool{}, make(chan struct{}), make(chan struct{})
	stall := sync.OnceFunc(func() { close(requested); <-released })
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		stall()
		mu.Lock()
		defer mu.Unlock()
		keys[r.Header.Get("Idempotency-Key")] = true
	}))
	defer server.Close()
	cluster := nodetest.StartCluster(t, os.Getenv("DATAPUNK"), "datapunk.outbound_allow="+server.Listener.Addr().String())
	url := cluster.URL("postgres")
	c := nodetest.Connect(t, url)
	c.Run(fmt.Sprintf(effectsSchema, server.URL))
	failOver := func(delay time.Duration) {
		cluster.FailAfter(cluster.Leader(), delay)
		c = nodetest.Connect(t, url)
	}

	c.Run(startOne)
	<-requested
	failOver(0)
	close(released)
	c.Await("SELECT state <> 'waiting' FROM datapunk.workflow_steps WHERE step = '3'", "t")
	failOver(0) // in the sleep
	runs := 1
	for step := 1; step <= 3; step++ {
		checkEffects(c, runs)
		c.Run(fmt.Sprintf("SELECT pg_advisory_lock(%d); %s", step, startOne))
		c.Await("SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted", "t")
		failOver(0)
		runs++
	}
	for round := range 4 { // at arbitrary moments, which include commits
		c.Run(startOne + " FROM generate_series(1, 50)")
		failOver(time.Duration(100+150*round) * time.Millisecond)
		runs += 50
	}
	checkEffects(c, runs)
	if mu.Lock(); len(keys) != runs {
		t.Errorf("%d runs used %d idempotency keys", runs, len(keys))
	}
	mu.Unlock()

	c.Run("SELECT pg_advisory_lock(2);" + startOne)
	c.Run("CREATE DATABASE copy")
	dump, err := exec.Command("pg_dump", url).Output()
	nodetest.Must(t, err)
	restore := exec.Command("psql", "-Xq", "-v", "ON_ERROR_STOP=1", cluster.URL("copy"))
	restore.Stdin, restore.Stderr = bytes.NewReader(dump), t.Output()
	nodetest.Must(t, restore.Run())
	c = nodetest.Connect(t, cluster.URL("copy"))
	c.Want("SELECT state FROM datapunk.workflows", "paused")
	c.Run("SELECT datapunk.resume_workflow('w')")
	checkEffects(c, runs+1)
}
