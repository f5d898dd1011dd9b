package auth_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const hookKey = "twenty-four bytes of key"

var hookSecret = "v1,whsec_" + base64.StdEncoding.EncodeToString([]byte(hookKey))

// hookFunction records its events, and returns the reply that a test has stored for the hook.
const hookFunction = `CREATE TABLE events (id serial, e jsonb); CREATE TABLE replies (name text PRIMARY KEY, reply jsonb);
	CREATE FUNCTION hook(e jsonb) RETURNS jsonb LANGUAGE sql SECURITY DEFINER SET search_path = public AS $$
		INSERT INTO events (e) VALUES (e);
		SELECT coalesce((SELECT reply FROM replies WHERE name = e #>> '{metadata,name}'), jsonb_set(e, '{claims,by}', e -> 'authentication_method'), '{}') $$`

// startEndpoint serves hookFunction through the data API, as an Edge Function would.
func startEndpoint(t *testing.T, a func() *app) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mac := hmac.New(sha256.New, []byte(hookKey))
		mac.Write([]byte(r.Header.Get("Webhook-Id") + "." + r.Header.Get("Webhook-Timestamp") + "." + string(body)))
		if !slices.Contains(strings.Fields(r.Header.Get("Webhook-Signature")), "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil))) {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		io.WriteString(w, a().send("POST http://"+a().address+"/rest/v1/rpc/hook", a().service, object{"e": json.RawMessage(body)}).body)
	}))
	t.Cleanup(s.Close)
	return s
}

func TestHooks(t *testing.T) {
	testsize.Slow(t)
	for _, transport := range []string{"function", "endpoint"} {
		t.Run(transport, func(t *testing.T) {
			t.Parallel()
			var a *app
			endpoint, p := startEndpoint(t, func() *app { return a }), startProvider(t)
			// With one session, a hook that is called within a transaction could not reach the database.
			n, a := start(t, "datapunk.outbound_allow=127.0.0.1", "datapunk.api_pool_size=1")
			p.register(a)
			a.Run(hookFunction)
			target := "'hook'"
			if transport == "endpoint" {
				target = "'" + endpoint.URL + "', 'v1,whsec_" + strings.Repeat("A", 32) + "|" + hookSecret + "'"
			}
			h := hooks{a, target}
			h.testAdmission(p)
			h.testAttempts()
			h.testClaims()
			h.testMail(n, transport == "endpoint")
		})
	}
}

type hooks struct {
	*app
	target string
}

func (h hooks) set(name string) (remove func()) {
	h.Run("TRUNCATE events, replies; SELECT datapunk.set_auth_hook('" + name + "', " + h.target + ")")
	return func() { h.Run("SELECT datapunk.set_auth_hook('" + name + "', '')") }
}

func (h hooks) reply(event, text string) {
	h.Run("TRUNCATE replies; INSERT INTO replies VALUES ('" + event + "', '" + text + "')")
}

func (h hooks) last(path string) string {
	return member(h.Run("SELECT e FROM events ORDER BY id DESC LIMIT 1"), path)
}

func (h hooks) testAdmission(p *provider) {
	defer h.set("before_user_created")()
	h.configure("anonymous_users => true")
	email, session := h.user()
	h.equal(h.last("user.id")+h.last("user.email")+h.last("metadata.ip_address"), session.claim("sub")+email+"127.0.0.1")
	h.reply("before-user-created", `{"error": {"http_code": 403, "message": "Closed"}}`)
	for request, bearer := range map[string]string{"POST /signup": "", "POST /otp": "", "POST /invite": h.service, "POST /admin/generate_link": h.service} {
		h.want("403 Closed", request, bearer, object{"email": newEmail(), "password": password, "type": "magiclink"})
	}
	h.want("403 Closed", "POST /signup", "", object{})
	h.is("303 Closed", p.signIn(h.app, verified(newEmail())))
	h.equal(h.last("user.app_metadata.provider"), "mock")
	h.Want("SELECT (SELECT count(*) FROM auth.users), count(*) FROM events", "1|7")
	h.is("303 access_token", p.signIn(h.app, verified(email)))
	h.want("200", "POST /admin/users", h.service, object{"email": newEmail()})
	h.reply("before-user-created", `{"error": "no"}`)
	h.is("500 before_user_created", h.signUp(newEmail(), password))
}

func (h hooks) testAttempts() {
	defer h.set("password_verification_attempt")()
	defer h.set("mfa_verification_attempt")()
	email, session := h.user()
	h.is("400 Invalid", h.signIn(email, "wrong"))
	h.is("400 Invalid", h.signIn(newEmail(), "wrong"))
	h.is("200", h.signIn(email, password))
	f := h.enroll(session)
	h.is("422", h.answerFactor(session, f, "wrong"))
	session = h.is("200", h.answerFactor(session, f, f.code(0)))
	h.Want("SELECT e ->> 'valid', e ->> 'factor_id' FROM events WHERE e ->> 'user_id' = '"+session.claim("sub")+"' ORDER BY id",
		"false|NULL", "true|NULL", "false|"+f.id, "true|"+f.id)

	h.reply("password-verification", `{"decision": "reject", "message": "Later"}`)
	h.is("400 invalid_credentials Later", h.signIn(email, password))
	session = h.is("200", h.refresh(session))
	h.reply("password-verification", `{"decision": "reject", "should_logout_user": true}`)
	h.is("400 rejected", h.signIn(email, "wrong"))
	h.is("400", h.refresh(session))

	h.reply("mfa-verification", `{"decision": "reject"}`)
	_, session = h.user()
	f = h.enroll(session)
	h.is("403 mfa_verification_rejected", h.answerFactor(session, f, f.code(0)))
	h.is("400", h.refresh(session))
	h.Want("SELECT status FROM auth.mfa_factors WHERE id = '"+f.id+"'", "unverified")
}

func (h hooks) testClaims() {
	defer h.set("custom_access_token")()
	_, session := h.user()
	h.equal(session.claim("by")+" "+h.send("POST /signup", "", object{}).claim("by"), "otp anonymous")
	session = h.refresh(session)
	h.equal(session.claim("by"), "token_refresh")
	h.Want("SELECT count(*) FROM events", "3")
	h.reply("customize-access-token", `{}`)
	h.is("500 hook", h.refresh(session))
	h.Run("TRUNCATE replies")
	h.is("200", h.refresh(session))
}

func (h hooks) testMail(n *nodetest.Node, remote bool) {
	h.set("send_email")
	email, changed := newEmail(), newEmail()
	h.is("200", h.signUp(email, password))
	h.equal(h.last("user.email")+h.last("email_data.email_action_type")+h.mail(email, "id"), email+"signup")
	session := h.is("200", h.verify("signup", email, h.last("email_data.token")))
	h.want("200", "PUT /user", session.token(), object{"email": changed})
	h.equal(h.last("user.new_email"), changed)
	h.is("200 other", h.verify("email_change", email, h.last("email_data.token")))
	h.equal(h.want("200", "POST /verify", "", object{"type": "email_change", "token_hash": h.last("email_data.token_hash")}).claim("email"), changed)
	h.Want("SELECT count(*) FROM events", "2")
	h.reply("send-email", `{"error": {"http_code": 422, "message": "Bounced"}}`)
	h.is("422 Bounced", h.signUp(newEmail(), password))
	if remote {
		h.Run("SELECT dolt_branch('preview')")
		branch := h.at(nodetest.Connect(h.t, n.URL("postgres", "postgres/preview")), h.address, "postgres/preview")
		branch.user()
	}
}

func TestHookEndpointFailures(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	var mu sync.Mutex
	var statuses []int
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if len(statuses) > 1 {
			w.Header().Set("Retry-After", "true")
		}
		w.WriteHeader(statuses[0])
		if statuses[0] == http.StatusBadRequest {
			io.WriteString(w, `{"error": {"http_code": 400, "message": "Closed"}}`)
		}
		statuses = statuses[1:]
	}))
	defer endpoint.Close()
	_, a := start(t, "datapunk.outbound_allow=127.0.0.1")
	a.Run("SELECT datapunk.set_auth_hook('before_user_created', '" + endpoint.URL + "', '" + hookSecret + "')")
	for want, list := range map[string][]int{"200": {503, 204}, "503 unavailable": {503}, "500 hook": {302}, "400 Closed": {400}} {
		mu.Lock()
		statuses = list
		mu.Unlock()
		a.is(want, a.signUp(newEmail(), password))
	}
	endpoint.Close()
	a.is("503", a.signUp(newEmail(), password))
	a.Want("SELECT count(*) FROM auth.users", "1")
	a.Want("SELECT value::text ~ 'whsec' FROM datapunk.auth_options WHERE name = 'hook.before_user_created'", "f")
	for call, part := range map[string]string{
		"'send_sms', 'f'": "0A000", "'other', 'f'": "42704", "'send_email', 'missing'": "42883",
		"'send_email', 'http://example.com'": "HTTPS", "'send_email', 'https://example.com', 'v1,whsec_c2hvcnQ='": "needs a secret",
	} {
		a.Fails("SELECT datapunk.set_auth_hook("+call+")", part)
	}
}
