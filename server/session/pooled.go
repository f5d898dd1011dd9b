package session

import (
	"datapunk/ext"
	"datapunk/server/auth/login"
)

// Sessions that serve many clients in turn (ext.ClientConn).

// SetAuthenticator makes a new session look as if another role had logged in and had run SET ROLE: session_user returns that name, and
// that role's settings apply unless the session's role has its own. The session gets none of its rights, and it need not exist.
func (s *Session) SetAuthenticator(name string) {
	s.extensions().authenticator = name
	authenticator, shared := s.roleNamed(name)
	if authenticator == nil {
		return
	}
	login.ApplyAuthenticator(&s.vars, shared, s.login, authenticator, s.env.Database)
}

// SessionRole returns the session user whose rights count, which is never an authenticator.
func (x extSession) SessionRole() ext.Name {
	role := x.s.sessionUser()
	return ext.Name{OID: role.OID, Name: role.Name}
}

// Recycle implements ext.ClientConn.
func (s *Session) Recycle() bool {
	s.closeCursors()
	clear(s.statements)
	s.env.Locker.UnlockAllAdvisory()
	s.sequences.Discard()
	s.replication.ResetOrigin()
	s.replication.DropTemporarySlots()
	s.random = s.log.sampler // undoes setseed
	s.applyWeakISN()         // undoes isn_weak
	x := s.extensions()
	return x.states.Shareable() && !s.vars.TakeSessionChanged() && s.temp.OID() == 0 && !s.notify.HasChannels() && len(x.libraries) == 0
}
