package session

import (
	"slices"

	"datapunk/catalog"
	"datapunk/internal/optimization"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/planner/hint"
	"datapunk/server/session/resultcache"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// resultUse is an execution's state for the result cache.
type resultUse struct {
	query   *resultcache.Query  // nil unless the cache was asked for
	access  *resultcache.Access // while the execution is open
	notices int64               // heard.Raised when it was opened
}

// analyzeForCache returns nil unless p is a client's query for which a hint or the setting enables the result cache.
func (s *Session) analyzeForCache(p *Prepared, snapshot catalog.Snapshot, q *logical.Query, hints *hint.List) *resultcache.Query {
	if writes(q.Command) || q.RewrittenByRules() || p.cursor || !p.answers && !p.described && p.explained == nil || s.engine.Results == nil {
		return nil
	}
	if comment, found := hint.Comment(p.sql); found && hints == nil && setting.HintPlanEnableHint.In(s) { // pg_hint_plan is not needed
		hints = hint.InComment(comment)
	}
	wanted := s.current().resultCache
	if hints != nil {
		if h := hints.Find(hint.ResultCache); h != nil {
			wanted = !h.Off
		}
	}
	if !wanted || !s.env.Eval.Uses(optimization.ResultCache) {
		return nil
	}
	return resultcache.Analyze(snapshot, s.functions(snapshot), q)
}

// cacheBypass returns why the session cannot use the result cache now, or "".
func (s *Session) cacheBypass() string {
	switch o := s.env.Txn.Options(); {
	case o.Isolation == kv.Serializable: // a hit would take no predicate locks
		return "serializable transaction"
	case o.Past != 0: // its results would displace those of the present
		return "datapunk.as_of is set"
	case s.env.CatalogChanges != nil && s.env.CatalogChanges.Dirty():
		return "uncommitted DDL"
	case s.calls.Inside():
		return "inside a function"
	}
	return ""
}

func (x *execution) cacheRequest() *resultcache.Request {
	s, c := x.session, x.session.current()
	if c.digest == nil {
		c.digest = new(resultcache.HashSettings(s.vars.All()))
	}
	r := &resultcache.Request{Query: x.result.query, Env: x.env.Env, View: x.view, Catalog: x.catalog, Bypass: s.cacheBypass(),
		Database: s.env.Database.OID, User: s.env.User.OID, TempSchema: s.temp.Find(x.catalog.Schema), SearchPath: setting.SearchPath.In(s),
		Settings: *c.digest}
	if x.fallback == nil { // a distributed plan does not list the partitions of its fragments
		r.Locked = slices.Concat(x.plan.Uses, x.parts)
	}
	return r
}

// open opens the operators, unless the result is cached.
func (x *execution) open() error {
	if r := &x.result; r.query != nil {
		r.access.Close() // of a scan that is restarted
		r.access, r.notices = x.session.engine.Results.Open(x.cacheRequest()), x.session.notices.Raised.Load()
		if r.access.Hit() {
			return nil
		}
	}
	return x.root.Open()
}

// next returns up to limit rows from the cache or the operators, or nil at the end.
func (x *execution) next(limit int) (*vector.Batch, error) {
	access := x.result.access
	if access.Hit() {
		return access.Next(limit)
	}
	b, err := x.root.Next(limit)
	if access != nil && err == nil {
		if x.session.notices.Raised.Load() != x.result.notices {
			access.Abandon("the query raised a notice")
		}
		access.Record(b)
	}
	return b, err
}

// stopRecording discards a result that was not read to its end.
func (x *execution) stopRecording() {
	if x.result.access != nil {
		x.result.access.Suspend()
	}
}

// cacheStatus returns what EXPLAIN says about the result cache, or "".
func (x *execution) cacheStatus() string {
	switch {
	case x.result.query == nil:
		return ""
	case x.result.access != nil:
		return x.result.access.Status
	}
	return x.session.engine.Results.Peek(x.cacheRequest())
}
