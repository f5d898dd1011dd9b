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
