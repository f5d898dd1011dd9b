package api_test

import (
	"testing"

	"datapunk/internal/testsize"
)

// Dumps of release 0.5 have these statements too.
func TestDatabaseOfRelease03NeedsConfirmation(t *testing.T) {
	testsize.Slow(t)
	const (
		set      = "ALTER DATABASE postgres SET datapunk.compatible_release = "
		problems = "SELECT count(*) FROM datapunk.health WHERE name = 'data API' AND state = 'failing'"
	)
	c := startAnonymous(t)
	for _, value := range []string{"0.3", "unknown"} {
		c.Run(set + value)
		c.want("1", 500, "SET datapunk.compatible_release = '0.4'")
		c.Want(problems, "1")
	}
	c.Run("ALTER DATABASE postgres OWNER TO other")
	c.As("other").Fails(set+"0.4", "permission denied")
	c.As("other").Run("ALTER DATABASE postgres RESET ALL")
	c.want("1", 500, "until a superuser confirms")
	c.Run(set + "0.4")
	c.want("session_user", 200, "authenticator")
	c.Want(problems, "0")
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
	c.Run("ALTER DATABASE postgres SET datapunk.compatible_release = '0.4'")
	c.want("session_user", 200, "authenticator")
}
