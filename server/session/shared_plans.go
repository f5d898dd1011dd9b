package session

import (
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"datapunk/catalog"
	"datapunk/internal/optimization"
	"datapunk/server/auth/login"
	"datapunk/server/command/explaincmd"
	"datapunk/server/session/plancache"
	"datapunk/server/session/rebind"
	"datapunk/sql/parser"
)

// sharedStatement is an entry of the node's plan cache. Sessions run copies of it.
type sharedStatement struct {
	scope    plancache.Scope
	version  uint64    // of the catalog; an entry that leaves any literals constant is valid only in this version
	lift     lift      // of a simple query, without its statement and parameters
	prepared *Prepared // nil if the text was seen only once, or its literals cannot be parameters
	plan     atomic.Pointer[cachedPlan]
}

// sharingScope returns the session's scope and catalog. The catalog is nil if its statements could mean something else than in
// other sessions of that scope.
func (s *Session) sharingScope() (_ plancache.Scope, _ catalog.Snapshot) {
	if !s.env.Eval.Uses(optimization.SharedPlans) {
		return
	}
	c := s.current()
	if s.kind != login.ClientBackend || s.failed || s.unforced || s.calls.Inside() || len(s.extensions().libraries) > 0 || s.hinting.Loaded ||
		c.hooks.Planners != nil || c.hintTable || c.stages != (explaincmd.Stages{}) || s.standby.On && s.standby.Due {
		return
	}
	snapshot, err := s.snapshot()
	if err != nil || !s.engine.Catalog.IsLatest(snapshot) || s.past.At != 0 || s.temp.Find(snapshot.Schema) != 0 {
		return
	}
	return plancache.Scope{Settings: s.vars.Fingerprint(), Database: s.env.Database.OID, Login: s.login.OID, User: s.env.User.OID}, snapshot
}

// findShared returns the entry for a key, to which it adds the scope, or nil if there is none or it is outdated.
func (s *Session) findShared(key plancache.Key) *sharedStatement {
	var snapshot catalog.Snapshot
	if key.Scope, snapshot = s.sharingScope(); snapshot == nil || len(key.Text) > plancache.MaxText {
		return nil
	}
	e := s.engine.plans.Get(key)
	switch {
	case e == nil:
	case e.prepared != nil && !s.holds(new(e.prepared.analyzed), snapshot):
		return nil
	case e.prepared == nil && e.lift.known && e.version != snapshot.Version():
		return nil
	}
	return e
}

// share offers other sessions a statement that has just been analyzed.
func (s *Session) share(key plancache.Key, l lift) {
	p, bytes := l.prepared, 0
	var snapshot catalog.Snapshot
	if key.Scope, snapshot = s.sharingScope(); snapshot == nil || len(key.Text) > plancache.MaxText || p != nil && (!s.holds(&p.analyzed, snapshot) || len(p.sql) > plancache.MaxText) {
		return
	}
	e := &sharedStatement{scope: key.Scope, version: snapshot.Version(), lift: lift{literals: l.literals, known: l.known, stay: l.stay, adaptive: l.adaptive, comparisons: l.comparisons}}
	if p != nil {
		e.prepared, p.shared, bytes = p.analyzedCopy(), e, 2*(preparedBytes+parser.TreeBytes*len(p.sql))
		s.sharePlan(p)
	}
	s.engine.plans.Put(key, e, bytes)
}

// shareParsed shares a prepared statement when its text is seen for the second time. Many texts never are.
func (s *Session) shareParsed(parsed parsedKey, p *Prepared) {
	key := plancache.Key{Text: parsed.sql, Declared: parsed.declared}
	switch e := s.findShared(key); {
	case e == nil:
		s.share(key, lift{})
	case e.prepared == nil:
		s.share(key, lift{prepared: p})
	case slices.Equal(e.prepared.Params, p.Params):
		p.shared = e
	}
}

// sharePlan offers other sessions the plan that a statement has just got.
func (s *Session) sharePlan(p *Prepared) {
	k := p.cached
	if p.shared == nil || k == nil || k.result != nil || !plancache.Shareable(k.plan) {
		return
	}
	if scope, snapshot := s.sharingScope(); snapshot != nil && scope == p.shared.scope && s.holds(&k.depends, snapshot) &&
		s.holds(new(p.shared.prepared.analyzed), snapshot) {
		p.shared.plan.Store(new(*k))
	}
}

// analyzedCopy returns the statement as it was after its analysis. The binder may write to a parse tree, so each copy has its own.
func (p *Prepared) analyzedCopy() *Prepared {
	statement := *p.statement
	statement.Node = proto.CloneOf(statement.Node)
	return &Prepared{sql: p.sql, statement: &statement, Params: p.Params, Columns: p.Columns, answers: p.answers, described: p.described, many: p.many, analyzed: p.analyzed}
}

// adopt returns the session's copy of a shared statement.
func (s *Session) adopt(e *sharedStatement) *Prepared {
	p := e.prepared.analyzedCopy()
	p.shared, p.made = e, s.env.StatementTime
	if k := e.plan.Load(); k != nil {
		p.cached = new(*k)
		p.cached.epoch = s.vars.Epoch()
	}
	return p
}

// parsedElsewhere returns a statement that some session has prepared and planned, or nil.
func (s *Session) parsedElsewhere(key parsedKey) *Prepared {
	if s.lifts.blocks[key.sql] != nil {
		return nil
	}
	e := s.findShared(plancache.Key{Text: key.sql, Declared: key.declared})
	if e == nil || e.plan.Load() == nil {
		return nil
	}
	s.begin()
	snapshot, err := s.snapshot()
	p := s.adopt(e)
	if err != nil || !s.holds(&p.analyzed, snapshot) || !s.holds(&p.cached.depends, snapshot) {
		return nil
	}
	p.reading = rebind.Capture(&s.envs.rebind, snapshot, p.cached.plan.Uses)
	return p
}

// findLift returns what the session, or else the node, knows of a normalized simple query. It may be nil or outdated.
func (s *Session) findLift(key []byte, snapshot catalog.Snapshot) *lift {
	own := s.lifts.known[string(key)]
	if own != nil && own.known && own.epoch == s.vars.Epoch() && (own.prepared == nil || s.holds(&own.prepared.analyzed, snapshot)) {
		return own
	}
	e := s.findShared(plancache.Key{Text: string(key), Normalized: true})
	if e == nil {
		return own
	}
	l := new(e.lift)
	if l.epoch = s.vars.Epoch(); e.prepared != nil {
		l.prepared = s.adopt(e)
		l.params = plancache.NewParameters(l.prepared.Params)
	}
	s.lifts.put(key, l)
	return l
}
