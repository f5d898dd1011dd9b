// Package incremental maintains materialized views that have the parameter datapunk.incremental (decision 051). Writers capture
// the changes of a view's tables, and either keep them pending until they commit, or queue them for a worker. A view's circuit
// (package dataflow) then applies them. A transaction that reads a view before that sees a preview.
//
// Invariants:
//
//	M1  A populated incremental view has a state relation. Unless the view is stale, the state plus its queue and the
//	    transaction's pending changes reflects the tables.
//	M2  Whoever runs a circuit holds EXCLUSIVE on the state relation until the transaction ends. Queueing and previews do not.
//	M3  A state is created or changes its mode only under SHARE locks on the tables, so no writer has an outdated list of views.
//	M4  Pending changes are applied under the locks of all views that they reach, taken in the order of OIDs. A transaction that
//	    takes them at its commit waits for no row of a table while it holds them.
//	M5  No query reads a view that is stale or fed by a stale one.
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
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	ExtensionSession ext.Session

	DDL func(ctx context.Context, w catalog.Writer) *ddl.Executor
	// RelationInUse reports whether a running statement of the session uses a relation.
	RelationInUse func(oid types.OID) bool
	// InSubtransaction rolls the work of fn back if it fails.
	InSubtransaction func(fn func() error) error
	ViewOwner        func(snapshot catalog.Snapshot, owner types.OID) AsOwner
	Local            func() *Local
	// AuditRead reports that the current statement reads tables without a query.
	AuditRead    func(snapshot catalog.Snapshot, needs []*logical.Need) error
	PlanFragment func(snapshot catalog.Snapshot, q *logical.Query) (dataflow.Runner, error)

	previews bool // this is the environment of a preview
}

// AsOwner runs fn in a security-restricted operation, and gives it an environment for operators, which is the same in each
// call. With fixSettings, it applies FixedSettings.
type AsOwner func(fixSettings bool, fn func(*op.Env) error) error

// FixedSettings returns, as name=value, those on which immutable functions still depend and that have another value now.
func FixedSettings(current func(name string) string) (list []string) {
	for _, s := range [...][2]string{{"search_path", "pg_catalog, pg_temp"}, {"extra_float_digits", "1"}, {"bytea_output", "hex"},
		{"TimeZone", "UTC"}, {"DateStyle", "ISO, MDY"}, {"IntervalStyle", "postgres"}, {"xmlbinary", "base64"}, {"quote_all_identifiers", "off"},
		{"lc_monetary", "C"}, {"lc_numeric", "C"}, {"lc_time", "C"}} {
		if current(s[0]) != s[1] {
			list = append(list, s[0]+"="+s[1])
		}
	}
	return list
}

// Maintainer maintains views in the current transaction of a session.
type Maintainer struct {
	env    *Env
	locked bool // it only applies pending changes, and has the locks of their views or needs none
	final  bool // the transaction's snapshot will not see the writes
	latest bool // it delivers the latest rows of a table, whatever the snapshot has
}

// New returns the Maintainer of a session.
func New(env *Env) Maintainer { return Maintainer{env: env} }

// bind binds a view's query for its owner, who must be the current role.
func (m Maintainer) bind(snapshot catalog.Snapshot, view *desc.Relation) (*bind.Binder, *logical.Query, error) {
	b := m.env.Binder("", snapshot)
	b.RowSecurityOff, b.Unforced = false, false
	query, err := b.MaintainedQuery(view)
	if err == nil {
		err = introspect.New(m.env.Env).CheckPrivileges(snapshot, query.Needs)
	}
	return b, query, err
}

func (m Maintainer) compile(snapshot catalog.Snapshot, view *desc.Relation, env *op.Env) (*dataflow.Circuit, error) {
	b, query, err := m.bind(snapshot, view)
	if err != nil {
		return nil, err
	}
	c, err := dataflow.Compile(dataflow.Env{Eval: env.Env, Txn: env.Txn, Space: env.Space, NewColumn: b.NewColumn, Immutable: b.TableScope(0, "", nil).Immutable,
		SearchDefinition: func(oid types.OID) string { return searchDefinition(snapshot, oid) },
		Plan:             func(q *logical.Query) (dataflow.Runner, error) { return m.env.PlanFragment(snapshot, q) }}, query)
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
	header, err := m.env.Txn.Latest(m.env.Context(), headerKey(state))
	if err != nil || staleReason(header.Value) != "" {
		return 0, err
	}
	view, l := snapshot.Relation(viewOID), m.env.Local()
	k := l.circuits.take(snapshot, viewOID)
	if k == nil {
		k = &compiled{asOwner: m.env.ViewOwner(snapshot, view.Owner)}
	}
	l.running++
	defer func() { l.running-- }()
	err = k.asOwner(!m.locked || k.circuit == nil || k.circuit.ReadsSettings || k.rows.HasExpressions(), func(env *op.Env) error {
		if !m.final && !env.ReadCommitted && header.Found && !header.Own && env.View.Changed(header) { // the transaction would see a mix of versions
			return concurrentMaintenance(view)
		}
		if err := m.prepare(k, snapshot, state, env); err != nil || k.circuit == nil {
			return err
		}
		err := feed(k.circuit)
		if err == nil {
			err = k.circuit.Flush()
		}
		if inserted = k.rows.Inserted; err != nil {
			return within(err, view)
		}
		return cmp.Or(m.putHeader(state, ""), k.rows.Close())
	})
	if err != nil {
		return 0, err
	} else if k.circuit != nil && k.circuit.RetainsStates && !state.Dataflow.RetainsStates {
		return inserted, m.markRetainsStates(state)
	}
	l.circuits.put(snapshot, viewOID, k)
	return inserted, nil
}

// prepare readies a circuit and its output for a run. If the query no longer fits the state, it makes the view stale instead.
func (m Maintainer) prepare(k *compiled, snapshot catalog.Snapshot, state *desc.Relation, env *op.Env) error {
	if k.circuit != nil {
		k.circuit.Reuse(env.Txn, env.Space)
		k.rows.Reopen()
		return nil
	}
	view := snapshot.Relation(state.Dataflow.View)
	c, err := m.compile(snapshot, view, env)
	if err == nil && c.Fingerprint() != state.Dataflow.Fingerprint {
		err = errRedefined
	}
	if err != nil {
		return m.Invalidate(view.OID, err)
	}
	if k.rows, err = dml.NewRowWriter(env, snapshot, view); err == nil {
		k.circuit, c.Storage, c.Output = c, kv.StorageID(state.Storage), k.rows
	}
	return err
}

func concurrentMaintenance(view *desc.Relation) error {
	return pgerr.Newf(pgerr.TRSerializationFailure, "could not serialize access due to concurrent maintenance of materialized view \"%s\"", view.Name)
}

// lock locks a view for maintenance (M2), and returns its state relation, which may be nil.
func (m Maintainer) lock(view types.OID) (catalog.Snapshot, *desc.Relation, error) {
	if !m.locked {
		if err := m.env.LockRelation(view, kv.RowExclusive); err != nil {
			return nil, nil, err
		}
	}
	for locked := types.OID(0); ; {
		snapshot, err := m.env.Catalog()
		if err != nil {
			return nil, nil, err
		}
		state := catalog.DataflowState(snapshot, view)
		if state == nil || state.OID == locked || m.locked {
			return snapshot, state, nil
		}
		locked = state.OID
		if err := m.env.LockRelation(locked, kv.ExclusiveMode); err != nil {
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
