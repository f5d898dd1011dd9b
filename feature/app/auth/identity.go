package auth

var errUnverified = unprocessable("provider_email_needs_verification", "The provider has not verified the email address")

// ownerOf returns the ID of the user who has an identity, or "".
func (t *tx) ownerOf(who *profile) string {
	if row := t.row("SELECT user_id FROM auth.identities WHERE provider_id = $1 AND provider = $2", who.subject, who.provider); row != nil {
		return row.Text(0)
	}
	return ""
}

// userOf returns the locked user of a profile: the one who has that identity, or else that address, or else a new one.
func (t *tx) userOf(who *profile) (*user, error) {
	if id := t.ownerOf(who); id != "" {
		return t.returning(id, who)
	}
	if who.email != "" && !who.verified {
		return nil, errUnverified
	}
	var u *user
	if who.email != "" {
		u = t.lockByEmail(who.email)
	}
	switch {
	case u == nil && !t.config.SignUp:
		return nil, errSignUp
	case u == nil:
		u = t.create(&user{Email: who.email, AppMetadata: providedBy(who.provider), UserMetadata: who.data}, "")
		t.audit("user_signedup", u, object{"provider": who.provider})
	case u.autoconfirmed(): // whoever uses that account need not own the address
		return nil, errEmailExists
	case t.ownerOf(who) == u.ID: // a concurrent sign-in has linked it
		return u, nil
	default:
		t.disown(u)
		t.setMetadata(u, who.data, nil)
	}
	if t.addIdentity(u, who.provider, who.subject, who.data); who.email != "" {
		t.confirm(u, true)
	}
	return u, nil
}

// returning updates what is known of a user who has signed in with the provider before.
func (t *tx) returning(id string, who *profile) (*user, error) {
	u := t.lockUser(id)
	if u == nil || t.row(`UPDATE auth.identities SET identity_data = $4, last_sign_in_at = now(), updated_at = now()
		WHERE provider_id = $1 AND provider = $2 AND user_id = $3 RETURNING 1`, who.subject, who.provider, id, who.data) == nil {
		return nil, errNoUser
	}
	if u.Email != "" && !u.confirmed() { // an imported user
		if !who.verified || who.email != u.Email {
			return nil, errUnverified
		}
		t.setPassword(u, "", "")
		t.confirm(u, true)
	}
	t.setMetadata(u, who.data, nil)
	return u, nil
}

// link gives a locked user another identity. A user without an address also gets the provider's, if that is verified.
func (t *tx) link(u *user, who *profile) error {
	if t.ownerOf(who) != "" {
		return unprocessable("identity_already_exists", "Identity is already linked to a user")
	}
	if u.Email == "" && who.verified {
		if t.emailTaken(who.email, u) {
			return errEmailExists
		}
		t.exec("UPDATE auth.users SET email = $2, email_confirmed_at = now() WHERE id = $1", u.ID, who.email)
		t.cancelLinks(u)
	}
	t.exec("UPDATE auth.users SET is_anonymous = false, updated_at = now() WHERE id = $1", u.ID)
	t.addIdentity(u, who.provider, who.subject, who.data)
	t.audit("identity_linked", u, object{"provider": who.provider})
	return nil
}
