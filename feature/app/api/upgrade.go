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
)

// checkConfirmed refuses a database whose code may have been written for release 0.3, where session_user was the
// request's role. A policy such as "author = session_user" now lets roles read each other's rows (decision 084).
func checkConfirmed(h ext.Host, d *desc.Database) *Error {
	if !d.UnmarkedBefore04() && cmp.Or(d.StoredRelease(), h.Setting(desc.ReleaseSetting)) == "0.4" {
		return nil
	}
	return Errorf(http.StatusInternalServerError, "55000", "the data API does not serve a database from release 0.3 until a superuser confirms it").
		WithHint("Replace session_user by current_user where it means the request's role. Then run ALTER DATABASE %s SET %s = '0.4'.",
			ext.QuoteName(d.Name), desc.ReleaseSetting)
}

// unconfirmed reports that refusal for a database that exposes a schema.
func unconfirmed(s ext.Session) ([]ext.Problem, error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	refusal := checkConfirmed(s.Host(), catalog.DatabaseNamed(c, s.Database().Name))
	if refusal == nil {
		return nil, nil
	}
	exposed, err := systemIfInstalled(s, "SELECT 1 FROM datapunk_api.schemas LIMIT 1")
	if len(exposed) == 0 {
		return nil, err
	}
	return []ext.Problem{{Kind: "data API", Name: s.Database().Name, State: "refuses requests", Failing: true, Hint: refusal.Hint.(string)}}, nil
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
