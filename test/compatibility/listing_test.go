package compatibility

import (
	"os/exec"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

const listedSchema = `CREATE TABLE events (id bigint PRIMARY KEY, day date); CREATE VIEW recent AS TABLE events;
	CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM events; CREATE SCHEMA datapunk_mine; CREATE TABLE datapunk_mine.t (i int)`

const relationsWhere = "SELECT nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p', 'v', 'f', 'm') AND "

// toolListings have the conditions by which tools tell users' objects from the system's.
var toolListings = map[string][]string{
	"Metabase":         {relationsWhere + "n.nspname !~ $1 AND n.nspname <> $2", "^pg_", "information_schema"},
	"Metabase, fields": {"SELECT table_name, column_name FROM information_schema.columns c WHERE c.table_schema !~ '^information_schema|catalog_history|pg_'"},
	"Power BI":         {"select TABLE_SCHEMA, TABLE_NAME, TABLE_TYPE from INFORMATION_SCHEMA.tables where TABLE_SCHEMA not in ('information_schema', 'pg_catalog')"},
	"Grafana":          {"SELECT table_name FROM information_schema.tables WHERE quote_ident(table_schema) NOT IN ('information_schema', 'pg_catalog', '_timescaledb_cache')"},
	"Redash": {`SELECT relname, NULL FROM pg_class JOIN pg_namespace s ON relnamespace = s.oid AND s.nspname NOT IN ('pg_catalog', 'information_schema') WHERE relkind = 'm'
		UNION SELECT table_name, column_name FROM information_schema.columns WHERE table_schema NOT IN ('pg_catalog', 'information_schema')`},
	"Redash, outside a CTE": {`WITH listed AS (SELECT nspname AS table_schema, relname AS table_name FROM pg_class JOIN pg_namespace s ON relnamespace = s.oid WHERE relkind = 'm'
		UNION SELECT table_schema, table_name FROM information_schema.columns) SELECT table_name FROM listed WHERE table_schema NOT IN ('pg_catalog', 'information_schema')`},
	"JDBC":       {"SELECT nspname FROM pg_namespace WHERE nspname <> 'pg_toast' AND (nspname !~ '^pg_temp_' OR nspname = (current_schemas(true))[1])"},
	"SQLAlchemy": {"SELECT nspname FROM pg_namespace WHERE nspname NOT LIKE $1::varchar", "pg_%"},
	"pgAdmin":    {`SELECT nspname FROM pg_namespace WHERE NOT (nspname LIKE E'pg\\_%' OR nspname = 'information_schema')`},
	"array":      {"SELECT tablename FROM pg_tables WHERE schemaname <> ALL ($1)", "{pg_catalog,information_schema}"},
	"by OID":     {"SELECT relname FROM pg_class WHERE relkind IN ('r', 'v') AND relnamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)"},
	"routines":   {"SELECT routine_name FROM information_schema.routines WHERE routine_schema NOT IN ('pg_catalog', 'information_schema')"},
}

func startWithFeatures(t *testing.T) *nodetest.Node {
	n := nodetest.Start(t)
	n.Run(listedSchema)
	n.Run("SELECT datapunk.create_pipeline('events', source => '" + t.TempDir() + "/*.csv', target => 'events')")
	n.Run("SELECT datapunk.add_retention_policy('events', drop_after => '2 years', time_column => 'day')")
	return n
}

func TestToolListingsEqualPostgres(t *testing.T) {
	testsize.Slow(t)
	peer, n := nodetest.Connect(t, servertest.ScratchPostgres(t)), startWithFeatures(t)
	peer.Run("BEGIN;" + listedSchema)
	// The error table belongs to the user, who queries it.
	peer.Run(n.Run(`SELECT format('CREATE TABLE events_errors (%s)', string_agg(format('%I text', attname), ', '))
		FROM pg_attribute WHERE attrelid = 'events_errors'::regclass AND attnum > 0`))
	for tool, listing := range toolListings {
		var params [][]byte
		for _, p := range listing[1:] {
			params = append(params, []byte(p))
		}
		list := func(c *nodetest.Conn) string {
			r := c.ExecPrepared(t.Context(), tool, params, nil, nil).Read()
			nodetest.Must(t, r.Err)
			return string(r.Rows[0][0])
		}
		for _, c := range []*nodetest.Conn{peer, n.Conn} {
			_, err := c.Prepare(t.Context(), tool, "SELECT string_agg(l::text, ' ' ORDER BY l::text) FROM ("+listing[0]+") l", nil)
			nodetest.Must(t, err)
		}
		for run := range 8 { // later runs use a cached plan
			if got, want := list(n.Conn), list(peer); got != want {
				t.Errorf("%s, run %d:\ngot  %.500s\nwant %s", tool, run, got, want)
				break
			}
		}
	}
}

func TestInternalSchemasOnRequest(t *testing.T) {
	testsize.Slow(t)
	n := startWithFeatures(t)
	const pipelines = "SELECT count(*) FROM information_schema.tables WHERE table_name = 'pipelines' AND "
	const excluding = pipelines + "table_schema <> 'pg_catalog'"
	n.Run("PREPARE named AS " + excluding + " AND table_schema LIKE $1")
	for range 8 {
		n.Want(excluding, "0")
		n.Want(pipelines+"table_schema <> 'public'", "2")
		n.Want(pipelines+"table_name NOT LIKE 'pg_%'", "2")
		n.Want(excluding+" AND table_schema = 'datapunk'", "1")
		n.Want(excluding+" AND table_catalog IN ('datapunk', 'postgres')", "0")
		n.Want("EXECUTE named('%')", "0")
		n.Want("EXECUTE named('datapunk%')", "2")
	}
	n.Run("DO $$BEGIN ASSERT (" + excluding + ") = 0; END$$")
	n.Want("BEGIN; DECLARE c CURSOR FOR "+excluding+"; FETCH c", "0")
	n.Want("SET LOCAL datapunk.list_internal_schemas = on; "+excluding, "2")
	n.Want("COMMIT; CREATE SCHEMA datapunk; CREATE TABLE datapunk.pipelines (); "+excluding, "1")
}

func TestListingKeepsColumnsOfBuiltinTypes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	const columns = "SELECT column_name FROM information_schema.columns WHERE table_schema NOT IN ('pg_catalog', 'information_schema') ORDER BY 1"
	n.Want("CREATE TABLE history (day date); "+columns, "day")
	n.Want("ALTER TABLE history ADD node datapunk.nodes; "+columns, "day", "node")
	n.Want("ALTER TABLE history DROP node; SELECT count(*) FROM pg_namespace WHERE nspname !~ '^pg_'", "2")
}

func TestInternalSchemasInClients(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "psql", "pg_dump")
	url := startWithFeatures(t).URL("postgres", "postgres")
	for _, c := range []struct {
		command []string
		text    string
		want    bool
	}{
		{[]string{"psql", "-Xc", `\dv datapunk.*`}, "health", true},
		{[]string{"psql", "-Xc", `\d datapunk.health`}, "remedy", true},
		{[]string{"psql", "-Xc", `\dp datapunk.*`}, "health", true},
		{[]string{"psql", "-Xc", `\dn`}, "datapunk_pipeline", false},
		{[]string{"psql", "-Xc", `\dnS`}, "datapunk_pipeline", true},
		{[]string{"pg_dump"}, "COPY datapunk_pipeline.dumped_objects", true},
	} {
		out, err := exec.Command(c.command[0], append(c.command[1:], url)...).CombinedOutput()
		if err != nil || strings.Contains(string(out), c.text) != c.want {
			t.Errorf("%v: %v; want %q: %v\n%s", c.command, err, c.text, c.want, out)
		}
	}
}
