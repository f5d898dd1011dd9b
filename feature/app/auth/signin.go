package auth

import (
	"cmp"
	"net/http"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

func (c *call) token() (any, error) {
	kind := c.query.Get("grant_type")
	if kind == "refresh_token" { // a server may refresh for all its users, and the token cannot be guessed
		return c.refresh()
	}
	if err := c.limitAddress(); err != nil {
		return nil, err
	}
	switch kind {
	case "password":
		return c.signInWithPassword()
	case "pkce":
		return c.exchangeCode()
	case "id_token":
		return c.signInWithIDToken()
	case "web3":
		return nil, errWeb3
	}
	return nil, api.Errorf(http.StatusBadRequest, "invalid_credentials", "unsupported_grant_type")
}

// storedHash returns empty strings for an unknown address.
func (c *call) storedHash(email string) (userID, hash string, err error) {
	row, err := read(c, func(t *tx) (ext.Row, error) { return t.row("SELECT id, encrypted_password"+byEmail, email), nil })
	if row == nil {
		return "", "", err
	}
	return row.Text(0), row.Text(1), err
}

func (c *call) signInWithPassword() (any, error) {
	email, password := c.in.Email, c.in.Password
	switch {
	case !c.config.EmailSignIn:
		return nil, errEmailDisabled
	case email == "" || password == nil:
		return nil, badRequest("missing email or password")
	}
	if err := c.node.hasher.checkRoom(); err != nil {
		return nil, err
	}
	id, hash, err := c.storedHash(email)
	if err == nil {
		err = c.checkPassword(email, *password, hash)
	}
	if hash != "" && (err == nil || err == errCredentials) {
		err = cmp.Or(c.reviewAttempt(passwordAttempt, id, object{"valid": err == nil}), err)
	}
	if err != nil {
		return nil, err
	}
	var stronger string
	if costOf(hash) < hashCost {
		stronger, _ = c.hash(*password) // after a failure, the next sign-in tries again
	}
	replaced := false
	signIn := func(t *tx) (*grant, error) {
		u := t.lockByEmail(email)
		switch replaced = u != nil && u.passwordHash() != hash; {
		case u == nil || replaced:
			return nil, errCredentials
		case !u.confirmed():
			return nil, api.Errorf(http.StatusBadRequest, "email_not_confirmed", "Email not confirmed")
		case stronger != "":
			t.exec("UPDATE auth.users SET encrypted_password = $2 WHERE id = $1", u.ID, stronger)
		}
		return t.signIn(u, "password")
	}
	g, err := transact(c, signIn)
	if replaced && stronger != "" { // a concurrent sign-in may have replaced the hash first
		return c.signInWithPassword()
	}
	if err == nil {
		g.WeakPassword = c.config.weaknessOf(*password)
	}
	return g, err
}

// checkMailRequest is for requests that make the service write to the address in the body.
func (c *call) checkMailRequest(kind string) error {
	if !c.config.EmailSignIn {
		return errEmailDisabled
	}
	if err := cmp.Or(checkEmail(c.in.Email), c.checkChallenge()); err != nil {
		return err
	}
	return c.allowMail(kind, c.in.Email)
}

func (c *call) magicLink() (any, error) {
	if err := c.checkMailRequest("magic link"); err != nil {
		return nil, err
	}
	return transact(c, func(t *tx) (object, error) {
		u := t.lockByEmail(c.in.Email)
		switch {
		case u == nil && c.in.CreateUser != nil && !*c.in.CreateUser:
			return nil, unprocessable("otp_disabled", "Signups not allowed for otp")
		case u == nil && !c.config.SignUp:
			return nil, errSignUp
		case u == nil:
			u = t.createWithEmail(&user{Email: c.in.Email, UserMetadata: c.in.Data}, "")
			t.audit("user_confirmation_requested", u, nil)
		}
		// A confirmation would keep a password that somebody else may have chosen.
		if !u.confirmed() && u.passwordHash() == "" && c.config.ConfirmEmail {
			t.send(confirmation, u, u.Email)
		} else {
			t.send(magicLink, u, u.Email)
		}
		return object{}, nil
	})
}

func (c *call) recoverPassword() (any, error) {
	if err := c.checkMailRequest("recovery"); err != nil {
		return nil, err
	}
	return transact(c, func(t *tx) (object, error) {
		if u := t.lockByEmail(c.in.Email); u != nil {
			t.audit("user_recovery_requested", u, nil)
			t.send(recovery, u, u.Email)
		}
		return object{}, nil
	})
}

func (c *call) resend() (any, error) {
	if c.in.Type != "signup" && c.in.Type != "email_change" {
		return nil, badRequest("The type must be signup or email_change")
	}
	// This request may send nothing, so it waits for the first mail's interval but must not use that up.
	if wait := c.waitFor(c.mailInterval(), c.in.Type+" "+c.in.Email); wait > 0 {
		return nil, tooManyMails(tooMany(wait))
	}
	if err := c.checkMailRequest("repeated " + c.in.Type); err != nil {
		return nil, err
	}
	return transact(c, func(t *tx) (object, error) {
		switch u := t.lockByEmail(c.in.Email); {
		case u == nil:
		case c.in.Type == "signup" && !u.confirmed():
			t.send(u.confirmationMail(), u, u.Email)
		case c.in.Type == "email_change" && u.NewEmail != "":
			t.requestEmailChange(u, u.NewEmail)
		}
		return object{}, nil
	})
}
