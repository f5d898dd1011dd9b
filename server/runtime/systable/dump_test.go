package systable_test

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestDumpRefusesToWidenMembership(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dumpall")
	n := nodetest.Start(t)
	n.Run("CREATE ROLE payroll; CREATE ROLE clerk")
	for option, refused := range map[string]bool{"ADMIN OPTION": false, "INHERIT FALSE": true, "SET FALSE": true} {
		n.Run("REVOKE payroll FROM clerk; GRANT payroll TO clerk WITH " + option)
		n.Run("SELECT * FROM pg_auth_members")
		url := n.URL("postgres", "postgres") + "&application_name=backup"
		out, err := exec.Command("pg_dumpall", "--roles-only", "-d", url).CombinedOutput()
		if (err != nil) != refused || strings.Contains(string(out), "cannot dump the membership") != refused {
			t.Errorf("%s: %v\n%s", option, err, out)
		}
	}
}

func TestDumpRefusesToLoseDefinitions(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dumpall")
	n := nodetest.Start(t)
	url := n.URL("postgres", "postgres")
	n.Run("CREATE ROLE clerk; CREATE TABLE item (net int, gross int GENERATED ALWAYS AS (2 * net) STORED); CREATE TABLE plain () INHERITS (item)")
	latest := nodetest.Connect(t, url+"&options=-c%20datapunk.compatibility%3D18")
	for _, c := range []struct{ do, undo, message string }{
		{"CREATE TABLE book (gross int GENERATED ALWAYS AS (3 * net) STORED) INHERITS (item)", "DROP TABLE book", `column "gross" of table "book"`},
		{"GRANT MAINTAIN ON item TO clerk", "REVOKE ALL ON item FROM clerk", `MAINTAIN in the privileges of "item"`},
		{"ALTER DEFAULT PRIVILEGES GRANT MAINTAIN ON TABLES TO clerk", "DROP OWNED BY clerk", "MAINTAIN in the default privileges"},
		{"ALTER TABLE plain ADD CONSTRAINT later NOT NULL net NOT VALID", "ALTER TABLE plain DROP CONSTRAINT later", `the NOT NULL constraint on column "net"`},
		{"ALTER TABLE item ADD CONSTRAINT own NOT NULL net NO INHERIT", "ALTER TABLE item DROP CONSTRAINT own", `the NOT NULL constraint on column "net"`},
		{"ALTER ROLE clerk CREATEROLE", "ALTER ROLE clerk NOCREATEROLE", `role "clerk"`},
	} {
		latest.Run(c.do)
		if out, _ := exec.Command("pg_dumpall", "--verbose", "-d", url).CombinedOutput(); !strings.Contains(string(out), "cannot dump "+c.message) {
			t.Errorf("%s:\n%s", c.do, out)
		}
		latest.Run(c.undo)
	}
	if out, err := exec.Command("pg_dumpall", "-d", url).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestCreateRoleKeepsItsLimits(t *testing.T) {
	n := nodetest.Start(t)
	newer := nodetest.Connect(t, n.URL("postgres", "postgres")+"&datapunk.compatibility=17")
	newer.Run("CREATE ROLE payroll; CREATE ROLE helpdesk CREATEROLE; ALTER ROLE postgres CREATEROLE")
	n.Fails("SET LOCAL ROLE helpdesk; GRANT payroll TO helpdesk", "42501")
	n.Run("CREATE ROLE manager CREATEROLE; SET LOCAL ROLE manager; GRANT payroll TO manager")

	const empty, dump = "SELECT set_config('search_path', '', false)", "SELECT admin_option, grantor FROM pg_auth_members"
	n.Run(empty)
	newer.Run(empty)
	n.Fails(dump, `cannot dump role "helpdesk"`)
	newer.Run(dump)
}

func TestDumpChecksOnlyItsTables(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump")
	n := nodetest.Start(t)
	n.Run("CREATE TABLE sale (n int DEFAULT 1); CREATE ROLE clerk LOGIN; CREATE SCHEMA clerk AUTHORIZATION clerk")
	nodetest.Connect(t, n.URL("clerk", "postgres")).Run(`
		CREATE TABLE item (net int, gross int GENERATED ALWAYS AS (2 * net) STORED); GRANT MAINTAIN ON item TO PUBLIC;
		CREATE TABLE book (gross int GENERATED ALWAYS AS (3 * net) STORED) INHERITS (item)`)
	for _, c := range []struct {
		role, option            string
		column, maintain, fails bool
	}{
		{role: "postgres", option: "--table=sale"},
		{role: "postgres", option: "--schema=public"},
		{role: "postgres", option: "--no-privileges", column: true, fails: true},
		{role: "postgres", option: "--exclude-table=clerk.book", maintain: true, fails: true},
		{role: "clerk", option: "--table=clerk.item", maintain: true, fails: true},
		{role: "clerk", option: "--table=clerk.book", column: true, fails: true},
	} {
		out, err := exec.Command("pg_dump", "--verbose", c.option, "-d", n.URL(c.role, "postgres")+"&application_name=backup").CombinedOutput()
		if (err != nil) != c.fails || strings.Contains(string(out), "cannot dump column") != c.column ||
			strings.Contains(string(out), "cannot dump MAINTAIN") != c.maintain {
			t.Errorf("%v: %v\n%s", c, err, out)
		}
	}
}

func TestDumpKeepsDisabledRole(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dumpall")
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE team; CREATE ROLE "Left" LOGIN; ALTER ROLE "Left" NOLOGIN`)
	labels := func() []string {
		out, err := exec.Command("pg_dumpall", "--roles-only", "-d", n.URL("postgres", "postgres")).CombinedOutput()
		nodetest.Must(t, err)
		return regexp.MustCompile("SECURITY LABEL .*").FindAllString(string(out), -1)
	}
	dumped := labels()
	if len(dumped) != 1 {
		t.Fatalf("the dump has the labels %q", dumped)
	}
	n.Run(`DROP ROLE "Left"; CREATE ROLE "Left"; ` + dumped[0])
	n.Want(`SELECT rolcanlogin, (SELECT count(*) FROM pg_shseclabel) FROM pg_roles WHERE rolname = 'Left'`, "f|0")
	if again := labels(); !slices.Equal(again, dumped) {
		t.Errorf("after the restore, the dump has the labels %q", again)
	}
	n.Fails("SET ROLE team; "+dumped[0], "42501")
}
