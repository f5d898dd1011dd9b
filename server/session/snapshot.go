package session

import (
	"context"
	"slices"

	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/sql/eval"
	"datapunk/types/vector"
)

// takeView returns the snapshot for a run: the caller's within a non-volatile function, and otherwise a new one.
func (x *execution) takeView(ctx context.Context) (view kv.View, err error) {
	s := x.session
	if x.lent = s.calls.Borrows() && !s.newest; x.lent {
		return s.calls.View()
	}
	if s.setScope(shard.Scope(x.plan.Scope)); !s.newest {
		return s.newView(ctx)
	}
	view, err = s.env.Txn.Newest(ctx)
	return s.extensions().views.Attach(view), err
}

// completeView returns the execution's view, or nil if that covers only the groups that the plan itself reads.
func (x *execution) completeView() kv.View {
	if scope := shard.Scope(x.plan.Scope); !x.lent && (scope == shard.OneShard || scope == shard.Unplaced) {
		return nil
	}
	return x.view
}

// releaseView gives up the view of an execution that is being closed.
func (x *execution) releaseView() {
	switch {
	case x.lent:
	case x.env.ViewHolds > 0:
		x.keeper = nil // another run would replace the view
		x.env.ReleaseView = func() { language{x.session}.CloseView(x.view) }
	default:
		language{x.session}.CloseView(x.view)
	}
}

// viewOf returns the snapshot of the statement that has queued a trigger, or nil if that has none any more.
func (s *Session) viewOf(env *op.Env) kv.View {
	if env.ReleaseView != nil || s.executionOf(env.Env.Env) != nil {
		return env.View
	}
	return nil
}

// OpenView implements call.Session.
func (l language) OpenView() (kv.View, error) {
	if l.s.calls.NonVolatile() { // called by an expression of a volatile routine, which sees what its statement has written so far
		l.s.env.Txn.NextCommand()
	}
	l.s.setScope(shard.Global)
	return l.s.newView(l.s.env.Eval.Context)
}

// CloseView implements call.Session. A cursor that has borrowed the view becomes its owner.
func (l language) CloseView(view kv.View) {
	for _, x := range l.s.active {
		if x.lent && x.view == view {
			x.lent = false
			return
		}
	}
	l.s.followerViews = slices.DeleteFunc(l.s.followerViews, func(v followerView) bool { return v.view == view })
	view.Close()
}

// WithSnapshot implements procedure.Session.
func (l language) WithSnapshot(e *eval.Eval) (v *vector.Vector, err error) {
	err = l.inOneSnapshot(func() error {
		v, err = e.First()
		return err
	})
	return v, err
}

// inOneSnapshot runs fn, whose stable routines all see the same snapshot.
func (l language) inOneSnapshot(fn func() error) error {
	calls := l.s.calls
	if calls.Borrows() {
		if _, err := calls.View(); err != nil {
			return err
		}
		return fn()
	}
	l.s.env.Txn.NextCommand()
	view, err := l.OpenView()
	if err != nil {
		return err
	}
	defer l.CloseView(view)
	defer calls.Activate(calls.Activate(view))
	return fn()
}
