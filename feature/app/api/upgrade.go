package api

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/setting"
)

// checkConfirmed refuses a database whose code may expect session_user to be the request's role. That was so in release 0.3,
// and in 0.5 under a policy such as "author = session_user", which now lets roles read each other's rows (decision 084).
// It also returns the policy, if that is the reason, which clients are not told.
func checkConfirmed(h ext.Host, c catalog.Snapshot, d *desc.Database) (_ *Error, policy string) {
	_, value := desc.ParseSetting(d.SessionUserEntry())
	checked, decided := setting.ParseBool(cmp.Or(value, h.Setting(desc.SessionUserChecked)))
	subject := "a database that may have code for release 0.3"
	switch authenticator := h.Setting(authenticatorSetting); {
	case !checked && (decided || !d.ASCIICase || cmp.Or(h.Setting(desc.ReleaseMark), "0.4") != "0.4"): // 0.4 introduced ASCIICase
	case checked || authenticator == "":
		return nil, ""
	default:
		policy = c.MemoDefinitions(sessionUserKey(authenticator), func() any { return policyOnSessionUser(c, authenticator) }).(string)
		if policy == "" {
			return nil, ""
		}
		subject = "a database with a policy on session_user, which is the same for all requests,"
	}
	return Errorf(http.StatusInternalServerError, "55000", "the data API does not serve %s until a superuser confirms it", subject).
		WithHint("Replace session_user by current_user where it means the request's role. Then run ALTER DATABASE %s SET %s = on.",
			ext.QuoteName(d.Name), desc.SessionUserChecked), policy
}

type sessionUserKey string

// policyOnSessionUser describes a policy that reads session_user, itself or through the functions that it depends
// on, or returns "". Code that names the authenticator, or belongs to an application with sign-in, was written for today's meaning.
func policyOnSessionUser(c catalog.Snapshot, authenticator string) string {
	if c.Find(desc.Lookup{Class: desc.ClassExtension, Name: "datapunk_auth"}) != nil {
		return ""
	}
	visited := map[desc.ID]bool{}
	var reads func(needs []desc.Need, code ...string) bool
	reads = func(needs []desc.Need, code ...string) bool {
		text := strings.ToLower(strings.Join(code, " "))
		if strings.Contains(text, "session_user") || strings.Contains(text, "session_authorization") {
			return !strings.Contains(text, strings.ToLower(authenticator))
		}
		return slices.ContainsFunc(needs, func(n desc.Need) bool {
			f, ok := c.Get(n.On.Class, n.On.OID).(*desc.Function)
			if !ok || visited[n.On] {
				return false
			}
			visited[n.On] = true
			return reads(f.Depends, f.Source, strings.Join(f.Body, " "))
		})
	}
	for o := range c.LocalObjects() {
		if r, ok := o.(*desc.Relation); ok && r.Persistence != desc.Temp {
			for _, p := range r.Policies {
				if reads(p.Depends, p.Using, p.Check) {
					return "policy " + ext.QuoteName(p.Name) + " on " + ext.QualifiedName(c, r)
				}
			}
		}
	}
	return ""
}

// unconfirmed reports that refusal for a database that exposes a schema.
func unconfirmed(s ext.Session) ([]ext.Problem, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	refusal, policy := checkConfirmed(s.Host(), c, catalog.DatabaseNamed(c, s.Database().Name))
	if refusal == nil {
		return nil, nil
	}
	exposed, err := systemIfInstalled(s, "SELECT 1 FROM datapunk_api.schemas LIMIT 1")
	if len(exposed) == 0 {
		return nil, err
	}
	state := "refuses requests"
	if policy != "" {
		state += ", since " + policy + " reads session_user"
	}
	return []ext.Problem{{Kind: "data API", Name: s.Database().Name, State: state, Failing: true, Hint: refusal.Hint.(string)}}, nil
}

const (
	// hookCopiedOption records that copyHook has run.
	hookCopiedOption = "pre_request_copied"
	// hookSeparator joins calls to a select list.
	hookSeparator = ", "
)

// copyHook is a one-time migration. In a database that a release before 0.5 has created, file storage used to run
// pgrst.db_pre_request, which may be a check of access. That function is appended to the option pre_request.
// It runs while the configuration is loaded, so that no request precedes it, and so that it sees pgrst.db_pre_config.
func (c *Config) copyHook(ctx context.Context, h ext.Host, snapshot catalog.Snapshot, d *desc.Database) {
	if c.hookCopied || d.Collation != 0 {
		return
	}
	hasFiles := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: "storage"}) != nil
	copies := hasFiles && slices.ContainsFunc(c.Hooks, func(hook string) bool { return hook != c.PreRequest })
	if copies {
		c.PreRequest = strings.Join(c.Hooks, hookSeparator)
		c.Hooks = []string{c.PreRequest}
	}
	err := ext.WithSession(ctx, h, ext.Login{Database: d.Name, Application: application}, func(s ext.Session) error {
		if copies {
			if err := setOption(s, "pre_request", c.PreRequest); err != nil {
				return err
			}
		}
		return setOption(s, hookCopiedOption, true)
	})
	if copies && err != nil { // as on a standby; the next load tries again
		h.Logf("copying pgrst.db_pre_request to the option pre_request of database %s: %v", d.Name, err)
	} else if copies {
		h.Logf("the option pre_request of database %s is now %s", d.Name, c.PreRequest)
	}
}
