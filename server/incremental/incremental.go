// Package incremental maintains materialized views that have the parameter datapunk.incremental (decision 051). Writers capture
// the changes of a view's tables, and either run its circuit (package dataflow) at once, or queue them for a worker.
//
// Invariants:
//
//	M1  A populated incremental view has a state relation. Unless the view is stale, the state plus its queue reflects the tables.
//	M2  Whoever runs a circuit holds EXCLUSIVE on the state relation until the transaction ends. Queueing needs no lock on it.
//	M3  A state is created or changes its mode only under SHARE locks on the tables, so no writer has an outdated list of views.
package incremental

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/executor/dml"
	"datapunk/executor/op"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/incremental/dataflow"
	"datapunk/sql/bind"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Session is what this package needs from the session that it works for.
type Session interface {
	Context() context.Context
	Now() datetime.Timestamp
	Notice(*pgerr.Error)
	Txn() kv.Txn
	Catalog() (catalog.Snapshot, error)
	CatalogWriter() (catalog.Writer, error)
	DDL(ctx context.Context, w catalog.Writer) *ddl.Executor
	Binder(sql string, snapshot catalog.Snapshot) *bind.Binder
	Inspect() introspect.Inspector
	LockRelation(oid types.OID, mode kv.Mode) error
	// RelationInUse reports whether a running statement of the session uses a relation.
	RelationInUse(oid types.OID) bool
	// InSubtransaction rolls the work of fn back if it fails.
	InSubtransaction(fn func() error) error
	// AsViewOwner runs fn in a security-restricted operation with fixed settings, and gives it an environment for operators.
	AsViewOwner(snapshot catalog.Snapshot, owner types.OID, fn func(*op.Env) error) error
	// AuditRead reports that the current statement reads tables without a query.
	AuditRead(snapshot catalog.Snapshot, needs []*logical.Need) error
	ExtensionSession() ext.Session
	PlanFragment(snapshot catalog.Snapshot, q *logical.Query) (dataflow.Runner, error)
}

// Maintainer maintains views in the current transaction of a session.
type Maintainer struct{ s Session }

// New returns the Maintainer of a session.
func New(s Session) Maintainer { return Maintainer{s} }

// compile binds a view's query for its owner, who must be the current role.
func (m Maintainer) compile(snapshot catalog.Snapshot, view *desc.Relation, env *op.Env) (*dataflow.Circuit, error) {
	b := m.s.Binder("", snapshot)
	b.Unsecured, b.Unforced = false, false
	query, err := b.MaintainedQuery(view)
	if err == nil {
		err = m.s.Inspect().CheckPrivileges(snapshot, query.Needs)
	}
	if err != nil {
		return nil, err
	}
	c, err := dataflow.Compile(dataflow.Env{Eval: env.Env, Txn: env.Txn, Space: env.Space, NewColumn: b.NewColumn, Immutable: b.TableScope(0, "", nil).Immutable,
		SearchDefinition: func(oid types.OID) string { return searchDefinition(snapshot, oid) },
		Plan:             func(q *logical.Query) (dataflow.Runner, error) { return m.s.PlanFragment(snapshot, q) }}, query)
	for i := 0; i < len(c.Feeds) && err == nil; i++ {
		err = checkFeed(snapshot, view, snapshot.Relation(c.Feeds[i].Table))
	}
	return c, err
}

// searchDefinition describes a user's text search configuration or dictionary, which immutable functions read.
func searchDefinition(s catalog.Snapshot, oid types.OID) (text string) {
	if d, ok := s.Get(desc.ClassTSDictionary, oid).(*desc.SearchDictionary); ok {
		for _, option := range d.Options {
			text += fmt.Sprintln(option.Name, option.Value)
		}
	} else if c, ok := s.Get(desc.ClassTSConfig, oid).(*desc.SearchConfig); ok {
		for _, token := range slices.Sorted(maps.Keys(c.Dictionaries)) {
			for _, dictionary := range c.Dictionaries[token] {
				text += fmt.Sprintln(token, dictionary, searchDefinition(s, dictionary))
			}
		}
	}
	return text
}

// run locks a view, and calls feed with its circuit unless the view is stale or gone. It returns the number of rows inserted.
func (m Maintainer) run(viewOID types.OID, feed func(*dataflow.Circuit) error) (inserted int64, err error) {
	snapshot, state, err := m.lock(viewOID)
	if state == nil || err != nil {
		return 0, err
	}
	header, err := m.s.Txn().Latest(m.s.Context(), headerKey(state))
	if err != nil || staleReason(header.Value) != "" {
		return 0, err
	}
	view, retains := snapshot.Relation(viewOID), false
	err = m.s.AsViewOwner(snapshot, view.Owner, func(env *op.Env) error {
		if !env.ReadCommitted && header.Found && !header.Own && env.View.Changed(header) { // the transaction would see a mix of versions
			return pgerr.Newf(pgerr.TRSerializationFailure, "could not serialize access due to concurrent maintenance of materialized view \"%s\"", view.Name)
		}
		c, err := m.compile(snapshot, view, env)
		if err == nil && c.Fingerprint() != state.Dataflow.Fingerprint {
			err = errRedefined
		}
		if err != nil {
			return m.Invalidate(viewOID, err)
		}
		rows, err := dml.NewRowWriter(env, snapshot, view)
		if err != nil {
			return err
		}
		c.Storage, c.Output = kv.StorageID(state.Storage), rows
		if err = feed(c); err == nil {
			err = c.Flush()
		}
		if inserted, retains = rows.Inserted, c.RetainsStates; err != nil {
			return within(err, view)
		}
		return cmp.Or(m.putHeader(state, ""), rows.Close())
	})
	if retains && !state.Dataflow.RetainsStates && err == nil {
		err = m.markRetainsStates(state)
	}
	return inserted, err
}

// lock locks a view for maintenance (M2), and returns its state relation, which may be nil.
func (m Maintainer) lock(view types.OID) (catalog.Snapshot, *desc.Relation, error) {
	if err := m.s.LockRelation(view, kv.RowExclusive); err != nil {
		return nil, nil, err
	}
	for locked := types.OID(0); ; {
		snapshot, err := m.s.Catalog()
		if err != nil {
			return nil, nil, err
		}
		state := catalog.DataflowState(snapshot, view)
		if state == nil || state.OID == locked {
			return snapshot, state, nil
		}
		locked = state.OID
		if err := m.s.LockRelation(locked, kv.ExclusiveMode); err != nil {
			return nil, nil, err
		}
	}
}

func within(err error, view *desc.Relation) error {
	e, ok := err.(*pgerr.Error)
	if !ok {
		return err
	}
	described := *e
	if described.Where != "" {
		described.Where += "\n"
	}
	described.Where += "maintenance of materialized view \"" + view.Name + "\""
	return &described
}
