package session

import (
	"cmp"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/auth"
	"datapunk/server/auth/login"
	"datapunk/types"
)

// A session has three roles: the login role, the session user (SET SESSION AUTHORIZATION), and the current user (SET ROLE),
// whose privileges are checked.

// checkpoint runs CHECKPOINT.
func (s *Session) checkpoint() error {
	s.begin()
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	if !privilege.Inherits(snapshot, s.env.User.OID, system.Checkpoint) {
		return pgerr.New(pgerr.InsufficientPrivilege, "must be superuser or have privileges of pg_checkpoint to do CHECKPOINT")
	}
	return s.engine.DB.Checkpoint()
}

// roleNamed finds a role as the session sees it.
func (s *Session) roleNamed(name string) (*desc.Role, catalog.Snapshot) {
	var snapshot catalog.Snapshot
	var err error
	if s.env.Txn != nil {
		snapshot, err = s.snapshot()
	} else {
		snapshot, err = s.engine.Catalog.Latest(0)
	}
	if err != nil {
		return nil, nil
	}
	r, _ := snapshot.Find(desc.Lookup{Class: desc.ClassRole, Name: name}).(*desc.Role)
	return r, snapshot
}

// superuser reports whether the current role is a superuser now. s.env.User is only its descriptor from when the session
// assumed it.
func (s *Session) superuser() bool {
	if s.env.CatalogChanges != nil { // the transaction may have made the role, or changed it
		own, err := s.snapshot()
		return err == nil && privilege.Superuser(own, s.env.User.OID)
	}
	roles, err := s.engine.Catalog.Latest(0)
	return err == nil && privilege.Superuser(roles, s.env.User.OID)
}

// LoginRole returns the role that the session was opened for.
func (s *Session) LoginRole() types.OID { return s.login.OID }

// actsAs reports whether the session already has a role's rights. The settings role and session_authorization hold names, which
// may have passed to another role since they were set, so the right to any other role is checked again.
func (s *Session) actsAs(r *desc.Role) bool {
	return s.kind == login.FragmentWorker || s.env.User != nil && s.env.User.OID == r.OID && s.acting == ""
}

// sessionUser returns the role of SET SESSION AUTHORIZATION, or else the login role.
func (s *Session) sessionUser() *desc.Role {
	if name, _ := s.vars.Lookup("session_authorization"); name != "" && name != s.login.Name {
		r, roles := s.roleNamed(name)
		if r != nil && (s.actsAs(r) || r.OID == s.login.OID || s.login.Superuser || privilege.Superuser(roles, s.login.OID)) {
			return r
		}
	}
	return cmp.Or(s.standIn, s.login)
}

// outerUser returns the role of SET ROLE, or else the session user. That is the current user, except in code that runs as
// another role.
func (s *Session) outerUser() *desc.Role {
	if name, _ := s.vars.Lookup("role"); name != "" && name != "none" {
		if r, roles := s.roleNamed(name); r != nil && (s.actsAs(r) || privilege.CanSet(roles, s.sessionUser().OID, r.OID)) {
			return r
		}
	}
	return s.sessionUser()
}

// The values of Session.acting. Code that runs as another role may not change roles, since it could regain its caller's
// privileges.
const (
	asDefiner  = "security-definer function"
	restricted = "security-restricted operation" // code that the user did not call, such as an index expression
)

// checkRoleChange refuses to set role or session_authorization while the session runs as another role.
func (s *Session) checkRoleChange(name string) error {
	if key := strings.ToLower(name); s.acting != "" && (key == "role" || key == "session_authorization") {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "cannot set parameter \"%s\" within %s", key, s.acting)
	}
	return nil
}

// forOwner begins a security-restricted operation, which lasts until restore. All work that the server does for an object runs
// user code through here: as the object's owner, and without a lasting effect on the session's settings. If the owner is gone,
// it runs as pg_database_owner, which has no privileges beyond the database.
func (s *Session) forOwner(owner types.OID) (restore func()) {
	user, acting, settings := s.env.User, s.acting, s.vars.Mark()
	s.env.User, s.acting = &desc.Role{OID: privilege.DatabaseOwner, Name: "pg_database_owner"}, restricted
	if snapshot, err := s.snapshot(); err == nil && snapshot.Role(owner) != nil {
		s.env.User = snapshot.Role(owner)
	}
	standIn := s.standIn
	if standIn != nil && standIn.OID == desc.Superuser {
		s.standIn = s.env.User
	}
	return func() {
		s.standIn = standIn
		s.vars.Restore(settings)
		s.env.User, s.acting = user, acting
	}
}

// forMaintenance is forOwner with a search path that the user cannot choose. At level 15, owners of the table or database keep theirs.
func (s *Session) forMaintenance(owner types.OID) (restore func()) {
	snapshot, err := s.snapshot()
	keep := err == nil && !compat.MaintenanceSearchPath.In(snapshot.Level()) &&
		(privilege.Inherits(snapshot, s.env.User.OID, owner) || privilege.Inherits(snapshot, s.env.User.OID, s.env.Database.Owner))
	leave := s.forOwner(owner)
	const safePath = "pg_catalog, pg_temp"
	if keep || setting.SearchPath.In(s) == safePath {
		return leave
	}
	reset, _ := s.vars.Override("search_path=" + safePath) // which every role may set
	return func() {
		reset()
		leave()
	}
}

// forConstraint runs a constraint's statements as the owner of its table, until restore is called. Row security does not apply
// to them, even if it is forced.
func (s *Session) forConstraint(owner types.OID) (restore func()) {
	user, acting, unforced := s.env.User, s.acting, s.unforced
	if snapshot, err := s.snapshot(); err == nil && snapshot.Role(owner) != nil {
		s.env.User, s.unforced = snapshot.Role(owner), true
	}
	if s.acting == "" {
		s.acting = asDefiner
	}
	return func() { s.env.User, s.acting, s.unforced = user, acting, unforced }
}

// checkSetRole checks SET ROLE and SET SESSION AUTHORIZATION.
func (s *Session) checkSetRole(setting, name string) error {
	if setting == "role" && name == "none" {
		return nil
	}
	r, snapshot := s.roleNamed(name)
	if r == nil {
		return pgerr.Newf(pgerr.InvalidParameterValue, "role \"%s\" does not exist", name)
	}
	if setting == "role" {
		if !privilege.CanSet(snapshot, s.sessionUser().OID, r.OID) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied to set role \"%s\"", name)
		}
		return nil
	}
	if r.OID != s.login.OID && !privilege.Superuser(snapshot, s.login.OID) {
		return pgerr.New(pgerr.InsufficientPrivilege, "permission denied to set session authorization")
	}
	return nil
}

// applyRoleSettings brings the settings role and session_authorization into effect.
func (s *Session) applyRoleSettings() {
	s.env.User = s.outerUser()
	super := "off"
	if s.env.User.Superuser {
		super = "on"
	}
	if onOff(setting.IsSuperuser.In(s)) != super {
		s.vars.SetSuperuser(super)
		if s.results != nil {
			s.results.Parameter("is_superuser", super)
		}
	}
}

// verifier returns the verifier to store for a password, according to password_encryption.
func (s *Session) verifier(role, password string) (string, error) {
	if setting.PasswordEncryption.In(s) == "md5" {
		password = auth.HashMD5(role, password)
	}
	return s.engine.Verifier(role, password, int(setting.ScramIterations.In(s)))
}

// switchToDefiner switches to a role as a SECURITY DEFINER function does.
func (s *Session) switchToDefiner(role *desc.Role) (restore func()) {
	user, acting := s.env.User, s.acting
	s.env.User, s.acting = role, cmp.Or(acting, asDefiner)
	return func() { s.env.User, s.acting = user, acting }
}
