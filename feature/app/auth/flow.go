package auth

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"datapunk/feature/app/api"
)

const authCodeLifetime = 5 * time.Minute

// flow is a row of auth.flow_state: a sign-in that waits for a browser to come back from a mail or a provider. With PKCE it then waits
// for the client to redeem a code. Its ID is a keyed hash of what the browser carries.
type flow struct {
	id, user, provider, method string
	challenge, challengeMethod string // empty without PKCE
	destination, linkTo        string
	// These are the provider's tokens.
	accessToken, refreshToken string
}

// checkChallenge validates the request's parameters of PKCE (RFC 7636), which are optional.
func (c *call) checkChallenge() error {
	challenge, method := c.in.CodeChallenge, strings.ToLower(c.in.CodeChallengeMethod)
	const alphabet = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"
	switch c.in.CodeChallengeMethod = method; {
	case challenge == "" && method == "":
	case method != "s256" && method != "plain":
		return badRequest("code_challenge_method must be s256 or plain")
	case len(challenge) < 43 || len(challenge) > 128 || strings.Trim(challenge, alphabet) != "":
		return badRequest("code_challenge must have 43 to 128 letters, digits, hyphens, periods, underscores or tildes")
	}
	return nil
}

// storeFlow hashes a plain challenge, which is the verifier itself.
func (t *tx) storeFlow(f *flow) {
	if f.challengeMethod == "plain" {
		f.challenge = oauth2.S256ChallengeFromVerifier(f.challenge)
	}
	t.exec(`INSERT INTO auth.flow_state (id, user_id, provider_type, authentication_method, code_challenge, code_challenge_method, auth_code,
		referrer, linking_target_id, created_at, updated_at) VALUES ($1, nullif($2, '')::uuid, $3, $4, $5, 's256', '', $6, nullif($7, '')::uuid, now(), now())`,
		f.id, f.user, f.provider, f.method, f.challenge, f.destination, f.linkTo)
}

// takeFlow removes and returns a flow, or nil if it is missing or too old.
func (t *tx) takeFlow(id string, lifetime time.Duration) *flow {
	row := t.row(`DELETE FROM auth.flow_state WHERE id = $1 AND auth_code_issued_at IS NULL AND created_at > now() - $2::interval
		RETURNING provider_type, authentication_method, code_challenge, referrer, linking_target_id`, id, lifetime)
	if row == nil {
		return nil
	}
	f := &flow{id: id}
	if t.err = row.Scan(&f.provider, &f.method, &f.challenge, &f.destination, &f.linkTo); t.err != nil {
		return nil
	}
	return f
}

// finishFlow sends the browser to the application, with a code for PKCE and otherwise with a session.
func (t *tx) finishFlow(f *flow, u *user, verifyType string) (redirect, error) {
	if f.challenge == "" {
		g, err := t.signIn(u, f.method)
		if err != nil {
			return "", err
		}
		g.ProviderToken, g.ProviderRefreshToken = f.accessToken, f.refreshToken
		return redirectTo(f.destination, nil, g.fragment(verifyType)), nil
	}
	if u.banned {
		return "", errBanned
	}
	code := t.uuid()
	id := uuidOf(t.config.keys.mac("auth code", code))
	t.storeFlow(&flow{id: id, user: u.ID, provider: f.provider, method: f.method, challenge: f.challenge})
	t.exec("UPDATE auth.flow_state SET auth_code_issued_at = now(), provider_access_token = $2, provider_refresh_token = $3 WHERE id = $1",
		id, t.config.keys.seal(id, f.accessToken), t.config.keys.seal(id, f.refreshToken))
	return redirectTo(f.destination, url.Values{"code": {code}}, nil), nil
}

func (c *call) exchangeCode() (any, error) {
	if c.in.AuthCode == "" || c.in.CodeVerifier == "" {
		return nil, badRequest("invalid request: both auth code and code verifier should be non-empty")
	}
	id := uuidOf(c.config.keys.mac("auth code", c.in.AuthCode))
	return transact(c, func(t *tx) (*grant, error) {
		var u *user
		if row := t.row("SELECT user_id FROM auth.flow_state WHERE id = $1 AND user_id IS NOT NULL", id); row != nil {
			u = t.lockUser(row.Text(0))
		}
		row := t.row(`DELETE FROM auth.flow_state WHERE id = $1 RETURNING auth_code_issued_at > now() - $2::interval, code_challenge,
			authentication_method, provider_access_token, provider_refresh_token`, id, authCodeLifetime)
		if u == nil || row == nil {
			return nil, api.Errorf(http.StatusNotFound, "flow_state_not_found", "invalid flow state, no valid flow state found")
		}
		var fresh bool
		var challenge, method, accessToken, refreshToken string
		switch err := row.Scan(&fresh, &challenge, &method, &accessToken, &refreshToken); {
		case err != nil:
			return nil, err
		case !fresh:
			return nil, unprocessable("flow_state_expired", "invalid flow state, flow state has expired")
		case !equal(challenge, oauth2.S256ChallengeFromVerifier(c.in.CodeVerifier)):
			return nil, api.Errorf(http.StatusBadRequest, "bad_code_verifier", "code challenge does not match previously saved code verifier")
		}
		g, err := t.signIn(u, method)
		if err == nil {
			g.ProviderToken, err = c.config.keys.open(id, accessToken)
		}
		if err == nil {
			g.ProviderRefreshToken, err = c.config.keys.open(id, refreshToken)
		}
		return g, err
	})
}
