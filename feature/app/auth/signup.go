package auth

import (
	"cmp"
	"slices"
)

func (c *call) signUp() (any, error) {
	switch {
	case c.in.Email == "" && c.in.Password == nil:
		return c.signUpAnonymously()
	case !c.config.SignUp:
		return nil, errSignUp
	case !c.config.EmailSignIn:
		return nil, errEmailDisabled
	case c.in.Password == nil:
		return nil, badRequest("Signup requires a valid password")
	}
	err := cmp.Or(checkEmail(c.in.Email), c.checkChallenge())
	if err == nil && c.config.ConfirmEmail {
		err = c.allowMail("signup", c.in.Email)
	}
	if err != nil {
		return nil, err
	}
	hash, err := c.hashNew(*c.in.Password)
	if err != nil {
		return nil, err
	}
	if !c.config.ConfirmEmail {
		return transact(c, func(t *tx) (*grant, error) {
			if t.lockByEmail(c.in.Email) != nil { // even an unconfirmed user may be somebody's invitation
				return nil, unprocessable("user_already_exists", "User already registered")
			}
			u := t.register(hash)
			t.confirm(u, false)
			return t.signIn(u, "password")
		})
	}
	repeated, err := c.repeatedHash()
	if err != nil {
		return nil, err
	}
	return transact(c, func(t *tx) (*user, error) { return t.signUpUnconfirmed(hash, repeated), nil })
}

func (c *call) signUpAnonymously() (any, error) {
	switch {
	case !c.config.AnonymousUsers:
		return nil, unprocessable("anonymous_provider_disabled", "Anonymous sign-ins are disabled")
	case !c.config.SignUp:
		return nil, errSignUp
	}
	c.failure = "Database error creating anonymous user"
	return transact(c, func(t *tx) (*grant, error) {
		return t.signIn(t.create(&user{IsAnonymous: true, UserMetadata: c.in.Data}, ""), "anonymous")
	})
}

// newcomer is the user that the request describes.
func (t *tx) newcomer() *user {
	id := t.newID(&t.newUser)
	return &user{ID: id, Email: t.in.Email, UserMetadata: object{"sub": id, "email": t.in.Email, "email_verified": false, "phone_verified": false}.with(t.in.Data)}
}

func (t *tx) register(hash string) *user {
	u := t.createWithEmail(t.newcomer(), hash)
	t.audit("user_signedup", u, object{"provider": "email"})
	return u
}

// repeatedHash returns the hash of an unconfirmed user with the request's address, if it is of the request's password.
func (c *call) repeatedHash() (string, error) {
	hash, err := read(c, func(t *tx) (string, error) {
		if row := t.row("SELECT encrypted_password, email_confirmed_at IS NULL"+byEmail, c.in.Email); row != nil && row.Bool(1) {
			return row.Text(0), nil
		}
		return "", nil
	})
	if hash == "" {
		return "", err
	}
	if same, err := c.matches(hash, *c.in.Password); !same {
		return "", err
	}
	return hash, nil
}

// signUpUnconfirmed answers alike whether or not the address is registered, and with nothing that an earlier sign-up has stored.
func (t *tx) signUpUnconfirmed(hash, repeatedHash string) *user {
	u := t.lockByEmail(t.in.Email)
	if u == nil {
		u = t.register(hash)
		t.send(confirmation, u, u.Email)
		return t.reload(u)
	}
	t.audit("user_repeated_signup", u, object{"provider": "email"})
	answer, now := t.newcomer(), t.Host.Now().UTC().Format("2006-01-02T15:04:05.999999-07:00")
	answer.Audience, answer.Role, answer.AppMetadata, answer.Identities = defaultRole, defaultRole, providedBy("email"), []identity{}
	answer.CreatedAt, answer.UpdatedAt, answer.ConfirmationSentAt = now, now, now
	if u.confirmed() {
		return answer
	}
	t.send(t.repeatSignUp(u, repeatedHash), u, u.Email)
	answer.ID, answer.UserMetadata["sub"], answer.Identities = u.ID, u.ID, []identity{{IdentityID: t.uuid(), ProviderID: u.ID, UserID: u.ID, Provider: "email",
		Email: u.Email, Data: object{"sub": u.ID, "email": u.Email, "email_verified": false, "phone_verified": false}, CreatedAt: now, UpdatedAt: now, LastSignInAt: now}}
	return answer
}

// repeatSignUp returns the mail for another sign-up of an unconfirmed user, whose credentials it leaves unchanged.
// Another password marks the account as contested, unless the user was invited or has not been sent a confirmation.
func (t *tx) repeatSignUp(u *user, repeatedHash string) linkKind {
	if u.ConfirmationSentAt != "" && u.InvitedAt == "" && (repeatedHash == "" || u.passwordHash() != repeatedHash) {
		t.setEmailIdentity(u, object{"contested": true})
		t.reload(u)
	}
	return u.confirmationMail()
}

// confirmationMail returns the mail that confirms a sign-up. Either party to a contested account may own the address,
// so only the link that was sent before the contest vouches for the stored password.
func (u *user) confirmationMail() linkKind {
	if slices.ContainsFunc(u.Identities, func(i identity) bool { return i.Data["contested"] == true }) {
		return contestedSignUp
	}
	return confirmation
}
