package hooks

import (
	"context"

	"datapunk/ext"
)

// States has what extensions keep in a session.
type States struct {
	states       map[string]ext.SessionState
	participants []ext.Participant
	validators   []ext.CommitValidator
}

// Find returns the state of a name, or nil.
func (x *States) Find(name string) ext.SessionState { return x.states[name] }

// Get returns the state of a name, which create makes on first use.
func (x *States) Get(name string, create func() ext.SessionState) ext.SessionState {
	if x.states == nil {
		x.states = map[string]ext.SessionState{}
	}
	if x.states[name] == nil {
		x.states[name] = create()
		if p, ok := x.states[name].(ext.Participant); ok {
			x.participants = append(x.participants, p)
		}
		if v, ok := x.states[name].(ext.CommitValidator); ok {
			x.validators = append(x.validators, v)
		}
	}
	return x.states[name]
}

// Validate calls that method of each validator.
func (x *States) Validate() error {
	for _, v := range x.validators {
		if err := v.Validate(); err != nil {
			return err
		}
	}
	return nil
}

// PreCommit calls that method of each participant.
func (x *States) PreCommit(ctx context.Context) error {
	for _, p := range x.participants {
		if err := p.PreCommit(ctx); err != nil {
			return err
		}
	}
	return nil
}

// PrePrepare calls that method of each participant.
func (x *States) PrePrepare() error {
	for _, p := range x.participants {
		if err := p.PrePrepare(); err != nil {
			return err
		}
	}
	return nil
}

// Release calls that method of each participant.
func (x *States) Release(ctx context.Context, depth int) {
	for _, p := range x.participants {
		p.Release(ctx, depth)
	}
}

// RollbackTo rolls back to the savepoint with an index, or ends the transaction for a negative one.
func (x *States) RollbackTo(ctx context.Context, at int) {
	for _, p := range x.participants {
		if at < 0 {
			p.End(ctx)
		} else {
			p.RollbackTo(ctx, at)
		}
	}
}

// Close ends the session.
func (x *States) Close() {
	for _, state := range x.states {
		state.Close()
	}
}

// Shareable reports whether the session may serve another client.
func (x *States) Shareable() bool {
	for _, state := range x.states {
		if _, shareable := state.(ext.Shareable); !shareable {
			return false
		}
	}
	return true
}
