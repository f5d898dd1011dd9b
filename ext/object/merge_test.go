package object_test

import (
	"testing"

	"datapunk/server/nodetest"
)

func branch(t *testing.T, n *nodetest.Node, main *nodetest.Conn) *nodetest.Conn {
	main.Run("SELECT dolt_branch('b')")
	return nodetest.Connect(t, n.URL("app", "postgres%2Fb"))
}

const merge = "SELECT dolt_merge('b')"

func TestMergeGivesNoCodeToNewOwner(t *testing.T) {
	n, main := start(t)
	main.Run("SELECT datapunk.create_workflow('w')")
	branch(t, n, main).Run("SELECT datapunk.add_step('w', 's', 'ALTER ROLE app SUPERUSER')")
	n.Run("SELECT datapunk.alter_object_owner('workflow', 'w', 'postgres')")
	n.Fails(merge, "One branch has changed its owner")
}

func TestMergeAfterRename(t *testing.T) {
	n, main := start(t)
	b := branch(t, n, main)
	b.Run("SELECT datapunk.add_retention_policy('t', '1 day', 'day'), datapunk.add_quality_check('c', 'TABLE u')")
	main.Run("ALTER TABLE t RENAME day TO created")
	main.Fails(merge, "column day of table public.t, which this branch has renamed")
	b.Run("SELECT dolt_merge('main')")
	main.Run("ALTER TABLE u RENAME TO v")
	main.Fails(merge, "table public.u, which this branch has renamed")
	b.Run("SELECT dolt_merge('main')")
	for range 2 {
		main.Run(merge)
		n.Want("SELECT time_column, query FROM datapunk_compliance.policies, datapunk_quality.checks", "created|TABLE public.v")
	}
}

func TestJobsOfOneName(t *testing.T) {
	n, main := start(t)
	n.Run("CREATE EXTENSION timescaledb; CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO app; SELECT cron.schedule('j', '1 1 1 1 *', 'SELECT 1')")
	main.Run(jobProcedure + `; SELECT add_job('p', '1 h', '{"n": 1}'), add_job('p', '1 h', '{"n": 2}'), cron.schedule('j', '1 1 1 1 *', 'SELECT 2'), cron.schedule('1 1 1 1 *', 'SELECT 3')`)
	const definitions = "SELECT string_agg(definition, '; ') FROM datapunk.objects"
	before := n.Run(definitions)
	n.Want(before+"; "+definitions, before)
	b := branch(t, n, main)
	b.Run(`SELECT delete_job(1000), add_job('p', '1 h', '{"n": 3}')`)
	main.Run(`SELECT alter_job(1001, scheduled => false), add_job('p', '1 h', '{"n": 4}')`)
	n.Run(merge)
	n.Want("SELECT config->'n', scheduled FROM _timescaledb_config.bgw_job ORDER BY 1", "2|f", "3|t", "4|t")
	b.Run("SELECT delete_job(1001)")
	main.Run("SELECT alter_job(1001, job_name => 'renamed')")
	n.Fails(merge, "the other has dropped it")
}

func TestNewSourceHasNewProgress(t *testing.T) {
	n, main := start(t)
	create := func(source string) string {
		return "SELECT datapunk.create_pipeline('p', '" + source + "', 'copy', cursor_column => 'id', schedule => '50 ms')"
	}
	main.Run("CREATE TABLE copy (LIKE u); CREATE TABLE v (LIKE u INCLUDING ALL); INSERT INTO v VALUES (1); " + create("u"))
	b := branch(t, n, main)
	b.Run("SELECT datapunk.drop_pipeline('p'); " + create("v"))
	main.Run("INSERT INTO u VALUES (9)")
	main.Await("SELECT id FROM copy", "9")
	main.Fails(merge, "the other has replaced it")
	script := main.Run("SELECT ddl FROM datapunk.schema_diff('main', 'b')")
	main.Run(script + script + "SELECT datapunk.resume_pipeline('p')")
	main.Await("SELECT id FROM copy ORDER BY 1", "1", "9")
}
