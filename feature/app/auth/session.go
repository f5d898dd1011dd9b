package auth

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

const (
	maxSessions = 100 // of a user; the least recently used ones end
	// maxRotations is how far a repeated refresh token may be behind its session's current one.
	maxRotations = 20
)

// grant is the answer to a sign-in.
type grant struct {
	AccessToken          string    `json:"access_token"`
	TokenType            string    `json:"token_type"`
	ExpiresIn            int64     `json:"expires_in"`
	ExpiresAt            int64     `json:"expires_at"`
	RefreshToken         string    `json:"refresh_token"`
	User                 *user     `json:"user"`
	ProviderToken        string    `json:"provider_token,omitempty"`
	ProviderRefreshToken string    `json:"provider_refresh_token,omitempty"`
	WeakPassword         *weakness `json:"weak_password,omitempty"`
}

// fragment is the form for a redirect.
func (g *grant) fragment(kind string) url.Values {
	values := url.Values{}
	for name, value := range map[string]string{"access_token": g.AccessToken, "token_type": g.TokenType, "refresh_token": g.RefreshToken, "type": kind,
		"expires_in": strconv.FormatInt(g.ExpiresIn, 10), "expires_at": strconv.FormatInt(g.ExpiresAt, 10),
		"provider_token": g.ProviderToken, "provider_refresh_token": g.ProviderRefreshToken} {
		if value != "" {
			values.Set(name, value)
		}
	}
	return values
}

// signIn begins a session of a locked user.
func (t *tx) signIn(u *user, method string) (*grant, error) {
	if u.banned {
		return nil, errBanned
	}
	t.failure, t.signedIn = cmp.Or(t.failure, "Database error granting user"), true
	session, agent := t.newID(&t.newSession), t.HTTP.UserAgent()
	t.exec(`DELETE FROM auth.sessions WHERE user_id = $1 AND id IN (
		SELECT id FROM auth.sessions WHERE user_id = $1 ORDER BY updated_at DESC NULLS LAST OFFSET $2)`, u.ID, maxSessions-1)
	t.exec("INSERT INTO auth.sessions (id, user_id, created_at, updated_at, aal, user_agent, ip) VALUES ($1, $2, now(), now(), 'aal1', $3, $4)",
		session, u.ID, cleanText(agent[:min(len(agent), 500)]), t.address())
	t.addMethod(session, method)
	t.exec("UPDATE auth.users SET last_sign_in_at = now(), updated_at = now() WHERE id = $1", u.ID)
	t.audit("login", u, object{"method": method})
	return t.grant(t.reload(u), session, t.addRefreshToken(u, session, t.secret(), ""), method)
}

func (t *tx) addMethod(session, method string) {
	t.exec(`INSERT INTO auth.mfa_amr_claims (id, session_id, authentication_method, created_at, updated_at) VALUES (gen_random_uuid(), $1, $2, now(), now())
		ON CONFLICT (session_id, authentication_method) DO UPDATE SET updated_at = now()`, session, method)
}

func (t *tx) addRefreshToken(u *user, session, token, parentDigest string) string {
	t.exec(`INSERT INTO auth.refresh_tokens (instance_id, token, user_id, revoked, created_at, updated_at, parent, session_id)
		VALUES ($1, $2, $3, false, now(), now(), nullif($4, ''), $5)`, nilUUID, digest(token), u.ID, parentDigest, session)
	return token
}

// endSessions ends all but one, which may be empty, and the codes of PKCE that could still become sessions.
func (t *tx) endSessions(u *user, kept string) {
	t.exec("DELETE FROM auth.sessions WHERE user_id = $1 AND id <> $2", u.ID, cmp.Or(kept, nilUUID))
	t.exec("DELETE FROM auth.flow_state WHERE user_id = $1 AND auth_code_issued_at IS NOT NULL", u.ID)
}

// grant issues an access token.
func (t *tx) grant(u *user, session, refreshToken, method string) (*grant, error) {
	row := t.row(`SELECT coalesce(aal, 'aal1'), (SELECT coalesce(jsonb_agg(jsonb_build_object('method', authentication_method,
		'timestamp', floor(extract(epoch FROM m.updated_at))) ORDER BY m.updated_at DESC), '[]') FROM auth.mfa_amr_claims m WHERE session_id = s.id)
		FROM auth.sessions s WHERE id = $1`, session)
	if row == nil {
		return nil, errNoSession
	}
	now := t.Host.Now().Unix()
	claims, err := t.customClaims(object{"iss": t.config.url(""), "sub": u.ID, "aud": u.Audience, "iat": now, "exp": now + int64(t.config.TokenLifetime),
		"email": u.Email, "phone": u.Phone, "app_metadata": u.AppMetadata, "user_metadata": u.UserMetadata, "role": u.Role,
		"aal": row[0], "amr": json.RawMessage(row.Text(1)), "session_id": session, "is_anonymous": u.IsAnonymous}, method)
	if err != nil {
		return nil, err
	}
	var times struct{ Exp float64 }
	text := []byte(claims.String())
	if err := json.Unmarshal(text, &times); err != nil {
		return nil, err
	}
	token, err := t.Config.Sign(text)
	return &grant{AccessToken: token, TokenType: "bearer", ExpiresIn: int64(times.Exp) - now, ExpiresAt: int64(times.Exp), RefreshToken: refreshToken, User: u}, err
}

// session is the one that a request's access token names.
type session struct {
	id   string
	aal2 bool
	age  time.Duration
}

// expiredSession has the timeout and the lifetime as parameters.
const expiredSession = `coalesce(not_after < now() OR coalesce(updated_at, created_at) < now() - $1::interval OR
	created_at < now() - nullif($2::interval, '0'), false)`

// findSession returns nil unless the user has the session, and it has not expired.
func (t *tx) findSession(u *user, id string) *session {
	row := t.row("SELECT aal > 'aal1', now() - created_at FROM auth.sessions WHERE id = $3 AND user_id = $4 AND NOT "+expiredSession,
		t.config.SessionTimeout.duration(), t.config.SessionLifetime.duration(), id, u.ID)
	if row == nil {
		return nil
	}
	age, _ := row[1].(time.Duration)
	return &session{id, row.Bool(0), age}
}

var errNoSession = api.Errorf(http.StatusForbidden, "session_not_found", "Session from session_id claim in JWT does not exist")

// claims returns those of the request's access token.
func (c *call) claims() (claims object, err error) {
	if c.Bearer == "" {
		return nil, api.Errorf(http.StatusUnauthorized, "no_authorization", "This endpoint requires a valid Bearer token")
	}
	text := c.Identity.Claims
	if c.BearerError != nil { // a user whose role the data API does not accept can still sign out
		if text, err = c.Claims(c.Bearer); err != nil {
			return nil, err
		}
	}
	if err := decode(text, &claims); err != nil || !isUUID(claims.text("sub")) {
		return nil, api.Errorf(http.StatusForbidden, "bad_jwt", "invalid claim: missing sub claim")
	}
	return claims, nil
}

// caller returns the user and session of the request's access token. find is findUser or lockUser.
func (t *tx) caller(find func(id string) *user) (*user, *session, error) {
	claims, err := t.claims()
	if err != nil {
		return nil, nil, err
	}
	u := find(claims.text("sub"))
	switch {
	case u == nil || u.DeletedAt != "":
		return nil, nil, api.Errorf(http.StatusForbidden, "user_not_found", "User from sub claim in JWT does not exist")
	case u.banned:
		return nil, nil, errBanned
	case claims["session_id"] == nil && t.pattern == "GET /user": // a token of sign_jwt can read its user, but change nothing
		return u, nil, nil
	case !isUUID(claims.text("session_id")):
		return nil, nil, errNoSession
	}
	s := t.findSession(u, claims.text("session_id"))
	if s == nil {
		return nil, nil, errNoSession
	}
	s.aal2 = s.aal2 && claims["aal"] == "aal2" // the session's earlier tokens gain nothing
	return u, s, nil
}

// asCaller is transact with the caller locked.
func asCaller[T any](c *call, fn func(*tx, *user, *session) (T, error)) (T, error) {
	return transact(c, func(t *tx) (result T, err error) {
		u, s, err := t.caller(t.lockUser)
		if err != nil {
			return result, err
		}
		return fn(t, u, s)
	})
}

// requireAAL2 guards changes of credentials.
func requireAAL2(u *user, s *session) error {
	if u.hasSecondFactor() && !s.aal2 {
		return errAAL
	}
	return nil
}

var errNoRefreshToken = api.Errorf(http.StatusBadRequest, "refresh_token_not_found", "Invalid Refresh Token: Refresh Token Not Found")

func (c *call) refresh() (any, error) {
	g, err := transact(c, func(t *tx) (*grant, error) {
		row := t.row("SELECT s.id, s.user_id FROM auth.refresh_tokens r JOIN auth.sessions s ON s.id = r.session_id WHERE token = $1", digest(c.in.RefreshToken))
		if row == nil {
			return nil, errNoRefreshToken
		}
		u := t.lockUser(row.Text(1))
		switch {
		case u == nil:
			return nil, errNoRefreshToken
		case u.banned:
			return nil, api.Errorf(http.StatusBadRequest, errBanned.Code, "Invalid Refresh Token: User Banned")
		case t.findSession(u, row.Text(0)) == nil:
			return nil, api.Errorf(http.StatusBadRequest, "session_expired", "Invalid Refresh Token: Session Expired")
		}
		return t.rotate(u, row.Text(0), c.in.RefreshToken)
	})
	if g == nil && err == nil {
		c.counters().reusedTokens.Add(1)
		err = api.Errorf(http.StatusBadRequest, "refresh_token_already_used", "Invalid Refresh Token: Already Used")
	}
	return g, err
}

// rotate replaces a refresh token. The successor is derived from it, so that a repeated request gets the current token although only
// hashes are stored. The current token's parent may always be repeated, since its answer may have been lost, and an older one within
// reuse_interval. Any other reuse ends the session, and returns nil. Waiting for the user's lock does not count against the interval.
func (t *tx) rotate(u *user, session, token string) (*grant, error) {
	state := func(token string) ext.Row {
		return t.row("SELECT revoked, updated_at > now() - $2::interval FROM auth.refresh_tokens WHERE token = $1", digest(token), t.config.ReuseInterval.duration())
	}
	row := state(token)
	if row == nil {
		return nil, errNoRefreshToken
	}
	repeated, recent, tolerated := row.Bool(0), row.Bool(1), 1
	if recent {
		tolerated = maxRotations
	}
	for ; tolerated > 0 && row != nil && row.Bool(0); tolerated-- {
		token = t.config.keys.mac("refresh", token)
		row = state(token)
	}
	if row == nil || row.Bool(0) {
		t.exec("DELETE FROM auth.sessions WHERE id = $1", session)
		t.audit("token_revoked", u, object{"reason": "reuse"})
		return nil, nil
	}
	if !repeated || !recent {
		refund, refused := t.take(refreshes, session)
		if refused != nil {
			return nil, refused
		}
		t.onFailure = append(t.onFailure, refund)
	}
	if !repeated {
		t.exec("UPDATE auth.refresh_tokens SET revoked = true, updated_at = clock_timestamp() WHERE token = $1", digest(token))
		token = t.addRefreshToken(u, session, t.config.keys.mac("refresh", token), digest(token))
	}
	t.exec("UPDATE auth.sessions SET updated_at = now(), refreshed_at = now() AT TIME ZONE 'UTC', ip = $2 WHERE id = $1", session, t.address())
	return t.grant(u, session, token, "token_refresh")
}

func (c *call) signOut() (any, error) {
	return asCaller(c, func(t *tx, u *user, s *session) (any, error) {
		switch scope := c.query.Get("scope"); scope {
		case "", "global":
			t.endSessions(u, "")
		case "others":
			t.endSessions(u, s.id)
		case "local":
			t.exec("DELETE FROM auth.sessions WHERE id = $1", s.id)
		default:
			return nil, badRequest("Unsupported logout scope %.100q", scope)
		}
		t.audit("logout", u, nil)
		return nil, nil
	})
}
