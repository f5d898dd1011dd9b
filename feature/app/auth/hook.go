package auth

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/server/auth/oidc"
	"datapunk/types/safesql"
)

// The hooks have their names in Supabase's config.toml.
const (
	beforeUserCreated = "before_user_created"
	passwordAttempt   = "password_verification_attempt"
	mfaAttempt        = "mfa_verification_attempt"
	sendEmail         = "send_email"
	customAccessToken = "custom_access_token"
)

// hookEvents has each hook's name in the metadata of its events.
var hookEvents = map[string]string{
	beforeUserCreated: "before-user-created", passwordAttempt: "password-verification", mfaAttempt: "mfa-verification",
	sendEmail: "send-email", customAccessToken: "customize-access-token",
}

// hook is a function or an HTTP endpoint that takes part in sign-in.
type hook struct {
	Function     string `json:"function,omitempty"` // a qualified and quoted name
	URL          string `json:"url,omitempty"`
	Installation string `json:"installation,omitempty"`

	name, secret string
}

func setHook(s ext.Session, args ext.Row) (err error) {
	name, target, secret := args.Text(0), args.Text(1), args.Text(2)
	var h hook
	switch isURL := strings.Contains(target, "://"); {
	case name == "send_sms" || name == "after_user_created":
		return pgerr.Newf(pgerr.FeatureNotSupported, "the hook %s is not supported", name)
	case hookEvents[name] == "":
		return pgerr.Newf(pgerr.UndefinedObject, "hook %q does not exist", name)
	case !isURL && secret != "":
		return invalid("only a hook with a URL has a secret")
	case !isURL:
		h.Function, err = checkHook(s, target)
	case !oidc.SecureURL(target):
		return invalid("the URL of a hook must use HTTPS, or a loopback address")
	case name == sendEmail && isBranch(s):
		return errBranchMail()
	default:
		if _, err = webhookKeys(secret); err == nil {
			h.URL = target
			h.Installation, err = ext.Installation(s, extension)
		}
	}
	if err == nil && name == customAccessToken { // its function is stored as the option claims_hook
		err, h.Function = setOption(s, "claims_hook", h.Function, ""), ""
	}
	switch {
	case err != nil:
		return err
	case h == hook{}:
		_, err = dropOption(s, hookPrefix+name)
		return err
	}
	return setOption(s, hookPrefix+name, h, secret)
}

// hook returns nil if there is none. A copy of the database does not use its original's endpoint for mail.
func (c *config) hook(name string) *hook {
	h := c.hooks[name]
	switch {
	case name == customAccessToken && c.ClaimsHook != "":
		return &hook{name: name, Function: c.ClaimsHook}
	case name == sendEmail && h != nil && h.URL != "" && h.Installation != c.installation:
		return nil
	}
	return h
}

// hookReply has the members of all hooks' replies.
type hookReply struct {
	Claims   object
	Decision string
	Message  string
	SignOut  any `json:"should_logout_user"`
	Error    *struct {
		Status  int `json:"http_code"`
		Message string
	}
}

// readReply returns the error with which the hook refuses the request, if any.
func (c *call) readReply(h *hook, text string) (reply hookReply, err error) {
	if strings.TrimSpace(text) != "" && decode(text, &reply) != nil {
		return reply, c.hookFailure(h, invalid("the hook %s must return a JSON object of the documented form", h.name))
	}
	if e := reply.Error; e != nil {
		if e.Status < http.StatusBadRequest || e.Status > 599 {
			e.Status = http.StatusInternalServerError
		}
		return reply, api.Errorf(e.Status, "unknown", "%s", e.Message)
	}
	return reply, nil
}

// hookFailure returns the cause, which only the log gets.
func (c *call) hookFailure(h *hook, cause error) error {
	c.failure = "Error running the hook " + h.name
	return cause
}

func (c *call) withMetadata(h *hook, id string, event object) object {
	return event.with(object{"metadata": object{"uuid": id, "name": hookEvents[h.name], "ip_address": c.address(),
		"time": c.Host.Now().UTC().Format(time.RFC3339Nano)}})
}

// runFunction calls a hook's function in the transaction.
func (t *tx) runFunction(h *hook, event object) string {
	if t.err != nil {
		return ""
	}
	row := t.row(safesql.Format("SELECT %s($1::jsonb)", safesql.Unchecked(h.Function)).String(), t.withMetadata(h, t.uuid(), event))
	if row == nil {
		t.err = t.hookFailure(h, cmp.Or[error](t.err, invalid("the hook %s has returned no row", h.name)))
		return ""
	}
	return row.Text(0)
}

// runHook needs a request without a transaction. What a function writes is committed even if it refuses, so that it can count attempts.
func (c *call) runHook(h *hook, event object) (_ hookReply, err error) {
	var text string
	if h.URL != "" {
		text, err = c.postHook(h, event)
	} else {
		text, err = transact(c, func(t *tx) (string, error) { return t.runFunction(h, event), nil })
	}
	if err != nil {
		return hookReply{}, err
	}
	return c.readReply(h, text)
}

// admit lets before_user_created refuse a user who is about to be inserted.
func (t *tx) admit(u user) {
	h := t.config.hook(beforeUserCreated)
	if h == nil || t.pattern == "POST /admin/users" {
		return
	}
	u.Audience, u.Role, u.Identities = defaultRole, cmp.Or(u.Role, defaultRole), []identity{}
	u.AppMetadata, u.UserMetadata = u.AppMetadata.with(nil), u.UserMetadata.with(nil)
	t.outside(h.name, func() (hookReply, error) { return t.runHook(h, object{"user": u}) })
}

// reviewAttempt tells a hook whether a user's password or TOTP code was valid, and returns its refusal.
func (c *call) reviewAttempt(name, userID string, event object) error {
	h := c.config.hook(name)
	if h == nil {
		return nil
	}
	reply, err := c.runHook(h, event.with(object{"user_id": userID}))
	if err != nil || reply.Decision != "reject" {
		return err
	}
	if name == mfaAttempt || reply.SignOut == true || reply.SignOut == "true" {
		if _, err := transact(c, func(t *tx) (any, error) {
			if u := t.lockUser(userID); u != nil {
				t.endSessions(u, "")
				t.audit("logout", u, object{"reason": name})
			}
			return nil, nil
		}); err != nil {
			return err
		}
	}
	message := cmp.Or(reply.Message, "The attempt was rejected")
	if name == mfaAttempt {
		return api.Errorf(http.StatusForbidden, "mfa_verification_rejected", "%s", message)
	}
	return api.Errorf(http.StatusBadRequest, errCredentials.Code, "%s", message)
}

// customClaims returns the claims as custom_access_token has changed them.
func (t *tx) customClaims(claims object, method string) (_ object, err error) {
	h := t.config.hook(customAccessToken)
	if h == nil {
		return claims, t.err
	}
	var reply hookReply
	event := object{"user_id": claims["sub"], "claims": claims, "authentication_method": method}
	if h.URL == "" {
		reply, err = t.readReply(h, t.runFunction(h, event))
	} else {
		key := strings.Join([]string{h.name, claims.text("sub"), claims.text("session_id"), claims.text("role"), claims.text("aal")}, " ")
		reply = t.outside(key, func() (hookReply, error) { return t.runHook(h, event) })
	}
	if err = cmp.Or(t.err, err); err != nil {
		return nil, err
	}
	for _, name := range []string{"aud", "exp", "iat", "role", "aal", "sub", "session_id"} {
		if reply.Claims[name] == nil || (name == "sub" || name == "session_id") && reply.Claims.text(name) != claims.text(name) {
			return nil, t.hookFailure(h, invalid("the hook %s must keep the claim %s", h.name, name))
		}
	}
	return reply.Claims, nil
}

// hookedMail is a one-time token that send_email is to deliver.
type hookedMail struct {
	kind linkKind
	user *user
	link
}

// mailEvent describes the transaction's mail, which is two for a change of address that both addresses have to confirm.
func (t *tx) mailEvent() object {
	m := t.mails[0]
	data := object{"email_action_type": cmp.Or(m.kind.verifyType, m.kind.template), "token": m.code, "token_hash": m.token,
		"token_new": "", "token_hash_new": "", "redirect_to": m.destination, "site_url": t.config.url("")}
	if at := slices.IndexFunc(t.mails, func(m hookedMail) bool { return m.kind == changeFromOld }); at > 0 {
		// Hooks rely on Supabase's crossed names: the old address gets token and token_hash_new.
		data["token"], data["token_hash_new"], data["token_new"] = t.mails[at].code, t.mails[at].token, m.code
	}
	return object{"user": t.reload(m.user), "email_data": data}
}

// handOverMail calls the function of send_email. For an endpoint it returns the call, which has to follow the commit.
func (t *tx) handOverMail() (afterCommit func() error, err error) {
	if len(t.mails) == 0 {
		return nil, nil
	}
	h, event := t.config.hook(sendEmail), t.mailEvent()
	if h.URL != "" {
		return func() error { _, err := t.runHook(h, event); return err }, t.err
	}
	_, err = t.readReply(h, t.runFunction(h, event))
	return nil, cmp.Or(t.err, err)
}
