package session

import (
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/internal/knob"
	"datapunk/server/governor"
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
	const ofRole = 2 // where the role's settings begin in the result of configsOf
	keep := map[string]bool{"role": true, "session_authorization": true, "application_name": true, "client_encoding": true}
	for _, entry := range slices.Concat(configsOf(shared, s.login, s.database)[ofRole:]...) {
		key, _, _ := strings.Cut(entry, "=")
		keep[strings.ToLower(key)] = true
	}
	libraries := knob.SessionPreloadLibraries.In(s)
	for _, entry := range slices.Concat(configsOf(shared, authenticator, s.database)[ofRole:]...) {
		key, value, _ := strings.Cut(entry, "=")
		if key = strings.ToLower(key); key == "session_preload_libraries" && keep[key] {
			value = strings.Trim(value+", "+libraries, ", ")
		} else if keep[key] || governor.IsQuota(key) {
			continue
		}
		_ = s.vars.SetInitial(key, value, "user") // as at a login, a value that is no longer valid is left out
	}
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
	s.kv.UnlockAllAdvisory()
	s.sequences.Discard()
	s.replication.ResetOrigin()
	s.replication.DropTemporarySlots()
	s.random = s.log.sampler // undoes setseed
	s.format.Lax.Store(false)
	x := s.extensions()
	for _, state := range x.states {
		if _, shareable := state.(ext.Shareable); !shareable {
			return false
		}
	}
	return !s.vars.TakeSessionChanged() && s.temp.OID() == 0 && len(s.notify.Channels()) == 0 && len(x.libraries) == 0
}
