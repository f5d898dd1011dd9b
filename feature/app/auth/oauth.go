package auth

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"datapunk/feature/app/api"
	"datapunk/internal/sliceutil"
)

const oauthLifetime = 10 * time.Minute

// ownParameters of /authorize are not passed on to the provider.
var ownParameters = []string{"provider", "scopes", "redirect_to", "skip_http_redirect", "apikey", "client_id", "client_secret", "redirect_uri",
	"response_type", "scope", "state", "nonce", "code_challenge", "code_challenge_method", "code_verifier", "request", "request_uri"}

// providerFailure logs why a provider could not be used.
func (c *call) providerFailure(p *provider, status int, code, message string, cause error) error {
	c.logf("provider %q: %.1000q", p.name, cause.Error())
	return api.Errorf(status, code, "%s", message)
}

func (c *call) authorize() (any, error) {
	url, err := c.beginOAuth("")
	return redirect(url), err
}

func (c *call) authorizeLink() (any, error) {
	if !c.config.ManualLinking {
		return nil, errLinking
	}
	id, err := asCaller(c, func(_ *tx, u *user, s *session) (string, error) { return s.id, requireAAL2(u, s) })
	if err != nil {
		return nil, err
	}
	url, err := c.beginOAuth(id)
	if c.query.Get("skip_http_redirect") == "true" {
		return object{"url": url}, err
	}
	return redirect(url), err
}

// beginOAuth returns the provider's URL. The verifier and nonce for the provider are derived from the state, so they are not stored.
// linkTo is the session whose user gets the identity, so that ending that session cancels the link.
func (c *call) beginOAuth(linkTo string) (string, error) {
	p := c.config.providers[c.query.Get("provider")]
	if p == nil {
		return "", badRequest("Unsupported provider: provider is not enabled")
	}
	c.in.CodeChallenge, c.in.CodeChallengeMethod = c.query.Get("code_challenge"), c.query.Get("code_challenge_method")
	if err := c.checkChallenge(); err != nil {
		return "", err
	}
	client, err := c.oauthClient(p)
	if err != nil {
		return "", c.providerFailure(p, http.StatusBadGateway, "unexpected_failure", "The provider could not be reached", err)
	}
	state, err := transact(c, func(t *tx) (string, error) {
		state := t.secret()
		t.storeFlow(&flow{id: uuidOf(c.config.keys.mac("state", state)), provider: p.name, method: "oauth", destination: c.destination(), linkTo: linkTo,
			challenge: c.in.CodeChallenge, challengeMethod: c.in.CodeChallengeMethod})
		return state, nil
	})
	for scope := range strings.FieldsSeq(strings.ReplaceAll(p.Scopes+" "+c.query.Get("scopes"), ",", " ")) {
		client.Scopes = sliceutil.AppendUnique(client.Scopes, scope)
	}
	options := []oauth2.AuthCodeOption{oauth2.SetAuthURLParam("nonce", c.config.keys.mac("nonce", state))}
	if p.usesPKCE() {
		options = append(options, oauth2.S256ChallengeOption(c.config.keys.mac("verifier", state)))
	}
	for name, values := range c.query {
		if !slices.Contains(ownParameters, name) {
			options = append(options, oauth2.SetAuthURLParam(name, values[0]))
		}
	}
	if p.name == "apple" { // it needs this mode for any scope, and does not take a plus for a space
		options = append(options, oauth2.SetAuthURLParam("response_mode", "form_post"))
		return strings.ReplaceAll(client.AuthCodeURL(state, options...), "+", "%20"), err
	}
	return client.AuthCodeURL(state, options...), err
}

// callback answers a browser that comes back from a provider, and always sends it on to the application.
func (c *call) callback() (any, error) {
	state := c.query.Get("state")
	f, err := transact(c, func(t *tx) (*flow, error) {
		return t.takeFlow(uuidOf(c.config.keys.mac("state", state)), oauthLifetime), nil
	})
	if err == nil && (f == nil || c.config.providers[f.provider] == nil) {
		err = api.Errorf(http.StatusBadRequest, "bad_oauth_state", "OAuth state is invalid or has expired")
	}
	if err != nil {
		return c.redirectError(c.config.SiteURL, err), nil
	}
	next, err := c.finishOAuth(f, c.config.providers[f.provider], state)
	if err != nil {
		return c.redirectError(f.destination, err), nil
	}
	return next, nil
}

func (c *call) finishOAuth(f *flow, p *provider, state string) (redirect, error) {
	if refusal := c.query.Get("error"); refusal != "" {
		return "", api.Errorf(http.StatusForbidden, "bad_oauth_callback", "%.500s", cmp.Or(c.query.Get("error_description"), refusal))
	}
	// The parameter iss (RFC 9207) shows that the browser has been at another provider than the one that would get the code.
	if issuer := c.query.Get("iss"); issuer != "" && issuer != p.URL && issuer != issuerAliases[p.URL] && p.isOIDC() && !p.hasAnyTenant() {
		return "", api.Errorf(http.StatusBadRequest, "bad_oauth_callback", "The answer is of another provider")
	}
	tokens, err := c.exchange(p, c.query.Get("code"), c.config.keys.mac("verifier", state))
	if err != nil {
		return "", c.providerFailure(p, http.StatusBadGateway, "unexpected_failure", "Unable to exchange external code", err)
	}
	who, err := c.fetchProfile(p, tokens, c.config.keys.mac("nonce", state))
	if err != nil {
		return "", c.providerFailure(p, http.StatusBadGateway, "unexpected_failure", "Error getting user profile from external provider", err)
	}
	f.accessToken, f.refreshToken = tokens.AccessToken, tokens.RefreshToken
	return transact(c, func(t *tx) (_ redirect, err error) {
		var u *user
		if f.linkTo == "" {
			u, err = t.userOf(who)
		} else if u = t.lockSessionUser(f.linkTo); u == nil {
			err = errNoSession
		} else {
			err = t.link(u, who)
		}
		if err != nil {
			return "", err
		}
		return t.finishFlow(f, u, "")
	})
}

// lockSessionUser returns nil if the session has ended.
func (t *tx) lockSessionUser(session string) *user {
	if row := t.row("SELECT user_id FROM auth.sessions WHERE id = $1", session); row != nil {
		if u := t.lockUser(row.Text(0)); u != nil && t.findSession(u, session) != nil {
			return u
		}
	}
	return nil
}

func (c *call) signInWithIDToken() (any, error) {
	p := c.config.providers[c.in.Provider]
	for _, other := range c.config.providers {
		if c.in.Provider == "" && c.in.Issuer != "" && (other.URL == c.in.Issuer || issuerAliases[other.URL] == c.in.Issuer) && (p == nil || other.name < p.name) {
			p = other
		}
	}
	if p == nil || !p.isOIDC() {
		return nil, api.Errorf(http.StatusBadRequest, "provider_disabled", "Provider (issuer %.200q) is not enabled", cmp.Or(presets[c.in.Provider], c.in.Provider, c.in.Issuer))
	}
	if c.in.LinkIdentity && !c.config.ManualLinking {
		return nil, errLinking
	}
	nonces := []string{""}
	if p.SkipNonce {
		nonces = nil
	} else if c.in.Nonce != "" { // the client gave the provider a hash, so the token does not reveal what redeems it
		nonces[0] = digest(c.in.Nonce)
	}
	var who *profile
	claims, err := c.checkIDToken(p, c.in.IDToken, nonces...)
	if err == nil {
		who, err = newProfile(p, claims)
	}
	if err != nil {
		return nil, c.providerFailure(p, http.StatusBadRequest, "bad_jwt", "Bad ID token", err)
	}
	if c.in.LinkIdentity {
		return asCaller(c, func(t *tx, u *user, s *session) (*grant, error) {
			if err := cmp.Or(requireAAL2(u, s), t.link(u, who)); err != nil {
				return nil, err
			}
			return t.signIn(u, "oauth")
		})
	}
	return transact(c, func(t *tx) (*grant, error) {
		u, err := t.userOf(who)
		if err != nil {
			return nil, err
		}
		return t.signIn(u, "oauth")
	})
}
