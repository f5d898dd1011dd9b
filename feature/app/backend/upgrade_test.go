package backend_test

import (
	"archive/zip"
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestOldDatabaseKeepsItsRules(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	archive, err := zip.OpenReader("../../../server/upgrade/testdata/old.zip")
	nodetest.Must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	nodetest.Must(t, os.CopyFS(dir, archive))
	n := nodetest.StartIn(t, dir)
	c := nodetest.Connect(t, n.URL("postgres", "words"))
	c.Run("ALTER DATABASE words SET datapunk.compatible_release = 0.4")
	key, _, _ := strings.Cut(c.Run("SELECT * FROM datapunk.prepare_app()"), "|")
	c.Run(`SELECT datapunk.configure_auth(anonymous_users => true, reuse_interval => '1 second');
		INSERT INTO storage.buckets (id, name) VALUES ('docs', 'docs');
		CREATE POLICY anybody ON storage.objects USING (true);
		ALTER TABLE storage.objects ADD author text DEFAULT current_user || ' ' || (auth.uid() IS NOT NULL);
		CREATE FUNCTION refuse() RETURNS void LANGUAGE plpgsql AS $$ BEGIN RAISE insufficient_privilege; END $$`)

	type session struct {
		Access  string `json:"access_token"`
		Refresh string `json:"refresh_token"`
	}
	post := func(status int, path, bearer, body string) (s session) {
		t.Helper()
		request, err := http.NewRequest(http.MethodPost, "http://"+n.Address+"/db/words"+path, strings.NewReader(body))
		nodetest.Must(t, err)
		request.Header = http.Header{"Apikey": {key}, "Authorization": {"Bearer " + bearer}, "Content-Type": {"application/json"}}
		response, err := http.DefaultClient.Do(request)
		nodetest.Must(t, err)
		defer response.Body.Close()
		if response.StatusCode != status {
			t.Errorf("%s: got status %d, want %d", path, response.StatusCode, status)
		}
		_ = json.NewDecoder(response.Body).Decode(&s) // not every answer is a session
		return s
	}
	s := post(200, "/auth/v1/signup", key, "{}")
	post(200, "/storage/v1/object/docs/a", s.Access, "one")
	c.Want("SELECT author FROM storage.objects", "authenticated true")
	c.Run("ALTER ROLE authenticator SET pgrst.db_pre_request = 'public.refuse'")
	post(403, "/storage/v1/object/list/docs", s.Access, "{}")
	for _, status := range []int{200, 400} {
		post(status, "/auth/v1/token?grant_type=refresh_token", key, `{"refresh_token": "`+s.Refresh+`"}`)
		c.Run("UPDATE auth.refresh_tokens SET updated_at = now() - interval '1 minute'")
	}
	c.Want("SELECT count(*) FROM auth.sessions", "0")
}
