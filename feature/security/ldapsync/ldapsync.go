// Package ldapsync provides datapunk.ldap_sync, which makes roles and memberships match a directory.
//
// It finishes all searches before it changes anything, and changes only roles that it has created.
package ldapsync

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/server/auth/provision"
	"datapunk/types"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_ldap", BuiltinFunctions: []ext.BuiltinFunction{{OID: 15196, Name: "ldap_sync", Impl: ext.SetFunction(run),
		Comment: "Makes roles and memberships match an LDAP directory. For superusers only, even if granted.",
		Parameters: []ext.Parameter{
			{Name: "config", Type: types.Text, Required: true, Comment: "The server and the rules, in YAML."},
			{Name: "dry_run", Type: types.BoolType, Comment: "Whether the changes are rolled back; true by default."},
		},
		Columns: []ext.Column{
			{Name: "role", Type: types.Text, Comment: "The role that changes."},
			{Name: "statement", Type: types.Text, Comment: "The change."},
		}}}})
}

var errDryRun = errors.New("dry run")

func run(s ext.Session, args ext.Row) (rows []ext.Row, err error) {
	if !s.Superuser() {
		return nil, pgerr.New(pgerr.InsufficientPrivilege, "must be superuser to synchronize roles")
	}
	c, err := parseConfig(args.Text(0))
	if err != nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid ldap_sync configuration: %v", err)
	}
	w, err := read(s, c)
	if err != nil {
		return nil, cmp.Or[error](s.Context().Err(), ext.Errorf("38000", "LDAP synchronization failed: %v", err).WithDetail("No role was changed."))
	}
	source, dryRun, rolledBack := "ldap_sync "+c.Name, args[1] != false, false
	err = s.Try(func() error {
		err := provision.Edit(s, func(e *provision.Editor) error {
			e.Report = func(role, statement string) { rows = append(rows, ext.Row{role, statement}) }
			return synchronizer{e, w, s, source}.apply()
		})
		if rolledBack = err == nil && dryRun; rolledBack {
			return errDryRun
		}
		return err
	})
	if rolledBack {
		s.Notice(&ext.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "dry run: pass dry_run => false to apply the changes"})
		return rows, nil
	}
	if err != nil && !dryRun && s.Context().Err() == nil && s.Setting("transaction_read_only") != "on" {
		return nil, revokeDespite(err, s, w, source)
	}
	return rows, err
}

func read(s ext.Session, c *config) (*wanted, error) {
	ctx, disconnect := context.WithCancel(s.Context())
	defer disconnect()
	d, err := connect(ctx, s, c.LDAP)
	if err != nil {
		return nil, err
	}
	return d.evaluate(c.Rules)
}

type synchronizer struct {
	*provision.Editor
	*wanted
	session ext.Session
	source  string
}

func (x synchronizer) warn(format string, args ...any) {
	e := pgerr.Newf(pgerr.Warning, format, args...)
	e.Severity = "WARNING"
	x.session.Notice(e)
}

func (x synchronizer) apply() error {
	for _, rule := range x.empty {
		if err := x.checkEmpty(rule); err != nil {
			return err
		}
	}
	if len(x.nested) > 0 {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the search has found the nested group %q", slices.Min(x.nested)).
			WithHint("Give it nested: true to count that group's members, or nested: false to leave them out.")
	}
	for _, step := range []func(name string) error{x.define, x.grant} {
		for _, name := range slices.Sorted(maps.Keys(x.roles)) {
			if err := step(name); err != nil {
				return err
			}
		}
	}
	for _, r := range provision.All(x.Catalog) {
		if r.Record.Owner != x.source || x.roles[r.Name] != nil {
			continue
		}
		if dropped, err := x.Drop(r); err != nil {
			return err
		} else if !dropped {
			x.warn("role %q has left the directory, but is only disabled because objects depend on it", r.Name)
		}
	}
	return nil
}

// define creates or alters a role, or takes it off the wanted ones.
func (x synchronizer) define(name string) error {
	o, role := x.roles[name].options, provision.Find(x.Catalog, name)
	switch err := provision.CheckName(name); {
	case err != nil:
		x.warn("%s", pgerr.Of(err).Message)
		delete(x.roles, name)
	case role == nil:
		return x.Create(name, o.sql(), provision.Record{Owner: x.source})
	case provision.RecordOf(x.Catalog, role).Owner != x.source:
		x.warn("role %q is skipped, since this configuration did not create it", name)
		delete(x.roles, name)
	case o != options{role.Login, role.CreateDB, role.NoInherit}:
		return x.Alter(name, o.sql())
	}
	return nil
}

func (x synchronizer) grant(name string) error {
	role := provision.Find(x.Catalog, name)
	m := provision.Memberships{Member: role.OID, Source: x.source}
	for parent, literal := range x.roles[name].parents {
		if literal || x.roles[parent] != nil && provision.IsPlainGroup(x.Catalog, provision.Find(x.Catalog, parent)) {
			m.Roles = append(m.Roles, parent)
		} else {
			x.warn("role %q is not granted to %q: a rule has to spell its name out", parent, name)
		}
	}
	return x.SetMemberships(m)
}
