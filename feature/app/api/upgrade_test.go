package api_test

import (
	"os"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const (
	setChecked = "ALTER DATABASE postgres SET datapunk.api_session_user_checked = "
	setMark    = "ALTER DATABASE postgres SET datapunk.compatible_release = " // as in dumps of release 0.5
	askConfirm = "SET datapunk.api_session_user_checked = on"
)

func TestDatabaseOfRelease03NeedsConfirmation(t *testing.T) {
	testsize.Slow(t)
	const problems = "SELECT count(*) FROM datapunk.health WHERE name = 'data API' AND state = 'failing'"
	c := startAnonymous(t)
	c.Want("SELECT count(*) FROM pg_settings WHERE name = 'datapunk.compatible_release'", "0")
	for _, role := range []string{"ALL", "other", "other IN DATABASE postgres"} {
		c.Fails("ALTER ROLE "+role+" SET datapunk.api_session_user_checked = off", "cannot be set for a role")
	}
	c.Run("ALTER DATABASE postgres OWNER TO other")
	for _, step := range [][2]string{{setMark + "0.3", setChecked + "on"}, {setMark + "unknown", setMark + "0.4"}, {setChecked + "false", setChecked + "true"}} {
		refuse, confirm := step[0], step[1]
		c.Run(refuse)
		c.As("other").Fails(confirm, "permission denied")
		c.As("other").Run("ALTER DATABASE postgres RESET ALL")
		c.want("1", 500, askConfirm)
		c.Want(problems, "1")
		c.Run(confirm)
		c.want("session_user", 200, "authenticator")
		c.Want(problems, "0")
		c.As("other").Want("SHOW datapunk.api_session_user_checked", "on")
	}
}

// Release 0.5 also took the mark from the node's configuration.
func TestNodeOfRelease03NeedsConfirmation(t *testing.T) {
	testsize.Slow(t)
	c := startAnonymous(t)
	file := c.Run("SHOW data_directory") + "/postgresql.auto.conf"
	nodetest.Must(t, os.WriteFile(file, []byte("datapunk.compatible_release = '0.3'\n"), 0o600))
	c.Run("SELECT pg_reload_conf()")
	c.want("1", 500, askConfirm)
	c.Run(setChecked + "on")
	c.want("1", 200, "1")
	c.Run("ALTER DATABASE postgres RESET datapunk.api_session_user_checked")
	c.want("1", 500, askConfirm)
	c.Run("ALTER SYSTEM RESET datapunk.compatible_release")
	c.Run("SELECT pg_reload_conf()")
	c.want("1", 200, "1")
}

// Under such policies release 0.5 made session_user the request's role, in a database of any age.
func TestPolicyOnSessionUserNeedsConfirmation(t *testing.T) {
	testsize.Slow(t)
	const (
		policy  = "CREATE POLICY own ON s.notes USING (author = session_user);"
		refusal = "a policy on session_user"
	)
	c := startAnonymous(t)
	for _, step := range [][2]string{
		{"CREATE POLICY own ON s.notes USING (author = current_user)", "authenticator"},
		{`CREATE FUNCTION s.name() RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN SESSION_USER; END';
			CREATE FUNCTION s.me() RETURNS text RETURN s.name(); CREATE POLICY own ON s.notes WITH CHECK (author = s.me())`, refusal},
		{"CREATE POLICY direct ON s.notes USING (session_user <> 'authenticator')", "authenticator"},
		{"CREATE TEMP TABLE mine (author text); CREATE POLICY own ON mine USING (author = session_user)", "authenticator"},
		{policy, refusal},
	} {
		c.Run("DROP SCHEMA IF EXISTS s CASCADE; CREATE SCHEMA s; CREATE TABLE s.notes (author text);" + step[0])
		status := 200
		if step[1] == refusal {
			status = 500
		}
		c.want("session_user /* "+step[0]+" */", status, step[1])
	}
	c.Want(`SELECT count(*) FROM datapunk.health WHERE state = 'failing' AND detail LIKE '%policy "own" on s.notes%'`, "1")
	c.Run(setChecked + "on")
	c.want("session_user", 200, "authenticator")
}
