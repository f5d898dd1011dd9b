package session

import (
	"datapunk/catalog/desc"
	"datapunk/index/inverted"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/sql/function"
	"datapunk/types"
)

// These methods serve extensions whose functions read their indexes.

// executionOf returns the running plan that a function is called by, or nil.
func (s *Session) executionOf(env *function.Env) *execution {
	return sliceutil.First(s.active, func(x *execution) bool { return x.env.Env.Env == env })
}

// Execution numbers the runs of the plan that env belongs to. It is 0 if there is none.
func (x extSession) Execution(env *function.Env) uint64 {
	if running := x.s.executionOf(env); running != nil {
		return uint64(running.env.Execution)
	}
	return 0
}

// WithView calls read with the snapshot of that run, or else with a new one.
func (x extSession) WithView(env *function.Env, read func(kv.View) error) error {
	if running := x.s.executionOf(env); running != nil && running.view != nil {
		return x.s.incremental().WithView(running.view, read)
	}
	view, err := x.s.env.Txn.View(env.Context)
	if err != nil {
		return err
	}
	defer view.Close()
	return x.s.incremental().WithView(x.s.extensions().views.Attach(view), read)
}

// MergePending merges the committed pending entries of a ranked index, and returns their number.
func (x extSession) MergePending(index *desc.Relation) (int, error) {
	return x.s.Maintenance().LockAndMerge(x.Context(), index)
}

func (x extSession) DropPostingLists(index types.OID) error {
	return x.s.Maintenance().DropPostingLists(x.Context(), index)
}

// postingWriter returns the session's writer of GIN indexes.
func (s *Session) postingWriter() *inverted.Writer {
	if s.postings == nil {
		s.postings = &inverted.Writer{Backlog: s.engine.Maintenance.ListBacklog, Database: s.env.Database.OID}
	}
	return s.postings
}
