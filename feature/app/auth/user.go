package auth

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/sliceutil"
)

const (
	nilUUID     = "00000000-0000-0000-0000-000000000000"
	defaultRole = "authenticated"
)

// user is a row of auth.users, with the fields that clients get. Times are text in ISO format.
type user struct {
	ID                     string     `json:"id"`
	Audience               string     `json:"aud"`
	Role                   string     `json:"role"`
	Email                  string     `json:"email"`
	EmailConfirmedAt       string     `json:"email_confirmed_at,omitempty"`
	InvitedAt              string     `json:"invited_at,omitempty"`
	Phone                  string     `json:"phone"`
	PhoneConfirmedAt       string     `json:"phone_confirmed_at,omitempty"`
	ConfirmationSentAt     string     `json:"confirmation_sent_at,omitempty"`
	ConfirmedAt            string     `json:"confirmed_at,omitempty"`
	RecoverySentAt         string     `json:"recovery_sent_at,omitempty"`
	NewEmail               string     `json:"new_email,omitempty"`
	EmailChangeSentAt      string     `json:"email_change_sent_at,omitempty"`
	ReauthenticationSentAt string     `json:"reauthentication_sent_at,omitempty"`
	LastSignInAt           string     `json:"last_sign_in_at,omitempty"`
	AppMetadata            object     `json:"app_metadata"`
	UserMetadata           object     `json:"user_metadata"`
	Factors                []factor   `json:"factors,omitempty"`
	Identities             []identity `json:"identities"`
	CreatedAt              string     `json:"created_at,omitempty"`
	UpdatedAt              string     `json:"updated_at,omitempty"`
	BannedUntil            string     `json:"banned_until,omitempty"`
	DeletedAt              string     `json:"deleted_at,omitempty"`
	IsAnonymous            bool       `json:"is_anonymous"`

	columns object // all of the row
	banned  bool
}

type identity struct {
	IdentityID   string `json:"identity_id"`
	ProviderID   string `json:"id"`
	UserID       string `json:"user_id"`
	Data         object `json:"identity_data"`
	Provider     string `json:"provider"`
	LastSignInAt string `json:"last_sign_in_at,omitempty"`
	CreatedAt    string `json:"created_at,omitempty"`
	UpdatedAt    string `json:"updated_at,omitempty"`
	Email        string `json:"email,omitempty"`
}

type factor struct {
	ID               string `json:"id"`
	CreatedAt        string `json:"created_at"`
	UpdatedAt        string `json:"updated_at"`
	Status           string `json:"status"`
	FriendlyName     string `json:"friendly_name,omitempty"`
	Type             string `json:"factor_type"`
	LastChallengedAt string `json:"last_challenged_at,omitempty"`
}

func (u *user) passwordHash() string { return u.columns.text("encrypted_password") }
func (u *user) confirmed() bool      { return u.EmailConfirmedAt != "" }

func (u *user) hasEmailIdentity() bool {
	return slices.ContainsFunc(u.Identities, func(i identity) bool { return i.Provider == "email" })
}

func (u *user) hasSecondFactor() bool {
	return slices.ContainsFunc(u.Factors, func(f factor) bool { return f.Status == "verified" })
}

// selectUser tolerates rows that seeds have written, in which any column may be null or empty.
const selectUser = `SELECT to_jsonb(u), banned_until > now(), jsonb_build_object('new_email', email_change,
	'app_metadata', CASE jsonb_typeof(raw_app_meta_data) WHEN 'object' THEN raw_app_meta_data ELSE '{}' END,
	'user_metadata', CASE jsonb_typeof(raw_user_meta_data) WHEN 'object' THEN raw_user_meta_data ELSE '{}' END,
	'identities', (SELECT coalesce(jsonb_agg(to_jsonb(i) || jsonb_build_object('identity_id', i.id, 'id', provider_id,
		'identity_data', CASE jsonb_typeof(identity_data) WHEN 'object' THEN identity_data ELSE '{}' END) ORDER BY i.created_at, i.id), '[]')
		FROM auth.identities i WHERE user_id = u.id),
	'factors', (SELECT jsonb_agg(to_jsonb(f) ORDER BY f.created_at, f.id) FROM auth.mfa_factors f WHERE user_id = u.id)) FROM `

func (t *tx) scanUser(row ext.Row) *user {
	u := &user{banned: row.Bool(1)}
	t.err = cmp.Or(t.err, decode(row.Text(0), &u.columns), decode(row.Text(0), u), decode(row.Text(2), u))
	u.Email, u.Audience, u.Role = strings.ToLower(u.Email), cmp.Or(u.Audience, defaultRole), cmp.Or(u.Role, defaultRole)
	return u
}

// findUser returns nil if there is none. It also finds one that is marked as deleted.
func (t *tx) findUser(id string) *user {
	if row := t.row(selectUser+"auth.users u WHERE id = $1", id); row != nil {
		return t.scanUser(row)
	}
	return nil
}

// lockUser returns nil if there is none. A second statement reads the user, so that it sees what the last holder of the lock has committed.
func (t *tx) lockUser(id string) *user {
	if t.row("SELECT 1 FROM auth.users WHERE id = $1 AND deleted_at IS NULL FOR NO KEY UPDATE", id) == nil {
		return nil
	}
	return t.findUser(id)
}

const byEmail = " FROM auth.users WHERE lower(email) = $1 AND NOT is_sso_user ORDER BY email <> $1, id LIMIT 1"

func (t *tx) lockByEmail(email string) *user {
	if row := t.row("SELECT id"+byEmail, email); row != nil {
		if u := t.lockUser(row.Text(0)); u != nil && u.Email == email {
			return u
		}
	}
	return nil
}

func (t *tx) emailTaken(email string, by *user) bool {
	return t.row("SELECT 1 FROM auth.users WHERE lower(email) = $1 AND NOT is_sso_user AND id <> $2", email, by.ID) != nil
}

// reload picks up the changes of statements and their triggers.
func (t *tx) reload(u *user) *user {
	if fresh := t.findUser(u.ID); fresh != nil {
		*u = *fresh
	} else {
		t.err = cmp.Or(t.err, errors.New("a trigger has removed the user"))
	}
	return u
}

// create inserts an unconfirmed user, since triggers wait for the update that confirms it. The tokens are empty and not null, as in Supabase.
func (t *tx) create(u *user, passwordHash string) *user {
	t.failure = cmp.Or(t.failure, "Database error saving new user")
	if u.ID == "" {
		u.ID = t.newID(&t.newUser)
	}
	t.admit(*u)
	t.exec(`INSERT INTO auth.users (instance_id, id, aud, role, email, encrypted_password, raw_app_meta_data, raw_user_meta_data, is_anonymous,
		confirmation_token, recovery_token, email_change_token_new, email_change, created_at, updated_at)
		VALUES ($1, $2, 'authenticated', $3, nullif($4, ''), $5, $6, $7, $8, '', '', '', '', now(), now())`,
		nilUUID, u.ID, cmp.Or(u.Role, defaultRole), u.Email, passwordHash, u.AppMetadata, u.UserMetadata, u.IsAnonymous)
	return t.reload(u)
}

func providedBy(provider string) object {
	return object{"provider": provider, "providers": []string{provider}}
}

// createWithEmail is create with the identity of the provider email.
func (t *tx) createWithEmail(u *user, passwordHash string) *user {
	if t.row("SELECT 1 FROM auth.users WHERE lower(email) = $1 AND NOT is_sso_user AND deleted_at IS NOT NULL", u.Email) != nil {
		t.err = errEmailExists // SQL has marked a user as deleted, and left the address
	}
	u.AppMetadata = providedBy("email").with(u.AppMetadata)
	t.create(u, passwordHash)
	t.setEmailIdentity(u, object{"email_verified": false})
	return u
}

// setEmailIdentity creates or updates the identity of the user's address.
func (t *tx) setEmailIdentity(u *user, data object) {
	data = data.with(object{"sub": u.ID, "email": u.Email, "phone_verified": false})
	if t.row(`UPDATE auth.identities SET identity_data = identity_data - 'autoconfirmed' - 'contested' || $2::jsonb,
		updated_at = now() WHERE user_id = $1 AND provider = 'email' RETURNING 1`, u.ID, data) == nil {
		t.addIdentity(u, "email", u.ID, data)
	}
}

func (t *tx) addIdentity(u *user, provider, id string, data object) {
	t.exec(`INSERT INTO auth.identities (provider_id, user_id, identity_data, provider, last_sign_in_at, created_at, updated_at)
		VALUES ($1, $2, $3, $4, now(), now(), now())`, id, u.ID, data, provider)
	t.listProviders(u)
}

// listProviders copies the providers of the user's identities into app_metadata.
func (t *tx) listProviders(u *user) {
	var names []string
	for _, i := range t.reload(u).Identities {
		names = sliceutil.AppendUnique(names, i.Provider)
	}
	if len(names) > 0 {
		t.setMetadata(u, nil, object{"provider": names[0], "providers": names})
	}
}

// changeMetadata is setMetadata for a request's own changes. Metadata that is over the limit, as after an import, may still shrink.
func (t *tx) changeMetadata(u *user, own, app object) {
	if own, app := u.UserMetadata.with(own), u.AppMetadata.with(app); storedSize(own, app) > storedSize(u.UserMetadata, u.AppMetadata) {
		t.err = cmp.Or(t.err, checkMetadata(own, app))
	}
	t.setMetadata(u, own, app)
}

// setMetadata merges changes, and writes only if there are any.
func (t *tx) setMetadata(u *user, own, app object) {
	own, app = u.UserMetadata.with(own), u.AppMetadata.with(app)
	if own.String() == u.UserMetadata.String() && app.String() == u.AppMetadata.String() {
		return
	}
	t.exec("UPDATE auth.users SET raw_user_meta_data = $2, raw_app_meta_data = $3, updated_at = now() WHERE id = $1", u.ID, own, app)
	t.reload(u)
}

// confirm marks the user's address as confirmed. proven is false if only the option confirm_email is the reason.
func (t *tx) confirm(u *user, proven bool) {
	if !u.confirmed() || u.IsAnonymous {
		t.exec("UPDATE auth.users SET email_confirmed_at = now(), is_anonymous = false, updated_at = now() WHERE id = $1", u.ID)
		t.reload(u)
	}
	if u.hasEmailIdentity() {
		t.setEmailIdentity(u, object{"email_verified": true}.with(object{"autoconfirmed": ext.NullIf(!proven, false)}))
	}
	if u.UserMetadata["email_verified"] == false {
		t.setMetadata(u, object{"email_verified": true}, nil)
	}
}

// proven reports whether the identity of a confirmed user vouches for its address.
func (i identity) proven() bool {
	return i.Data["email_verified"] == true && i.Provider != "email" || i.Provider == "email" && i.Data["autoconfirmed"] != true
}

// autoconfirmed reports whether the user has never proven to own the address.
func (u *user) autoconfirmed() bool {
	return slices.ContainsFunc(u.Identities, func(i identity) bool { return i.Provider == "email" && !i.proven() })
}

// disown removes the credentials of an unconfirmed user, who may have registered another person's address.
func (t *tx) disown(u *user) {
	if u.confirmed() {
		return
	}
	if u.passwordHash() != "" {
		t.setPassword(u, "", "")
	}
	t.endSessions(u, "")
	t.exec("DELETE FROM auth.mfa_factors WHERE user_id = $1", u.ID)
	t.exec("DELETE FROM auth.identities WHERE user_id = $1 AND provider <> 'email'", u.ID)
	t.listProviders(u)
}

// setPassword also ends all sessions but one, and all links and codes.
func (t *tx) setPassword(u *user, hash, keptSession string) {
	t.exec("UPDATE auth.users SET encrypted_password = $2, updated_at = now() WHERE id = $1", u.ID, hash)
	t.endSessions(u, keptSession)
	t.cancelLinks(u)
	if hash != "" && u.confirmed() && u.Email != "" && !u.hasEmailIdentity() { // so that a provider can be unlinked
		t.setEmailIdentity(u, object{"email_verified": true})
	}
}

// setEmail changes the address at once. The links that were sent before end.
func (t *tx) setEmail(u *user, email string) error {
	if t.emailTaken(email, u) {
		return errEmailExists
	}
	t.exec("UPDATE auth.users SET email = $2, updated_at = now() WHERE id = $1", u.ID, email)
	t.cancelLinks(u)
	t.setEmailIdentity(u, object{"email_verified": u.confirmed()})
	return nil
}
