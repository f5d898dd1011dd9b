package session

import (
	"context"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/kv"
	"datapunk/types"
)

// extensions is the value of function.Env.Session: the ext.Session, and what extensions keep in it.
type extensions struct {
	extSession
	states       map[string]ext.SessionState
	participants []ext.Participant
	audit        auditFrame
	unreported   []*op.Duty // see afterTriggers

	libraries     []string           // that LOAD has named
	authenticator string             // see SetAuthenticator
	read          map[types.OID]bool // nil outside ReadVersion
}

func (s *Session) extensions() *extensions {
	if x, ok := s.env.Session.(*extensions); ok {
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
	return x.s.txn
}

func (x extSession) State(name string, create func() ext.SessionState) ext.SessionState {
	all := x.s.extensions()
	if all.states == nil {
		all.states = map[string]ext.SessionState{}
	}
	if all.states[name] == nil {
		all.states[name] = create()
		if p, ok := all.states[name].(ext.Participant); ok {
			all.participants = append(all.participants, p)
		}
	}
	return all.states[name]
}

func (x *extensions) preCommit(ctx context.Context) error {
	for _, p := range x.participants {
		if err := p.PreCommit(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (x *extensions) prePrepare() error {
	for _, p := range x.participants {
		if err := p.PrePrepare(); err != nil {
			return err
		}
	}
	return nil
}

func (x *extensions) release(depth int) {
	for _, p := range x.participants {
		p.Release(x.s.engine.Context, depth)
	}
}

// rollbackTo rolls back to the savepoint with an index, or ends the transaction for wholeTxn.
func (x *extensions) rollbackTo(at int) {
	for _, p := range x.participants {
		if at == wholeTxn {
			p.End(x.s.engine.Context)
		} else {
			p.RollbackTo(x.s.engine.Context, at)
		}
	}
}

func (x *extensions) close() {
	for _, state := range x.states {
		state.Close()
	}
}
