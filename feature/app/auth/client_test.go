package auth_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"golang.org/x/oauth2"

	"datapunk/ext"
	_ "datapunk/feature/app/backend"
	"datapunk/server/nodetest"
)

const (
	noRateLimit = "datapunk.http_rate_limit=100000"
	password    = "correct horse"
	site        = "http://localhost:3000"
	verifier    = "a-verifier-of-at-least-forty-three-characters"
)

// hosts has the nodes by their addresses.
var hosts sync.Map

func init() {
	ext.Register(ext.Extension{Name: "auth_test", Settings: []ext.Setting{{Name: "auth_test.unused", Kind: "string"}},
		Routes: []ext.Route{{Pattern: "GET /auth-test-host", Public: func(_ http.ResponseWriter, r *http.Request, gate ext.Gate) error {
			h, err := gate.Host()
			hosts.Store(r.Host, h)
			return err
		}}}})
}

type object = map[string]any

// app is a client of a prepared database.
type app struct {
	*nodetest.Conn
	t             testing.TB
	address, base string
	anon, service string
	headers       map[string]string
}

func start(t testing.TB, settings ...string) (*nodetest.Node, *app) {
	n := nodetest.Start(t, append(settings, noRateLimit)...)
	return n, prepare(t, n.Conn, n.Address, "postgres")
}

func prepare(t testing.TB, conn *nodetest.Conn, address, database string) *app {
	a := &app{Conn: conn, t: t}
	a.anon, a.service, _ = strings.Cut(conn.Run("SELECT * FROM datapunk.prepare_app()"), "|")
	a = a.at(conn, address, database)
	a.configure("mail_interval => '0', address_limit => 100000, mails_per_hour => 100000")
	return a
}

// at returns the client for a copy of the database, which it exposes.
func (a *app) at(conn *nodetest.Conn, address, database string) *app {
	api := "http://" + address + "/db/" + url.PathEscape(database)
	conn.Run("SELECT datapunk.expose_schema('public'), datapunk.configure_auth(api_url => '" + api + "')")
	return &app{Conn: conn, t: a.t, address: address, base: api + "/auth/v1", anon: a.anon, service: a.service}
}

func (a *app) configure(options string) { a.Run("SELECT datapunk.configure_auth(" + options + ")") }

func (a *app) host() ext.Host {
	a.send("GET http://"+a.address+"/auth-test-host", "", nil)
	h, _ := hosts.Load(a.address)
	return h.(ext.Host)
}

type answer struct {
	status int
	header http.Header
	body   string
}

// get returns the member of the body at a path with dots.
func (r answer) get(path string) string { return member(r.body, path) }

func member(text, path string) string {
	var value any
	_ = json.Unmarshal([]byte(text), &value)
	for name := range strings.SplitSeq(path, ".") {
		if list, ok := value.([]any); ok && len(list) > 0 {
			value = list[0]
		}
		members, _ := value.(object)
		value = members[name]
	}
	if value == nil {
		return ""
	}
	return fmt.Sprint(value)
}

func (r answer) location() string { return r.header.Get("Location") }

// parameter returns one of a redirect's query or fragment.
func (r answer) parameter(name string) string {
	_, rest, _ := strings.Cut(strings.Replace(r.location(), "#", "?", 1), "?")
	values, _ := url.ParseQuery(strings.ReplaceAll(rest, "?", "&"))
	return values.Get(name)
}

func (r answer) token() string { return r.get("access_token") + r.parameter("access_token") }

func (r answer) claim(path string) string {
	payload, _ := base64.RawURLEncoding.DecodeString(strings.Split(r.token()+"..", ".")[1])
	return member(string(payload), path)
}

func (r answer) String() string { return fmt.Sprint(r.status, " ", r.body, r.location()) }

var browser = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// send makes a request such as "POST /signup". One with a whole URL is a browser's, and has no API key.
func (a *app) send(request, bearer string, body object) answer {
	a.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	var content io.Reader
	if body != nil {
		text, _ := json.Marshal(body)
		content = strings.NewReader(string(text))
	}
	r, _ := http.NewRequest(method, target, content)
	if strings.HasPrefix(target, "/") {
		r, _ = http.NewRequest(method, a.base+target, content)
		r.Header.Set("Apikey", a.anon)
	}
	if bearer != "" {
		r.Header.Set("Authorization", "Bearer "+bearer)
	}
	for name, value := range a.headers {
		r.Header.Set(name, value)
	}
	r.Host = r.Header.Get("Host")
	response, err := browser.Do(r)
	if err != nil {
		return answer{body: err.Error()}
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return answer{response.StatusCode, response.Header, string(text)}
}

// is checks a status, and parts of the body or redirect: "400 invalid_credentials".
func (a *app) is(want string, r answer) answer {
	a.t.Helper()
	parts := strings.Fields(want)
	for _, part := range parts[1:] {
		if !strings.Contains(r.String(), part) {
			a.t.Fatalf("got %s, want %s", r, want)
		}
	}
	if fmt.Sprint(r.status) != parts[0] {
		a.t.Fatalf("got %s, want %s", r, want)
	}
	return r
}

func (a *app) want(want, request, bearer string, body object) answer {
	a.t.Helper()
	return a.is(want, a.send(request, bearer, body))
}

func (a *app) equal(got, want string) {
	a.t.Helper()
	if got != want {
		a.t.Errorf("got %q, want %q", got, want)
	}
}

var serial atomic.Int64

func newEmail() string { return fmt.Sprintf("user%d@example.com", serial.Add(1)) }

// mail returns a column of the latest mail to an address.
func (a *app) mail(email, column string) string {
	return a.Run("SELECT " + column + " FROM datapunk.auth_mail WHERE recipient = '" + email + "' ORDER BY id DESC LIMIT 1")
}

func (a *app) follow(email string) answer { return a.send("GET "+a.mail(email, "link"), "", nil) }

func (a *app) signUp(email, password string) answer {
	return a.send("POST /signup", "", object{"email": email, "password": password})
}

func (a *app) signIn(email, password string) answer {
	return a.send("POST /token?grant_type=password", "", object{"email": email, "password": password})
}

func (a *app) refresh(session answer) answer {
	return a.send("POST /token?grant_type=refresh_token", "", object{"refresh_token": session.get("refresh_token") + session.parameter("refresh_token")})
}

func (a *app) verify(kind, email, code string) answer {
	return a.send("POST /verify", "", object{"type": kind, "email": email, "token": code})
}

func (a *app) exchange(code, verifier string) answer {
	return a.send("POST /token?grant_type=pkce", "", object{"auth_code": code, "code_verifier": verifier})
}

func withPKCE(body object) object {
	body["code_challenge"], body["code_challenge_method"] = oauth2.S256ChallengeFromVerifier(verifier), "s256"
	return body
}

// user returns a confirmed user with a session.
func (a *app) user() (email string, session answer) {
	a.t.Helper()
	email = newEmail()
	a.is("200", a.signUp(email, password))
	return email, a.is("200", a.verify("signup", email, a.mail(email, "code")))
}

// factor is an enrolled authenticator.
type factor struct{ id, secret string }

func (a *app) enroll(session answer) factor {
	a.t.Helper()
	r := a.want("200 svg h1v1", "POST /factors", session.token(), object{"factor_type": "totp"})
	return factor{r.get("id"), r.get("totp.secret")}
}

func (f factor) code(offset time.Duration) string {
	code, _ := totp.GenerateCode(f.secret, time.Now().Add(offset))
	return code
}

func (a *app) answerFactor(session answer, f factor, code string) answer {
	challenge := a.send("POST /factors/"+f.id+"/challenge", session.token(), nil)
	if challenge.status != http.StatusOK {
		return challenge
	}
	return a.send("POST /factors/"+f.id+"/verify", session.token(), object{"challenge_id": challenge.get("id"), "code": code})
}

// concurrently returns how often each status was the answer.
func concurrently(n int, request func(i int) answer) map[int]int {
	var mu sync.Mutex
	var group sync.WaitGroup
	statuses := map[int]int{}
	for i := range n {
		group.Go(func() {
			status := request(i).status
			mu.Lock()
			defer mu.Unlock()
			statuses[status]++
		})
	}
	group.Wait()
	return statuses
}
