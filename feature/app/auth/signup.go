package auth

import (
	"cmp"
	"time"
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
	id := t.uuid()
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
	// An administrator has created a user who was never sent a confirmation, or was invited.
	if u.ConfirmationSentAt != "" && u.InvitedAt == "" && (repeatedHash == "" || u.passwordHash() != repeatedHash) {
		// While the owner expects a mail, nobody can tell which of two passwords is the owner's. So neither stays.
		sent, _ := time.Parse(time.RFC3339, max(u.ConfirmationSentAt, u.RecoverySentAt))
		if t.disown(u); t.Host.Now().Sub(sent) > t.config.LinkLifetime.duration() {
			t.setPassword(u, hash, "")
			t.changeMetadata(u, t.in.Data, nil)
		}
	}
	t.send(confirmation, u, u.Email)
	answer.ID, answer.UserMetadata["sub"], answer.Identities = u.ID, u.ID, []identity{{IdentityID: t.uuid(), ProviderID: u.ID, UserID: u.ID, Provider: "email",
		Email: u.Email, Data: object{"sub": u.ID, "email": u.Email, "email_verified": false, "phone_verified": false}, CreatedAt: now, UpdatedAt: now, LastSignInAt: now}}
	return answer
}
