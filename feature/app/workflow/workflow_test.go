package workflow

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func awaitRun(c *nodetest.Conn, run, state string) {
	c.Await("SELECT state FROM datapunk.workflow_runs WHERE run = "+run, state)
}

func TestGraph(t *testing.T) {
	simulation.Run(t, testGraph)
}

func testGraph(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE effects (v int); SELECT datapunk.create_workflow('w');
		SELECT datapunk.add_step('w', 'list', $$SELECT jsonb_agg(g) FROM generate_series(1, ($1 -> 'input')::int) g$$);
		SELECT datapunk.add_step('w', 'square', $$SELECT 0; INSERT INTO effects VALUES (($1 -> 'item')::int) RETURNING v * v$$, for_each => 'list');
		SELECT datapunk.add_step('w', 'large', $$SELECT ($1 -> 'input')::int > 100$$, sleep => '20 ms');
		SELECT datapunk.add_step('w', 'audit', 'SELECT 1/0', only_if => 'large');
		SELECT datapunk.add_step('w', 'report', 'SELECT 1/0', after => '{audit}');
		SELECT datapunk.add_step('w', 'join', $$SELECT $1 - 'run'$$, after => '{square,report}')`)
	n.Fails("SELECT datapunk.create_workflow('monthly', '1 month')", "0A000")
	n.Fails("SELECT datapunk.create_workflow('renewal'); SELECT datapunk.add_step('renewal', 'wait', sleep => '1 year')", "a sleep of months")
	n.Run("BEGIN; SELECT datapunk.start_workflow('w', '7'); ROLLBACK")
	for input, squares := range map[string]string{"0": "[]", "6": "[1, 4, 9, 16, 25, 36]"} {
		start := fmt.Sprintf("SELECT datapunk.start_workflow('w', '%s', key => '%[1]s')", input)
		run := n.Run(start)
		n.Want(start, run)
		awaitRun(n.Conn, run, "succeeded")
		n.Want("SELECT datapunk.workflow_output("+run+", 'join')", `{"input": `+input+`, "square": `+squares+"}")
		n.Want("SELECT step FROM datapunk.workflow_steps WHERE state = 'skipped' AND run = "+run, "audit", "report")
	}
	n.Want("SELECT count(*) FROM effects", "6")
	n.Fails("SELECT datapunk.add_step('w', 'x', 'SELECT', after => '{x}')", `step "x" does not exist`)
	n.Fails("SELECT datapunk.add_step('w', 'x', 'SELECT; COMMIT')", "cannot control")

	n.Run("SELECT datapunk.create_workflow('w', '1 second', replace => true), datapunk.add_step('w', 'each', sleep => '0', for_each => 'input')")
	n.Run("SELECT datapunk.start_workflow('w', '{}')")
	n.Await("SELECT DISTINCT state, error FROM datapunk.workflow_runs WHERE key IS NULL ORDER BY 1", "failed|each: for_each needs an array of at most 10000 elements", "succeeded|NULL")
	n.Run("INSERT INTO datapunk_workflow.runs (workflow, state, ended) SELECT 1, 'succeeded', now() FROM generate_series(1, 1100); SELECT datapunk.pause_workflow('w')")
	n.Restart()
	n.Await("SELECT state, count(*) FROM datapunk.workflow_runs GROUP BY 1 ORDER BY 1", "failed|1", "succeeded|1000")
}

func TestFailureLeavesNoEffect(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testFailureLeavesNoEffect)
}

func testFailureLeavesNoEffect(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE effects (v int UNIQUE DEFERRABLE INITIALLY DEFERRED); INSERT INTO effects VALUES (2); SELECT datapunk.create_workflow('w');
		SELECT datapunk.add_step('w', 'a', 'INSERT INTO effects VALUES (1)');
		SELECT datapunk.add_step('w', 'b', 'INSERT INTO effects VALUES (2), (3)', after => '{a}', retry_delay => '1 ms');
		SELECT datapunk.add_step('w', 'c', 'INSERT INTO effects VALUES (4); SELECT pg_advisory_xact_lock(1)', after => '{b}', retries => 0);
		SELECT pg_advisory_lock(1)`)
	run := n.Run("SELECT datapunk.start_workflow('w')")
	awaitRun(n.Conn, run, "failed")
	n.Want("SELECT state, failures FROM datapunk.workflow_steps", "succeeded|0", "failed|3", "waiting|0")

	const waiting = "SELECT count(*) FROM pg_locks WHERE NOT granted AND locktype = 'advisory'"
	n.Run("DELETE FROM effects WHERE v = 2; SELECT datapunk.retry_workflow_run(" + run + ")")
	n.Await(waiting, "1")
	n.Want("SELECT datapunk.cancel_workflow_run("+run+")", "t")
	n.Await(waiting, "0")
	n.Want("SELECT sum(v) FROM effects", "6")
	n.Run("SELECT datapunk.retry_workflow_run(" + run + ")")
	n.Await(waiting, "1")
	n.Restart()
	awaitRun(n.Conn, run, "succeeded")
	n.Want("SELECT sum(v) FROM effects", "10")

	n.Run("CREATE PROCEDURE commits() LANGUAGE plpgsql AS 'BEGIN DELETE FROM effects; COMMIT; END'")
	for step, message := range map[string]string{"'CALL commits()'": "termination", "'DELETE FROM effects; SELECT pg_sleep(600)', timeout => '50 ms'": "timeout"} {
		n.Run("SELECT datapunk.create_workflow('w', replace => true), datapunk.add_step('w', 'a', " + step + ", retries => 0)")
		n.Await("SELECT error ~ '"+message+"' FROM datapunk.workflow_runs WHERE run = "+n.Run("SELECT datapunk.start_workflow('w')"), "t")
	}
	n.Want("SELECT sum(v) FROM effects", "10")
}

func TestHTTP(t *testing.T) {
	var keys sync.Map
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, repeated := keys.LoadOrStore(r.Header.Get("Idempotency-Key"), true); !repeated {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if r.Method == http.MethodPut {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = io.Copy(w, r.Body)
	}))
	defer server.Close()
	n := nodetest.Start(t, "datapunk.outbound_allow="+server.Listener.Addr().String())
	n.Run(fmt.Sprintf(`SELECT datapunk.create_workflow('w');
		SELECT datapunk.add_step('w', 'a', url => '%s', for_each => 'input', retry_delay => '0');
		SELECT datapunk.add_step('w', 'b', url => '%[1]s', request => $$SELECT '{"method": "put", "body": "a=b"}'::jsonb$$, after => '{a}', retry_delay => '0');
		SELECT datapunk.start_workflow('w', '[5, 6]')`, server.URL))
	n.Await("SELECT error FROM datapunk.workflow_runs", "b: HTTP status 404: a=b")
	n.Want("SELECT failures, datapunk.workflow_output(run, step) FROM datapunk.workflow_steps", `2|[{"run": 1, "item": 5}, {"run": 1, "item": 6}]`, "2|NULL")
}

func TestPrivileges(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testPrivileges)
}

func testPrivileges(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("CREATE ROLE app LOGIN; CREATE ROLE other LOGIN IN ROLE pg_read_all_data; GRANT EXECUTE ON FUNCTION datapunk.create_workflow TO app, other")
	app, other := n.As("app"), n.As("other")
	app.Run("SELECT datapunk.create_workflow('w'), datapunk.add_step('w', 'a', 'RESET ROLE; SELECT user'), datapunk.start_workflow('w')")
	app.Await("SELECT datapunk.workflow_output(1, 'a')", `"app"`)
	app.Fails("SELECT datapunk.add_step('w', 'b', request => 'SELECT')", "datapunk_outbound")
	for _, call := range []string{"create_workflow('w', replace => true)", "add_step('w', 'b', 'SELECT')", "start_workflow('w')", "workflow_output(1, 'a')", "retry_workflow_run(1)"} {
		other.Fails("SELECT datapunk."+call, "must be owner")
	}
	other.Want("SELECT run FROM datapunk.workflow_steps UNION SELECT run FROM datapunk_workflow.outputs")
	app.Want("SELECT name, state, steps -> 0 ->> 'name' FROM datapunk.workflows", "w|active|a")
	app.Run("SELECT datapunk.drop_workflow('w')")
	n.Want("SELECT run FROM datapunk_workflow.steps UNION SELECT run FROM datapunk_workflow.outputs")
	n.Want("SELECT conname FROM pg_constraint WHERE contype = 'f' AND conname !~ '_grants_'") // a foreign key would break a parallel restore of an older dump
}
