package growth

import (
	"os/exec"
	"strings"
)

// baseSchema has the table target, which the operations use and which never grows, and the table crowded, which gets the columns,
// indexes and policies. Clients run as the role app.
const baseSchema = `
	CREATE ROLE app LOGIN;
	GRANT CREATE ON SCHEMA public TO app;
	SET ROLE app;
	CREATE TABLE parent (id int PRIMARY KEY);
	CREATE TABLE target (id serial PRIMARY KEY, name text NOT NULL DEFAULT '' CHECK (name <> '?'), parent int REFERENCES parent);
	CREATE INDEX ON target (name);
	CREATE TABLE child (target int REFERENCES target);
	INSERT INTO target DEFAULT VALUES;
	CREATE TABLE crowded (id int PRIMARY KEY, v int);
	CREATE TABLE parted (id int PRIMARY KEY) PARTITION BY RANGE (id);
	CREATE FUNCTION routine(int) RETURNS int LANGUAGE sql AS 'SELECT $1';
	RESET ROLE`

// dimension is something of which a node can have many.
type dimension struct {
	name string
	// create makes one more, whose number replaces each #.
	create string
	// alone is set if create cannot share a transaction.
	alone bool
	// limit is the highest count, if there is one.
	limit int
}

var dimensions = []dimension{
	{name: "databases", create: "CREATE DATABASE d#", alone: true},
	{name: "branches", create: "SELECT dolt_branch('b#')", alone: true},
	{name: "schemas", create: "CREATE SCHEMA s# AUTHORIZATION app CREATE TABLE items (id int PRIMARY KEY)"},
	{name: "tables", create: `CREATE TABLE t# (id serial PRIMARY KEY, name text DEFAULT '' CHECK (name <> '?'), other int REFERENCES t#);
		GRANT SELECT ON t# TO app; COMMENT ON TABLE t# IS 'comment'`},
	{name: "partitions", create: "CREATE TABLE p# PARTITION OF parted FOR VALUES FROM (#) TO (# + 1)"},
	{name: "columns", create: "ALTER TABLE crowded ADD c# text DEFAULT 'c'", limit: 1500},
	{name: "indexes", create: "CREATE INDEX i# ON crowded (v)"},
	{name: "roles", create: "CREATE ROLE r# ROLE app"},
	{name: "policies", create: "CREATE POLICY p# ON crowded TO app USING (v = #)"},
	{name: "functions", create: "CREATE FUNCTION f#(a int) RETURNS int LANGUAGE sql AS 'SELECT a + #'"},
	{name: "views", create: "CREATE VIEW v# AS SELECT id, v + # AS v FROM crowded; GRANT SELECT ON v# TO app"},
	{name: "locks", create: "SELECT pg_advisory_lock(#)"},
	{name: "channels", create: "LISTEN c#"},
}

// operation is something that clients do every day.
type operation struct {
	name string
	// limit is the highest ratio of its costs at 10 n and at n.
	limit float64
	run   func(*fixture)
	// readsCatalogs has it measured both on an unchanged catalog and just after unrelated DDL, which discards what is cached for a
	// version of the catalog.
	readsCatalogs bool
}

// The limits for an operation that touches one object, and one that touches all.
const touchesOne, touchesAll = 2, 15

var operations = []operation{
	{"connect", touchesOne, (*fixture).connect, true},
	{"point query", touchesOne, query("SELECT routine(id), name FROM target WHERE id = 1"), true},
	{"one partition", touchesOne, query("SELECT * FROM parted WHERE id = 1"), true},
	{"lock, notify", touchesOne, query("BEGIN; LOCK target; SELECT pg_advisory_xact_lock(0); NOTIFY c1; COMMIT"), false},
	{"table DDL", touchesOne, query("CREATE TABLE fresh (id serial PRIMARY KEY)", "ALTER TABLE fresh ADD name text", "CREATE INDEX ON fresh (name)",
		"DROP TABLE fresh"), false},
	{"routine DDL", touchesOne, query("CREATE FUNCTION fresh() RETURNS int LANGUAGE sql AS 'SELECT 1'", "DROP FUNCTION fresh"), false},
	{`\d`, touchesOne, client("psql", "-X", "-c", `\d target`), true},
	{"Rails", touchesOne, query(rails...), true},
	{"Django", touchesOne, query(django...), true},
	{"i_s by name", touchesOne, query(informationByName...), true},
	{`\d of many`, touchesAll, client("psql", "-X", "-c", `\d+ crowded`, "-c", `\d+ parted`), true},
	{"i_s whole", touchesAll, query(wholeInformation...), true},
	{"pg_dump -s", touchesAll, client("pg_dump", "-s", "-U", "postgres"), true},
}

func query(statements ...string) func(*fixture) {
	return func(f *fixture) {
		for _, sql := range statements {
			f.app.Run(sql)
		}
	}
}

// client runs one of PostgreSQL's programs. Its own allocations are in another process, and so do not count.
func client(program string, args ...string) func(*fixture) {
	return func(f *fixture) {
		host, port, _ := strings.Cut(f.Address, ":")
		command := exec.CommandContext(f.t.Context(), program, append([]string{"-h", host, "-p", port, "-U", "app", "-d", "postgres"}, args...)...)
		var failure strings.Builder
		command.Stderr = &failure
		if err := command.Run(); err != nil || failure.Len() > 0 {
			f.t.Fatalf("%s: %v: %s", program, err, &failure)
		}
	}
}
