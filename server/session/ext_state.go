package session

import (
	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/server/extension/auditing"
	"datapunk/server/extension/hooks"
	"datapunk/server/incremental"
	"datapunk/types"
)

// extensions is the value of function.Env.Session: the ext.Session, and what extensions keep in it.
type extensions struct {
	extSession
	states hooks.States
	audit  auditing.State
	views  incremental.Local

	libraries     []string           // that LOAD has named
	authenticator string             // see SetAuthenticator
	read          map[types.OID]bool // nil outside ReadVersion
}

func (s *Session) extensions() *extensions {
	if x, ok := s.env.Eval.Session.(*extensions); ok {
		return x
	}
	return &noExtensions
}

// noExtensions stands in where the engine has no host. It is never written.
var noExtensions extensions

func (x extSession) Depth() int          { return len(x.s.savepoints) }
func (x extSession) Space() *spill.Space { return x.s.space() }

func (x extSession) Store() kv.Txn {
	x.s.begin()
	return x.s.env.Txn
}

func (x extSession) State(name string, create func() ext.SessionState) ext.SessionState {
	return x.s.extensions().states.Get(name, create)
}
