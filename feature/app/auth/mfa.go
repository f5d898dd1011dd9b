package auth

import (
	"cmp"
	"fmt"
	"image/color"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/boombuler/barcode/qr"
	"github.com/pquerna/otp/hotp"
	"github.com/pquerna/otp/totp"

	"datapunk/feature/app/api"
)

const (
	maxFactors        = 10
	maxFactorName     = 100
	challengeLifetime = 5 * time.Minute
	totpPeriod        = 30 // seconds
)

var errNoFactor = api.Errorf(http.StatusNotFound, "mfa_factor_not_found", "Factor not found")

func (u *user) factor(id string) (factor, error) {
	if at := slices.IndexFunc(u.Factors, func(f factor) bool { return f.ID == id }); at >= 0 {
		return u.Factors[at], nil
	}
	return factor{}, errNoFactor
}

func (c *call) enroll() (any, error) {
	name := c.in.FriendlyName
	return asCaller(c, func(t *tx, u *user, s *session) (object, error) {
		t.exec("DELETE FROM auth.mfa_factors WHERE user_id = $1 AND status = 'unverified' AND updated_at < now() - $2::interval", u.ID, challengeLifetime)
		switch err := requireAAL2(t.reload(u), s); {
		case err != nil:
			return nil, err
		case c.in.FactorType == "webauthn":
			return nil, errWebAuthn
		case c.in.FactorType != "totp":
			return nil, badRequest("factor_type must be totp")
		case len(name) > maxFactorName || len(c.in.Issuer) > maxFactorName:
			return nil, badRequest("friendly_name and issuer can have at most %d bytes", maxFactorName)
		case u.IsAnonymous:
			return nil, api.Errorf(http.StatusForbidden, "no_authorization", "Anonymous user not allowed to perform these actions")
		case len(u.Factors) >= maxFactors:
			return nil, unprocessable("too_many_enrolled_mfa_factors", "A user can have at most %d factors", maxFactors)
		case name != "" && slices.ContainsFunc(u.Factors, func(f factor) bool { return f.FriendlyName == name }):
			return nil, unprocessable("mfa_factor_name_conflict", "A factor with the friendly name %q for this user already exists", name)
		}
		site, _ := url.Parse(c.config.SiteURL) // it has been validated
		key, err := totp.Generate(totp.GenerateOpts{Issuer: cmp.Or(c.in.Issuer, site.Host, site.Scheme), AccountName: cmp.Or(u.Email, u.ID), Secret: t.random(20)})
		if err != nil {
			return nil, err
		}
		id := t.uuid()
		t.exec(`INSERT INTO auth.mfa_factors (id, user_id, friendly_name, factor_type, status, secret, created_at, updated_at)
			VALUES ($1, $2, $3, 'totp', 'unverified', $4, now(), now())`, id, u.ID, name, c.config.keys.seal(id, key.Secret()))
		t.audit("factor_in_progress", u, object{"factor_id": id})
		image, err := qrCode(key.URL())
		return object{"id": id, "type": "totp", "friendly_name": name, "totp": object{"qr_code": image, "secret": key.Secret(), "uri": key.URL()}}, err
	})
}

// qrCode returns SVG. Clients put it into a data URL unescaped, so it has no # or %.
func qrCode(text string) (string, error) {
	code, err := qr.Encode(text, qr.M, qr.Auto)
	if err != nil {
		return "", err
	}
	const margin = 4
	var path strings.Builder
	size := code.Bounds().Dx()
	for y := range size {
		for x := range size {
			if code.At(x, y) == color.Black {
				fmt.Fprintf(&path, "M%d %dh1v1h-1z", x+margin, y+margin)
			}
		}
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%[1]d" viewBox="0 0 %d %[2]d" shape-rendering="crispEdges">`+
		`<rect width="%[2]d" height="%[2]d" fill="white"/><path d="%s"/></svg>`, 4*(size+2*margin), size+2*margin, path.String()), nil
}

// usableFactor returns the factor in the path. An unverified one must not be a way around a verified one.
func (t *tx) usableFactor(u *user, s *session) (factor, error) {
	switch f, err := u.factor(t.ids[0]); {
	case err != nil:
		return f, err
	case f.Type == "phone":
		return f, errPhone
	case f.Type != "totp":
		return f, errWebAuthn
	case f.Status != "verified":
		return f, requireAAL2(u, s)
	default:
		return f, nil
	}
}

func (c *call) challenge() (any, error) {
	return asCaller(c, func(t *tx, u *user, s *session) (object, error) {
		f, err := t.usableFactor(u, s)
		if err != nil {
			return nil, err
		}
		id := t.uuid()
		t.exec("INSERT INTO auth.mfa_challenges (id, factor_id, created_at, ip_address) VALUES ($1, $2, now(), $3)", id, f.ID, c.address())
		t.exec("UPDATE auth.mfa_factors SET last_challenged_at = clock_timestamp(), updated_at = now() WHERE id = $1", f.ID)
		return object{"id": id, "type": f.Type, "expires_at": c.Host.Now().Add(challengeLifetime).Unix()}, nil
	})
}

func (c *call) verifyFactor() (any, error) {
	var userID string
	review := func(valid bool) error {
		return c.reviewAttempt(mfaAttempt, userID, object{"factor_id": c.ids[0], "factor_type": "totp", "valid": valid})
	}
	g, err := asCaller(c, func(t *tx, u *user, s *session) (*grant, error) {
		f, err := t.usableFactor(u, s)
		if userID = u.ID; err == nil {
			refund, refused := c.take(totpCodes, u.ID)
			err = guess(refund, refused, func() error { return t.answerChallenge(f) })
		}
		if err != nil {
			return nil, err
		}
		if c.config.hook(mfaAttempt) != nil {
			t.outside(mfaAttempt, func() (hookReply, error) { return hookReply{}, review(true) })
		}
		t.exec("UPDATE auth.mfa_factors SET status = 'verified', updated_at = now() WHERE id = $1", f.ID)
		t.exec("DELETE FROM auth.mfa_factors WHERE user_id = $1 AND status = 'unverified'", u.ID)
		t.exec("UPDATE auth.sessions SET aal = 'aal2', factor_id = $2, updated_at = now() WHERE id = $1", s.id, f.ID)
		t.exec("DELETE FROM auth.sessions WHERE user_id = $1 AND coalesce(aal, 'aal1') = 'aal1'", u.ID)
		t.exec("DELETE FROM auth.refresh_tokens WHERE session_id = $1", s.id) // a stolen one would now yield aal2
		t.addMethod(s.id, "totp")
		t.audit("verification_attempted", u, object{"factor_id": f.ID})
		return t.grant(t.reload(u), s.id, t.addRefreshToken(u, s.id, t.secret(), ""), "totp")
	})
	if err == errTOTP {
		err = cmp.Or(review(false), err)
	}
	return g, err
}

// answerChallenge accepts the code of the current period or a neighbouring one, once: otp_code records the period.
func (t *tx) answerChallenge(f factor) error {
	if !isUUID(t.in.ChallengeID) {
		return badRequest("challenge_id must be a UUID")
	}
	row := t.row(`SELECT secret, (SELECT max(otp_code) FROM auth.mfa_challenges WHERE factor_id = f.id) FROM auth.mfa_factors f, auth.mfa_challenges c
		WHERE f.id = $1 AND c.id = $2 AND c.factor_id = f.id AND verified_at IS NULL AND c.created_at > now() - $3::interval`, f.ID, t.in.ChallengeID, challengeLifetime)
	if row == nil {
		return unprocessable("mfa_challenge_expired", "MFA challenge has expired or was used: create a new one")
	}
	secret, err := t.config.keys.open(f.ID, row.Text(0))
	if err != nil {
		return err
	}
	used, _ := strconv.ParseInt(row.Text(1), 10, 64)
	now := t.Host.Now().Unix() / totpPeriod
	for period := max(now-1, used+1); period <= now+1 && secret != ""; period++ {
		if hotp.Validate(t.in.Code, uint64(period), secret) {
			t.exec("UPDATE auth.mfa_challenges SET verified_at = now(), otp_code = $2 WHERE id = $1", t.in.ChallengeID, fmt.Sprintf("%012d", period))
			return nil
		}
	}
	return errTOTP
}

func (c *call) unenroll() (any, error) {
	return asCaller(c, func(t *tx, u *user, s *session) (object, error) {
		f, err := u.factor(c.ids[0])
		if err == nil && f.Status == "verified" {
			err = requireAAL2(u, s)
		}
		if err != nil {
			return nil, err
		}
		t.removeFactor(u, f)
		return object{"id": f.ID}, nil
	})
}

// removeFactor lowers the sessions that the factor has raised.
func (t *tx) removeFactor(u *user, f factor) {
	t.exec(`DELETE FROM auth.mfa_amr_claims WHERE authentication_method = 'totp'
		AND session_id IN (SELECT id FROM auth.sessions WHERE user_id = $1 AND factor_id = $2)`, u.ID, f.ID)
	t.exec("UPDATE auth.sessions SET aal = 'aal1', factor_id = NULL WHERE user_id = $1 AND factor_id = $2", u.ID, f.ID)
	t.exec("DELETE FROM auth.mfa_factors WHERE id = $1", f.ID)
	t.audit("factor_unenrolled", u, object{"factor_id": f.ID})
}
