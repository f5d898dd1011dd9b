package autoindex

import (
	"math"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// assumedCalls is how often Advise takes a query to run, which makes an index's size count little against its benefit.
const assumedCalls = 1e6

// Advice is the best set of indexes for one query.
type Advice struct {
	// Before and After are the plans without and with the indexes, as from EXPLAIN (FORMAT JSON).
	Before, After string
	Statements    []string
}

// Advise plans a query in the caller's transaction and with its privileges, for any values of the parameters. It runs nothing.
func Advise(s ext.Session, text string) (advice Advice, err error) {
	if s.Host() == nil {
		return advice, pgerr.New(pgerr.FeatureNotSupported, "advice on indexes needs a running node")
	}
	a := &analysis{request: request{database: s.Database(), role: s.User().OID, budget: math.MaxInt64}, own: s,
		session: engine.SessionOf(s).WhatIf(), writes: map[types.OID][]write{}, candidates: map[string]*candidate{}}
	if a.node, err = nodeOf(s.Host()); err != nil {
		return advice, err
	}
	if a.catalog, err = s.Catalog(); err != nil {
		return advice, err
	}
	bound, err := a.session.BindAs(a.role, s.Setting("search_path"), a.catalog, text)
	if err != nil {
		return advice, err
	}
	if advice.Before, err = a.session.ExplainAs(a.role, a.catalog, cloneQuery(bound)); err != nil {
		return advice, err
	}
	q := &query{sample: sample{text: text, query: bound, relations: relationsOf(a.catalog, bound)}, role: a.role, calls: assumedCalls, measured: 1, estimated: 1}
	for _, use := range bound.Uses {
		if r := a.catalog.Relation(use.Relation); r == nil || r.Persistence == desc.Temp || r.Source != nil || a.readsRemote(q) {
			return advice, pgerr.New(pgerr.FeatureNotSupported, "advice on temporary or remote tables is not supported")
		}
	}
	for _, r := range q.relations { // the costs would reveal the hidden values
		if !privilege.ReadsAll(a.catalog, a.role, r) {
			return advice, pgerr.Newf(pgerr.InsufficientPrivilege, "advice needs a role that can read all rows and columns of table %s", r.Name)
		}
	}
	if q.relations != nil {
		a.queries = []*query{q}
	}
	overlay := a.overlay(q)
	for _, c := range a.selectIndexes() {
		if privilege.ReadsAll(a.catalog, a.role, c.table) {
			advice.Statements = append(advice.Statements, "CREATE INDEX ON "+ext.QualifiedName(a.catalog, c.table)+c.clauses)
			for _, l := range c.leaves {
				overlay.Add(l.Relation)
			}
		}
	}
	advice.After, err = a.session.ExplainAs(a.role, overlay, cloneQuery(bound))
	return advice, err
}
