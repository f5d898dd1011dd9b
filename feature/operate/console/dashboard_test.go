package console_test

import (
	"bytes"
	"os/exec"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const listed = "SELECT name, owner, shared_with, panels->0->>'query', panels->0->>'inherited' FROM datapunk.dashboards"

// share gives app the dashboard d, which the members of team may see, and a private one.
func share(t *testing.T) (c *client, app, viewer *nodetest.Conn) {
	c = start(t)
	c.Run("CREATE ROLE team; CREATE ROLE viewer LOGIN IN ROLE team")
	app, viewer = c.As("app"), c.As("viewer")
	viewer.Want(listed)
	app.Run("SELECT datapunk.save_query('q', 'SELECT 1', dashboard => 'd'), datapunk.save_query('secret', 'SELECT 2', dashboard => 'private')")
	app.Run(`SELECT datapunk.save_dashboard('d', '{"refresh": 10}')`)
	viewer.Want(listed)
	app.Run("SELECT datapunk.grant_object('dashboard', object_name, 'SELECT', 'team') FROM datapunk.dashboards WHERE name = 'd'")
	viewer.Want(listed, `d|app|["team"]|SELECT 1|false`)
	return c, app, viewer
}

func TestSharedDashboard(t *testing.T) {
	testsize.Slow(t)
	_, app, viewer := share(t)
	app.Want("SELECT name, object_name FROM datapunk.dashboards ORDER BY 1", "d|d app", "private|NULL")
	viewer.Fails("SELECT datapunk.grant_object('dashboard', 'd app', 'SELECT', 'public')", "must be owner")
	viewer.Fails("SELECT datapunk.drop_object('dashboard', 'd app')", "must be owner")
	viewer.Fails("SELECT datapunk.drop_dashboard('d')", "42704")
	viewer.Run("SELECT datapunk.save_dashboard('d', '{}'), datapunk.save_query('a', 'SELECT 3', dashboard => 'd')")
	app.Want("SELECT settings, jsonb_array_length(panels) FROM datapunk.dashboards WHERE name = 'd'", `{"refresh": 10}|1`)
	viewer.Run("SELECT datapunk.drop_dashboard('d')")
	viewer.Want("SELECT name, dashboard FROM datapunk.saved_queries", "a|NULL")

	app.Fails("SELECT datapunk.save_dashboard('d', new_name => 'private')", "already exists")
	app.Run("SELECT datapunk.save_dashboard('d', new_name => 'e')")
	viewer.Want(listed, `e|app|["team"]|SELECT 1|false`)
	viewer.Want("SELECT settings FROM datapunk.dashboards", `{"refresh": 10}`)
	app.Run("SELECT datapunk.revoke_object('dashboard', 'e app', 'SELECT', 'team')")
	viewer.Want(listed)
	app.Run("SELECT datapunk.drop_object('dashboard', 'e app')")
	app.Want("SELECT name FROM datapunk.dashboards", "private")

	app.Fails("SELECT datapunk.save_dashboard('d', '[]')", "JSON object")
	app.Fails("SELECT datapunk.save_dashboard(n::text) FROM generate_series(0, 100) n", "at most 100")
}

func TestDashboardFollowsRoles(t *testing.T) {
	testsize.Slow(t)
	c, _, viewer := share(t)
	c.Run("CREATE ROLE heir; CREATE ROLE last LOGIN; ALTER ROLE team RENAME TO staff")
	c.Run("SELECT datapunk.alter_object_owner('dashboard', 'd app', 'heir')")
	viewer.Want(listed, `d|heir|["staff"]|SELECT 1|true`)
	c.Fails("DROP ROLE heir", "2BP01")
	c.Run("REASSIGN OWNED BY heir, app TO last; DROP ROLE heir")
	viewer.Want(listed, `d|last|["staff"]|SELECT 1|true`)
	last := c.As("last")
	last.Run("SELECT datapunk.save_query('q', 'SELECT 4', dashboard => 'd')")
	last.Want(listed+" ORDER BY 1", `d|last|["staff"]|SELECT 4|false`, "private|last|[]|SELECT 2|true")
	c.Run("DROP ROLE staff; CREATE ROLE staff ROLE viewer")
	viewer.Want(listed)
	c.Want(listed, "d|last|[]|SELECT 4|false")
	c.Run("DROP OWNED BY last")
	c.Want("SELECT name FROM datapunk.objects")
}

func TestDashboardIsDumped(t *testing.T) {
	testsize.Slow(t)
	nodetest.Need(t, "pg_dump", "psql")
	c, _, _ := share(t)
	c.Run(`CREATE ROLE gone; SELECT datapunk.grant_object('dashboard', 'd app', 'SELECT', 'gone'); DROP ROLE gone`)
	c.Run("CREATE DATABASE restored")
	dump, err := exec.CommandContext(t.Context(), "pg_dump", c.URL("postgres", "postgres")).Output()
	nodetest.Must(t, err)
	restore := exec.CommandContext(t.Context(), "psql", "-Xq", "-vON_ERROR_STOP=1", c.URL("postgres", "restored"))
	restore.Stdin = bytes.NewReader(dump)
	if output, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	nodetest.Connect(t, c.URL("viewer", "restored")).Want(listed, `d|app|["team"]|SELECT 1|false`)
}
