package ldapsync

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/server/auth/provision"
)

// revokeDespite commits the certain revocations of a synchronization that has failed, and adds the outcome to its error.
// That takes a session of its own, since the error rolls the caller's transaction back.
func revokeDespite(cause error, s ext.Session, w *wanted, source string) error {
	statements, err := revokeApart(s, w, source)
	outcome := "No role was changed."
	if err != nil {
		outcome = fmt.Sprintf("No role was changed, since the revocations have failed too: %s.", pgerr.Of(err).Message)
	} else if statements != nil {
		outcome = "Only these revocations were committed: " + strings.Join(statements, "; ") + "."
	}
	e := pgerr.Of(cause)
	return e.WithDetail("%s", strings.TrimSpace(e.Detail+" "+outcome))
}

func revokeApart(caller ext.Session, w *wanted, source string) (statements []string, _ error) {
	conn, err := caller.Host().Connect(ext.Login{Database: caller.Database().Name, Role: caller.User().Name, Maintenance: true, Application: "ldap_sync"})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	// The caller may hold a lock from an earlier statement, which deadlock detection would not see.
	if _, err := conn.Exec(caller.Context(), "SET lock_timeout = '10s'"); err != nil {
		return nil, err
	}
	err = conn.Do(caller.Context(), func(s ext.Session) error {
		statements = nil
		return provision.Edit(s, func(e *provision.Editor) error {
			e.Report = func(_, statement string) { statements = append(statements, statement) }
			return synchronizer{e, w, s, source}.revoke()
		})
	})
	return statements, err
}

// revoke takes away what the rules do not give, however nested groups and empty searches are decided. It grants nothing.
func (x synchronizer) revoke() error {
	certain := slices.DeleteFunc(provision.All(x.Catalog), func(r provision.Role) bool {
		return r.Record.Owner != x.source || slices.ContainsFunc(x.empty, func(rule emptyRule) bool { return x.endangers(rule, r) })
	})
	for _, r := range certain {
		var err error
		if wanted := x.roles[r.Name]; wanted == nil {
			_, err = x.Drop(r)
		} else {
			err = x.narrow(r, wanted)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// narrow leaves a role the options and memberships that it both has and should have.
func (x synchronizer) narrow(r provision.Role, wanted *wantedRole) error {
	o := wanted.options
	if kept := (options{r.Login && o.login, r.CreateDB && o.createDB, r.NoInherit || o.noInherit}); kept != (options{r.Login, r.CreateDB, r.NoInherit}) {
		if err := x.Alter(r.Name, kept.sql()); err != nil {
			return err
		}
	}
	parents := slices.DeleteFunc(r.Record.Grants[x.source], func(parent string) bool {
		_, kept := wanted.parents[parent]
		return !kept || !provision.IsMember(x.Catalog, r.Role, parent)
	})
	return x.SetMemberships(provision.Memberships{Member: r.OID, Source: x.source, Roles: parents})
}
