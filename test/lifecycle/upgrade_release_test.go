package lifecycle

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// serveSessionUser exposes a function in the database postgres, and returns a check of what it answers.
func (u *upgrade) serveSessionUser() (want func(part string)) {
	u.in("postgres", "postgres", `CREATE ROLE ann; CREATE FUNCTION who() RETURNS text STABLE RETURN session_user;
		SELECT datapunk.expose_schema('public'); SELECT datapunk.configure_api(anon_role => 'ann')`)
	return func(part string) {
		u.t.Helper()
		response, err := http.Get("http://" + u.node.Address + "/rest/v1/rpc/who")
		nodetest.Must(u.t, err)
		defer response.Body.Close()
		if body, _ := io.ReadAll(response.Body); !strings.Contains(string(body), part) {
			u.t.Errorf("session_user: got %s, want %s", body, part)
		}
	}
}

// confirm expects the data API to refuse requests until a superuser confirms the database.
func (u *upgrade) confirm(want func(part string)) {
	want("datapunk.api_session_user_checked")
	u.admin.Run("ALTER DATABASE postgres SET datapunk.api_session_user_checked = on")
}

func TestUpgradeGuardsSessionUser(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, false)
	want := u.serveSessionUser()
	u.replaceBinary()
	if u.from03 {
		u.confirm(want)
	}
	want(`"authenticator"`)
}

func TestUpgradeThrough04(t *testing.T) {
	testsize.Slow(t)
	u, next := startOld(t, false), os.Getenv("DATAPUNK_NEXT_BINARY")
	if !u.from03 || next == "" {
		t.Skip("make upgrade runs it from release 0.3")
	}
	want := u.serveSessionUser()
	for _, binary := range []string{next, u.current} {
		u.current = binary
		u.replaceBinary()
		u.awaitMigration("postgres")
	}
	u.confirm(want)
	want(`"authenticator"`)
}
