package auth

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"datapunk/feature/app/api"
)

// recentSession is the age up to which secure_password_change needs no reauthentication.
const recentSession = 24 * time.Hour

func (c *call) getUser() (any, error) {
	return read(c, func(t *tx) (*user, error) {
		u, _, err := t.caller(t.findUser)
		return u, err
	})
}

func (c *call) updateUser() (any, error) {
	if c.in.AppMetadata != nil {
		return nil, api.Errorf(http.StatusForbidden, "not_admin", "Updating app_metadata requires admin privileges")
	}
	c.failure = "Error updating user"
	oldHash, newHash, err := c.prepareUpdate()
	same := false
	if err == nil && oldHash != "" && newHash != "" {
		same, err = c.matches(oldHash, *c.in.Password)
	}
	if err != nil {
		return nil, err
	}
	return asCaller(c, func(t *tx, u *user, s *session) (*user, error) {
		changesEmail := c.in.Email != "" && c.in.Email != u.Email
		if err := requireAAL2(u, s); err != nil && (changesEmail || newHash != "") {
			return nil, err
		}
		if c.in.CurrentPassword != nil && u.passwordHash() != oldHash {
			return nil, errCredentials
		}
		if newHash != "" {
			if err := t.changePassword(u, s, newHash); err != nil {
				return nil, err
			}
		}
		t.changeMetadata(u, c.in.Data, nil)
		if changesEmail {
			if err := t.changeEmail(u); err != nil {
				return nil, err
			}
		}
		if same { // last, so that a request which fails anyway cannot test a password
			return nil, unprocessable("same_password", "New password should be different from the old password.")
		}
		t.audit("user_modified", u, nil)
		return t.reload(u), nil
	})
}

// prepareUpdate does what must not hold a session: it checks and hashes passwords, and counts the mail of a new address.
func (c *call) prepareUpdate() (oldHash, newHash string, err error) {
	if c.in.Password == nil && c.in.CurrentPassword == nil && c.in.Email == "" {
		return "", "", nil
	}
	u, err := read(c, func(t *tx) (*user, error) {
		u, s, err := t.caller(t.findUser)
		if err == nil && c.in.Password != nil {
			err = requireAAL2(u, s)
		}
		return u, err
	})
	if err != nil {
		return "", "", err
	}
	changesEmail := c.in.Email != "" && c.in.Email != u.Email
	if changesEmail || c.in.Password != nil || c.in.CurrentPassword != nil {
		err = c.limitAddress()
	}
	if err == nil && changesEmail {
		err = cmp.Or(checkEmail(c.in.Email), c.checkChallenge())
		for _, recipient := range []string{u.Email, c.in.Email} {
			if err == nil && recipient != "" {
				err = c.allowMail("email_change", recipient)
			}
		}
	}
	oldHash = u.passwordHash()
	if err == nil && c.in.CurrentPassword != nil {
		err = c.checkPassword(u.Email, *c.in.CurrentPassword, oldHash)
	}
	if err == nil && c.in.Password != nil {
		newHash, err = c.hashNew(*c.in.Password)
	}
	return oldHash, newHash, err
}

func (t *tx) changePassword(u *user, s *session, hash string) error {
	switch {
	case u.Email == "" && t.in.Email == "":
		return unprocessable("validation_failed", "A user without an email address cannot have a password")
	case t.in.Nonce != "":
		refund, refused := t.take(mailedCodes, u.ID)
		err := guess(refund, refused, func() error {
			if t.redeem(u, []string{reauthentication.tokenType}, proof{email: u.Email, code: t.in.Nonce}) == "" {
				return errNonce
			}
			return nil
		})
		if err != nil {
			return err
		}
	case t.config.SecurePasswordChange && s.age > recentSession && u.Email != "":
		return api.Errorf(http.StatusBadRequest, "reauthentication_needed", "Password update requires reauthentication")
	}
	t.setPassword(u, hash, s.id)
	t.audit("user_updated_password", u, nil)
	return nil
}

func (t *tx) changeEmail(u *user) error {
	if t.emailTaken(t.in.Email, u) {
		return errEmailExists
	}
	if u.IsAnonymous && !t.config.ConfirmEmail {
		err := t.setEmail(u, t.in.Email)
		t.confirm(t.reload(u), false)
		return err
	}
	t.requestEmailChange(u, t.in.Email)
	return nil
}

func (t *tx) needsBothAddresses(u *user) bool {
	return t.config.SecureEmailChange && t.config.ConfirmEmail && u.Email != ""
}

// beginEmailChange forgets earlier confirmations, so that one address cannot confirm twice.
func (t *tx) beginEmailChange(u *user, email string) {
	if u.NewEmail != email {
		t.exec("DELETE FROM auth.one_time_tokens WHERE user_id = $1 AND token_type IN ('email_change_token_new', 'email_change_token_current')", u.ID)
	}
	t.exec("UPDATE auth.users SET email_change = $2, email_change_confirm_status = 0 WHERE id = $1", u.ID, email)
	t.reload(u)
}

func (t *tx) requestEmailChange(u *user, email string) {
	t.beginEmailChange(u, email)
	if t.send(changeToNew, u, email); t.needsBothAddresses(u) {
		t.send(changeFromOld, u, u.Email)
	}
}

func (c *call) reauthenticate() (any, error) {
	return asCaller(c, func(t *tx, u *user, _ *session) (object, error) {
		if u.Email == "" {
			return nil, badRequest("Reauthentication requires the user to have an email or a phone number")
		}
		if err := c.allowMail("reauthentication", u.Email); err != nil {
			return nil, err
		}
		t.audit("user_reauthenticate_requested", u, nil)
		t.send(reauthentication, u, u.Email)
		return object{}, nil
	})
}

func (c *call) unlink() (any, error) {
	if !c.config.ManualLinking {
		return nil, errLinking
	}
	return asCaller(c, func(t *tx, u *user, s *session) (object, error) {
		at := slices.IndexFunc(u.Identities, func(i identity) bool { return i.IdentityID == c.ids[0] })
		switch err := requireAAL2(u, s); {
		case err != nil:
			return nil, err
		case at < 0:
			return nil, unprocessable("identity_not_found", "Identity doesn't exist")
		case len(u.Identities) == 1:
			return nil, unprocessable("single_identity_not_deletable", "User must have at least 1 identity after unlinking")
		}
		removed := u.Identities[at]
		t.exec("DELETE FROM auth.identities WHERE id = $1", removed.IdentityID)
		if removed.Provider == "email" {
			t.setPassword(u, "", s.id)
		}
		t.listProviders(u)
		t.audit("identity_unlinked", u, object{"provider": removed.Provider})
		return object{}, t.replaceAddress(u, removed.Email)
	})
}

// replaceAddress moves a user to the address of another identity, since the removed one could otherwise still sign in by mail.
func (t *tx) replaceAddress(u *user, removed string) error {
	if removed == "" || u.Email != removed || slices.ContainsFunc(u.Identities, func(i identity) bool { return i.Email == removed && i.proven() }) {
		return nil
	}
	for _, i := range u.Identities {
		if i.proven() && isEmail(i.Email) && !t.emailTaken(i.Email, u) {
			t.exec("UPDATE auth.users SET email = $2, updated_at = now() WHERE id = $1", u.ID, i.Email)
			t.cancelLinks(u)
			return nil
		}
	}
	return unprocessable("email_conflict_identity_not_deletable", "No other identity has a verified address that is free")
}
