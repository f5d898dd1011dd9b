package api_test

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"datapunk/ext"
	"datapunk/feature/app/api"
	_ "datapunk/feature/security/pgaudit"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// The test service evaluates the expression in its query parameter e.
func init() {
	service := api.Service{Name: "eval", Root: "/eval", Serve: func(w http.ResponseWriter, r *api.Request) error {
		tx, err := r.Begin(r.HTTP.Context(), api.TxOptions{Schemas: r.Config.Schemas[:1]})
		if err != nil {
			return err
		}
		defer tx.Close()
		rows, err := tx.Query("SELECT " + r.HTTP.FormValue("e"))
		if err != nil {
			return err
		}
		r.Config.AnnounceDeprecation(w.Header(), r.Config.Schemas[0])
		fmt.Fprint(w, rows[0][0])
		return tx.Commit()
	}}
	ext.Register(ext.Extension{Name: "eval", Routes: service.Routes(), Settings: []ext.Setting{{Name: "eval.unused", Kind: "string"}}})
}

type client struct {
	*nodetest.Node
	t      *testing.T
	prefix string
}

func start(t *testing.T) *client {
	n := nodetest.Start(t, "datapunk.http_rate_limit=10000", "datapunk.api_pool_size=2")
	n.Run(`CREATE ROLE anon; CREATE ROLE member; CREATE ROLE other LOGIN; SELECT datapunk.expose_schema('public');
		SELECT datapunk.configure_api(jwt_roles => '{member}'), datapunk.set_jwt_secret(repeat('s', 32))`)
	return &client{Node: n, t: t}
}

// want checks the status and a part of the body. headers are names and values in turn.
func (c *client) want(expression string, status int, part string, headers ...string) http.Header {
	c.t.Helper()
	r, err := http.NewRequest(http.MethodGet, "http://"+c.Address+c.prefix+"/eval?e="+url.QueryEscape(expression), nil)
	nodetest.Must(c.t, err)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if r.Header.Get("Access-Control-Request-Method") != "" {
		r.Method = http.MethodOptions
	}
	response, err := http.DefaultClient.Do(r)
	nodetest.Must(c.t, err)
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != status || !strings.Contains(string(body), part) {
		c.t.Errorf("%s: got %d %s, want %d %s", expression, response.StatusCode, body, status, part)
	}
	return response.Header
}

func (c *client) bearer(arguments string) []string {
	return []string{"Authorization", "Bearer " + c.Run("SELECT datapunk.sign_jwt("+arguments+")")}
}

func TestExposure(t *testing.T) {
	c := start(t)
	c.want("1", 401, "Anonymous access is disabled")
	c.Run("SELECT datapunk.configure_api(anon_role => 'anon')")
	c.want("current_user || current_setting('request.jwt.claims')", 200, `anon{"role":"anon"}`)
	c.want("set_config('role', 'member', true)", 401, "permission denied to set role")
	c.want("1; SELECT 2", 400, "multiple commands")
	c.want("current_setting('request.headers')::json ->> 'x-a'", 200, `"é\`, "X-A", `"é\`)
	c.want("current_setting('request.cookies')", 200, `{"a":"b"}`, "Cookie", "a=b")
	c.want("inet_client_addr()", 200, "127.0.0.1")
	c.Run("ALTER ROLE anon SET work_mem = '5MB'")
	c.want("current_setting('work_mem')", 200, "5MB")

	c.Run("CREATE SCHEMA v2; GRANT USAGE ON SCHEMA v2 TO anon; SELECT datapunk.expose_schema('v2', true, '2030-01-01 00:00Z')")
	if got := c.want("current_schema", 200, "v2").Get("Sunset"); got != "Tue, 01 Jan 2030 00:00:00 GMT" {
		t.Errorf("Sunset is %q", got)
	}
	c.Run("BEGIN; SELECT datapunk.hide_schema('v2'); ROLLBACK")
	c.Restart()
	c.want("current_schema", 200, "v2")
	c.Run(`CREATE FUNCTION pay() RETURNS void LANGUAGE plpgsql AS $$ BEGIN RAISE SQLSTATE 'PT402'; END $$; SELECT datapunk.configure_api(pre_request => 'pay')`)
	c.want("1", 402, "PT402")

	c.Run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'anon'")
	c.Run("CREATE DATABASE copy TEMPLATE postgres")
	for _, c.prefix = range []string{"/db/copy", "/db/missing"} {
		c.want("1", 404, "No schema is exposed")
	}
	c.Run("GRANT EXECUTE ON FUNCTION datapunk.configure_api TO other")
	c.As("other").Fails("SELECT datapunk.configure_api(anon_role => 'member')", "must be superuser")
}

func TestKeys(t *testing.T) {
	c := start(t)
	first := c.Run("SELECT datapunk.create_api_key('app', 'anon')")
	second := c.Run("SELECT datapunk.rotate_api_key('app', '1 hour')")
	c.want("user", 200, "anon", "Apikey", first)
	c.want("user", 200, "member", append(c.bearer(`'{"role": "member"}'`), "Apikey", second)...)
	third := c.Run("SELECT datapunk.rotate_api_key('app')")
	c.want("user", 401, "Invalid API key", "Apikey", first)
	c.want("user", 401, "expired", "Apikey", second)
	c.want("1/0", 400, "22012", "Authorization", "Bearer "+third)
	c.Run("ALTER ROLE anon SUPERUSER")
	c.want("user", 403, "superuser", "Apikey", third)
	c.Run("SELECT datapunk.revoke_api_key('app')")
	c.want("user", 401, "Invalid API key", "Apikey", third)
	c.Want("SELECT key, sum(requests), sum(errors) FROM datapunk.api_usage GROUP BY 1 ORDER BY 1", "app|4|2", "NULL|3|3")

	c.Run("SELECT datapunk.configure_api(require_key => true); GRANT EXECUTE ON FUNCTION datapunk.create_api_key TO other")
	c.want("user", 401, "No API key", c.bearer(`'{"role": "member"}'`)...)
	c.As("other").Fails("SELECT datapunk.create_api_key('k', 'member')", "42501")

	slow := c.Run("SELECT datapunk.create_api_key('slow', 'member', qps => 1)")
	for range 20 {
		response, err := http.Get("http://" + c.Address + "/eval?e=1&apikey=" + slow)
		nodetest.Must(t, err)
		response.Body.Close()
	}
	c.Want("SELECT sum(requests), sum(throttled) BETWEEN 1 AND 19 FROM datapunk.api_usage WHERE key = 'slow'", "20|t")
	c.Await("SELECT sum(requests) FROM datapunk_api.usage", "28")
}

func TestLifetimesFollowTheCalendar(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	want := func(end, from string) {
		t.Helper()
		c.Want("SELECT "+end+" - now() BETWEEN '364 days' AND '367 days' FROM "+from, "t")
	}
	c.Run("SELECT datapunk.create_api_key('year', 'anon', expires => '1 year'), datapunk.create_api_key('app', 'anon'), datapunk.rotate_signing_key()")
	c.Run("SELECT datapunk.rotate_api_key('app', '1 year'), datapunk.rotate_signing_key('1 year')")
	want("max(expires)", "datapunk.api_keys")
	want("max(previous_expires)", "datapunk.api_keys")
	want("max(expires)", "datapunk.signing_keys")
	token, err := jose.ParseSignedCompact(c.Run(`SELECT datapunk.sign_jwt('{"role": "member"}', '1 year')`), []jose.SignatureAlgorithm{jose.ES256})
	nodetest.Must(t, err)
	want("to_timestamp(exp)", "json_to_record('"+string(token.UnsafePayloadWithoutVerification())+"') AS claims (exp bigint)")
}

func TestTokens(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.want("user", 401, "JWT expired", c.bearer(`'{"role": "member"}', '-1 minute'`)...)
	c.want("user", 401, "not yet valid", c.bearer(`'{"role": "member", "nbf": 1e10}'`)...)
	c.want("user", 403, "permission denied to set role", c.bearer(`'{"role": "other"}'`)...)
	c.want("user", 401, "PGRST301", "Authorization", "Bearer eyJhbGciOiJub25lIn0.eyJyb2xlIjoibWVtYmVyIn0.") // alg none
	c.Fails("SELECT datapunk.set_jwt_secret('short')", "at least 32")
	c.Fails("SELECT datapunk.set_jwt_secret('https://login.example.com/.well-known/jwks.json')", "0A000")

	old, private := c.bearer(`'{"role": "member"}'`), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c.want("user", 200, "member", old...)
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: private.Public()}}})
	nodetest.Must(t, err)
	c.Run("SELECT datapunk.set_jwt_secret('" + string(set) + "', 'shop')")
	c.want("user", 401, "No suitable key", old...)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: private}, nil)
	nodetest.Must(t, err)
	for claims, status := range map[string]int{`{"role":"member","aud":["shop"]}`: 200, `{"role":"member"}`: 401, `{"ROLE":"member","aud":"shop"}`: 401, `null`: 401} {
		signed, err := signer.Sign([]byte(claims))
		nodetest.Must(t, err)
		token, err := signed.CompactSerialize()
		nodetest.Must(t, err)
		c.want("'"+claims+"'", status, "", "Authorization", "Bearer "+token)
	}
}

func TestOrigins(t *testing.T) {
	testsize.Slow(t)
	const origin = "https://app.example.com"
	c := start(t)
	c.Fails("SELECT datapunk.configure_api(origins => '{"+origin+"/}')", "invalid origin")
	c.Run("SELECT datapunk.configure_api(anon_role => 'anon', origins => '{" + origin + "}')")
	c.want("1", 403, "not allowed", "Origin", "https://example.org")
	c.want("1", 204, "", "Origin", origin, "Access-Control-Request-Method", "PATCH")
	if got := c.want("1/0", 400, "", "Origin", origin).Get("Access-Control-Allow-Origin"); got != origin {
		t.Errorf("Access-Control-Allow-Origin is %q", got)
	}
}

func TestPoolKeepsClientsApart(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run("SELECT datapunk.configure_api(jwt_roles => '{anon,member,other}')")
	var clients sync.WaitGroup
	for i := range 9 {
		role := []string{"anon", "member", "other"}[i%3]
		token := c.bearer(fmt.Sprintf(`'{"role": %q, "sub": %d}'`, role, i))
		clients.Go(func() {
			for range 20 {
				c.want("user || (current_setting('request.jwt.claims')::json ->> 'sub')", 200, fmt.Sprint(role, i), token...)
			}
		})
	}
	clients.Wait()
	c.Want("SELECT count(*) <= 2 FROM pg_stat_activity WHERE backend_type = 'client backend' AND application_name = 'data API'", "t")
}

func TestRequestLeavesNothing(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run("SELECT datapunk.configure_api(anon_role => 'anon'); ALTER ROLE anon SET app.tenant = 'none'")
	c.want("set_config('app.tenant', 'first', false), pg_advisory_lock(1)", 200, "first")
	c.want("current_setting('app.tenant')", 200, "none")
	c.want("pg_try_advisory_lock(1)", 200, "true")
	c.Want("SELECT pg_try_advisory_lock(1)", "t")
}

func TestSecretIsNotAudited(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run("CREATE EXTENSION pgaudit; SET pgaudit.log_destination = 'table'; SET pgaudit.log_parameter = on; SET pgaudit.log = 'write'")
	c.Run("SELECT datapunk.set_jwt_secret(repeat('z', 32))")
	c.Await("SELECT count(*) >= 2, bool_or(e::text ~ 'z{32}') FROM pgaudit.log_event e", "t|f")
}
