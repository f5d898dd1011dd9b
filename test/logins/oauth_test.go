package logins

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

type claims = map[string]any

// provider is an OpenID provider with one key.
type provider struct {
	*httptest.Server
	t      *testing.T
	key    atomic.Pointer[jose.JSONWebKey]
	grants sync.Map // a code or refresh token → the token endpoint's answer
}

func newProvider(t *testing.T, listen func(http.Handler) *httptest.Server) *provider {
	p := &provider{t: t}
	p.rotate("first")
	p.Server = listen(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/token" {
			answer, _ := p.grants.LoadAndDelete(r.FormValue("code") + r.FormValue("refresh_token"))
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(answer)
			return
		}
		if r.URL.Path != "/keys" {
			json.NewEncoder(w).Encode(claims{"issuer": p.URL, "jwks_uri": p.URL + "/keys", "authorization_endpoint": p.URL + "/auth", "token_endpoint": p.URL + "/token"})
			return
		}
		json.NewEncoder(w).Encode(claims{"keys": []any{claims{"kty": "unknown"}, p.key.Load().Public()}})
	}))
	t.Cleanup(p.Close)
	return p
}

func (p *provider) rotate(id string) {
	_, key, err := ed25519.GenerateKey(nil)
	must(p.t, err)
	p.key.Store(&jose.JSONWebKey{Key: key, KeyID: id})
}

// token returns a valid one of ann, with changes.
func (p *provider) token(changes claims) string {
	return p.signed(jose.SigningKey{Algorithm: jose.EdDSA, Key: p.key.Load()}, changes)
}

func (p *provider) signed(key jose.SigningKey, changes claims) string {
	all := claims{"iss": p.URL, "aud": "db", "sub": "ann", "scope": "sql other", "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, changes)
	signer, err := jose.NewSigner(key, nil)
	must(p.t, err)
	token, err := jwt.Signed(signer).Claims(all).Serialize()
	must(p.t, err)
	return token
}

func (p *provider) rule(s *server, options string) {
	s.rule(`hostssl all all all oauth issuer=%s scope="openid sql" audience=db issuer_ca_file=%s %s`,
		p.URL, write(p.t, s.dir, "issuer.crt", encode("CERTIFICATE", p.Certificate().Raw)), options)
}

func TestOAuth(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	s, p := start(t), newProvider(t, httptest.NewTLSServer)
	p.rule(s, "")
	s.accepts(client{user: "ann", token: p.token(claims{"groups": strings.Repeat("g", 20000)})}, "oauth:ann")
	s.refuses(client{user: "bob", token: p.token(nil)}, "", "do not match")
	s.overHTTP(client{user: "ann", password: p.token(nil)}, 200)
	s.overHTTP(client{user: "ann", password: "local"}, 401)

	p.rule(s, "token_as_password=1")
	s.accepts(client{user: "ann", password: p.token(nil)}, "oauth:ann")
	const failed = `OAuth bearer authentication failed for user "ann" (SQLSTATE 28000)`
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + strings.Split(p.token(nil), ".")[1] + "."
	publicKey := []byte(p.key.Load().Public().Key.(ed25519.PublicKey))
	for token, cause := range map[string]string{
		p.token(claims{"exp": time.Now().Add(-time.Minute).Unix()}):           "expired",
		p.token(claims{"exp": nil}):                                           "no expiration time",
		p.token(claims{"nbf": time.Now().Add(time.Hour).Unix()}):              "not valid yet",
		p.token(claims{"aud": "other"}):                                       "invalid audience",
		p.token(claims{"aud": nil}):                                           "",
		p.token(claims{"iss": p.URL + "/other"}):                              "invalid issuer",
		p.token(claims{"scope": "sqlx"}):                                      `lacks the scope "sql"`,
		p.token(claims{"sub": ""}):                                            "no valid claim",
		unsigned:                                                              "not a JWT",
		p.signed(jose.SigningKey{Algorithm: jose.HS256, Key: publicKey}, nil): "not a JWT",
		newProvider(t, httptest.NewServer).token(claims{"iss": p.URL}):        "not signed by a key of the issuer",
	} {
		if log := s.refuses(client{user: "ann", password: token}, failed, cause); strings.Contains(log, strings.Split(token, ".")[1]) {
			t.Errorf("the token is logged:\n%s", log)
		}
	}

	write(t, s.dir, "pg_ident.conf", `mail /^(.*)@example\.com$ \1`)
	p.rule(s, "user_claim=email map=mail")
	s.accepts(client{user: "bob", token: p.token(claims{"email": "bob@example.com"})}, "oauth:bob@example.com")
	s.refuses(client{user: "bob", token: p.token(claims{"email": "bob@example.com", "email_verified": false})}, "", "not verified")
	p.rule(s, "delegate_ident_mapping=1")
	s.accepts(client{user: "bob", token: p.token(claims{"roles": []string{"bob"}})}, "oauth:ann")
	s.refuses(client{user: "ann", token: p.token(claims{"roles": []string{"bob"}})}, "", "does not list the role")

	ann := client{user: "ann", password: p.token(nil)}
	for issuer, cause := range map[string]string{p.URL: "unknown authority", "http://" + closedAddress(t): "connection refused",
		newProvider(t, httptest.NewServer).URL + "/other": "is of the issuer"} {
		s.rule(`host all all all oauth issuer=%s scope="" audience=db token_as_password=1`, issuer)
		s.refuses(ann, failed, cause)
	}
	s.Run("ALTER SYSTEM SET authentication_timeout = 2")
	s.rule(`host all all all oauth issuer=http://%s scope="" audience=db token_as_password=1`, nodetest.StalledAddress(t))
	s.refuses(ann, failed, "deadline exceeded")
}
