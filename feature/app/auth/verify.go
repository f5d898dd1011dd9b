package auth

import (
	"net/url"
)

// maxCandidates bounds the users whose codes one guess is compared with. Several can ask to change to the same address.
const maxCandidates = 3

const halfConfirmed = "Confirmation link accepted. Please proceed to confirm link sent to the other email"

// tokenTypesOf returns what the parameter type of /verify accepts.
func tokenTypesOf(verifyType string) ([]string, error) {
	switch verifyType {
	case "signup", "invite":
		return []string{confirmation.tokenType}, nil
	case "recovery":
		return []string{recovery.tokenType}, nil
	case "email", "magiclink":
		return []string{confirmation.tokenType, magicLink.tokenType}, nil
	case "email_change":
		return []string{changeToNew.tokenType, changeFromOld.tokenType}, nil
	}
	return nil, badRequest("Invalid email verification type")
}

// accept redeems a proof and does what its mail was for. It returns nil if the other address has yet to confirm a change.
func (t *tx) accept(verifyType string, p proof) (*user, error) {
	tokenTypes, err := tokenTypesOf(verifyType)
	if err != nil {
		return nil, err
	}
	candidates, key, failure := "SELECT user_id FROM auth.one_time_tokens WHERE token_hash = $1 LIMIT $2", t.config.keys.mac("link", p.token), errLink
	if p.token == "" {
		key, failure = p.email, errCode
		candidates = `SELECT user_id FROM auth.one_time_tokens WHERE relates_to = $1 GROUP BY user_id
			ORDER BY bool_and(token_type = 'email_change_token_new'), max(created_at) DESC LIMIT $2`
	}
	t.failure = "Error confirming user"
	for _, row := range t.rows(candidates, key, maxCandidates) {
		if u := t.lockUser(row.Text(0)); u != nil {
			accepted := tokenTypes
			if verifyType == confirmation.verifyType {
				accepted = []string{confirmation.tokenType, u.confirmationMail().tokenType}
			}
			if tokenType := t.redeem(u, accepted, p); tokenType != "" {
				return t.applyToken(u, tokenType)
			}
		}
	}
	return nil, failure
}

func (t *tx) applyToken(u *user, tokenType string) (*user, error) {
	if u.banned {
		return nil, errBanned
	}
	switch tokenType {
	case changeToNew.tokenType, changeFromOld.tokenType:
		if t.needsBothAddresses(u) && t.row(`UPDATE auth.users SET email_change_confirm_status = 1
			WHERE id = $1 AND email_change_confirm_status IS DISTINCT FROM 1 RETURNING 1`, u.ID) != nil {
			return nil, nil
		}
		if tokenType == changeFromOld.tokenType && !t.needsBothAddresses(u) { // the option has changed, and the new address is still unproven
			return nil, nil
		}
		if err := t.setEmail(u, u.NewEmail); err != nil {
			return nil, err
		}
		t.audit("user_modified", u, nil)
	case recovery.tokenType:
		t.disown(u)
	}
	t.confirm(u, true)
	return u, nil
}

func (c *call) verify() (any, error) {
	p := proof{token: c.in.TokenHash, email: c.in.Email, code: c.in.Token}
	var result any
	run := func() (err error) {
		result, err = transact(c, func(t *tx) (any, error) {
			u, err := t.accept(c.in.Type, p)
			if u == nil {
				return object{"msg": halfConfirmed, "code": "200"}, err
			}
			return t.signIn(u, "otp")
		})
		return err
	}
	var err error
	switch {
	case p.token != "":
		err = run()
	case p.code == "" || p.email == "":
		err = badRequest("Verify requires either a token and an email address, or a token hash")
	default:
		refund, refused := c.takeCode(p.email)
		err = guess(refund, refused, run)
	}
	return result, err
}

// followLink answers a browser, which it always sends on to the application.
func (c *call) followLink() (any, error) {
	token, verifyType, destination := c.query.Get("token"), c.query.Get("type"), c.destination()
	next, err := transact(c, func(t *tx) (redirect, error) {
		if token == "" {
			return "", errLink
		}
		u, err := t.accept(verifyType, proof{token: token})
		if err != nil {
			return "", err
		}
		f := t.takeFlow(uuidOf(t.config.keys.mac("link", token)), t.config.LinkLifetime.duration())
		if u == nil {
			message := url.Values{"message": {halfConfirmed}}
			return redirectTo(destination, message, message), nil
		}
		if f == nil {
			f = &flow{method: "otp"}
		}
		f.destination = destination
		return t.finishFlow(f, u, verifyType)
	})
	if err != nil {
		return c.redirectError(destination, err), nil
	}
	return next, nil
}
