// Package deferred queues the constraint checks and AFTER triggers that run at the end of a statement or transaction, and implements
// SET CONSTRAINTS.
package deferred

import (
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/agenda"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	// Space returns a new memory and temporary file budget, which the caller closes.
	Space func() *spill.Space
}

// Checks holds the pending checks of one session.
type Checks struct {
	// Immediate holds those of the running statement. A nested statement swaps in a queue of its own.
	Immediate agenda.Queue

	env      *Env
	deferred agenda.Queue
	timing   timing
	within   bool         // see Within
	store    agenda.Store // backs both queues
}

// Init attaches the Checks to their session.
func (d *Checks) Init(env *Env) { d.env, d.store.Space = env, env.Space }

// Pending reports whether any check waits for the commit.
func (d *Checks) Pending() bool { return !d.deferred.Empty() }

// EndStatement runs the checks of the current statement.
func (d *Checks) EndStatement() error { return d.drain(&d.Immediate, false) }

// Mark is the state at a savepoint.
type Mark struct {
	deferred agenda.Queue
	timing   timing
}

// Mark returns the current state.
func (d *Checks) Mark() Mark { return Mark{d.deferred, d.timing} }

// Movable reports whether Modes describes all of the state.
func (m Mark) Movable() bool { return m.deferred.Empty() && m.timing.replay == nil }

// Modes is the effect of SET CONSTRAINTS, for a session that moves to another node.
type Modes struct {
	Set, All bool
	Each     map[types.OID]bool
}

// Modes returns those of the Mark.
func (m Mark) Modes() Modes { return Modes{m.timing.set, m.timing.all, m.timing.each} }

// Mark returns a state without checks.
func (m Modes) Mark() Mark { return Mark{timing: timing{set: m.Set, all: m.All, each: m.Each}} }

// RollbackTo restores the state of a savepoint.
func (d *Checks) RollbackTo(m Mark) { d.deferred, d.timing = m.deferred, m.timing }

// EndTxn discards all checks and the effect of SET CONSTRAINTS.
func (d *Checks) EndTxn() {
	d.deferred, d.Immediate, d.timing = agenda.Queue{}, agenda.Queue{}, timing{}
	d.store.Close()
}

// timing is the state of SET CONSTRAINTS. It is copied on write, so that savepoints can share it.
type timing struct {
	set    bool // ALL
	all    bool // deferred
	each   map[types.OID]bool
	replay map[types.OID]op.Actions // see Replay
}

// IsDeferred reports whether a constraint's checks wait for the end of the transaction.
func (d *Checks) IsDeferred(c op.Constraint) bool {
	if suppressed, ok := d.timing.replay[c.OID]; ok {
		return suppressed&c.Action == c.Action
	}
	if !c.Deferrable {
		return false
	}
	if deferred, ok := d.timing.each[c.OID]; ok {
		return deferred
	}
	if d.timing.set {
		return d.timing.all
	}
	return c.Deferred
}

// Add queues a check for the end of the statement or of the transaction. note is its argument.
func (d *Checks) Add(duty *op.Duty, note []byte) error {
	switch {
	case !d.IsDeferred(duty.Constraint):
	case d.env.Restricted() && (d.env.Replica() || d.within || d.Replaying()): // a subscription defers the keys of a table while it acts as its owner
		return d.AddAsOwner(duty, note)
	case d.env.Restricted(): // it would run for whoever ends the transaction
		duty = &op.Duty{Env: duty.Env, Run: func([]byte) error {
			return pgerr.New(pgerr.InsufficientPrivilege, "cannot fire deferred trigger within security-restricted operation")
		}}
	default:
		return d.deferred.Add(&d.store, duty, note)
	}
	return d.Immediate.Add(&d.store, duty, note)
}

// AddAsOwner is Add for a security-restricted operation that may defer a check, which then runs restricted and as the same role.
func (d *Checks) AddAsOwner(duty *op.Duty, note []byte) error {
	if !d.IsDeferred(duty.Constraint) {
		return d.Add(duty, note)
	}
	asOwner, owner := *duty, d.env.User.OID
	run := duty.Run
	asOwner.Ahead = nil
	asOwner.Run = func(note []byte) error {
		defer d.env.AsOwner(owner)()
		return run(note)
	}
	return d.deferred.Add(&d.store, &asOwner, note)
}

// PreCommit runs the deferred checks.
func (d *Checks) PreCommit() error { return d.drain(&d.deferred, true) }

// Within runs fn with a queue of deferred checks of its own and the default timing, and then runs those checks.
func (d *Checks) Within(fn func() error) error {
	outer, within := d.Mark(), d.within
	d.deferred, d.timing, d.within = agenda.Queue{}, timing{}, true
	defer func() {
		d.RollbackTo(outer)
		d.within = within
	}()
	if err := fn(); err != nil {
		return err
	}
	return d.PreCommit()
}

// drain runs a queue, including the checks added meanwhile. With old, it skips those of dropped constraints.
func (d *Checks) drain(q *agenda.Queue, old bool) error {
	for !q.Empty() {
		duty, note, err := q.Take(&d.store)
		if err != nil {
			return err
		}
		if old && d.dropped(duty.Constraint) {
			continue
		}
		if err := d.env.Context().Err(); err != nil {
			return err
		}
		duty.Env.Context = d.env.Context()
		if duty.Ahead != nil {
			if err := duty.Ahead(q.Upcoming(duty, note)); err != nil {
				return err
			}
		}
		if err := duty.Run(note); err != nil {
			return err
		}
	}
	return nil
}

// dropped reports whether the constraint was dropped after its check was queued.
func (d *Checks) dropped(c op.Constraint) bool {
	if d.env.CatalogChanges == nil || !d.env.CatalogChanges.Dirty() || c.OID == 0 {
		return false
	}
	snapshot := d.env.CatalogChanges.Snapshot()
	if snapshot.OwningRelation(c.OID) != nil {
		return false
	}
	r := snapshot.Relation(c.Table)
	return r == nil || !slices.ContainsFunc(r.Triggers, func(oid types.OID) bool {
		return snapshot.Get(desc.ClassTrigger, oid).(*desc.TriggerDef).Constraint == c.OID
	})
}

// CheckNotInUse rejects DDL on a table that has pending trigger events, or for which inUse returns a relation.
func (d *Checks) CheckNotInUse(change logical.Utility, inUse func(types.OID) *desc.Relation) error {
	var what string
	var tables []types.OID
	switch u := change.(type) {
	case *logical.Alter:
		if u.Bound != nil {
			what, tables = "ALTER TABLE", d.altered(u)
		}
	case *logical.CreateTable:
		if u.Bound != nil {
			what, tables = "CREATE TABLE .. PARTITION OF", []types.OID{u.Parents[0].OID}
		}
	case *logical.Truncate:
		what, tables = "TRUNCATE", u.Tables
	case *logical.CreateIndex:
		what, tables = "CREATE INDEX", []types.OID{u.Table}
	case *logical.Drop:
		what = "DROP TABLE"
		for _, o := range u.Objects {
			if o.Class == desc.ClassRelation {
				tables = append(tables, o.OID)
			}
		}
	}
	for _, oid := range tables {
		if r := inUse(oid); r != nil {
			return pgerr.Newf(pgerr.ObjectInUse, "cannot %s \"%s\" because it is being used by active queries in this session", what, r.Name)
		}
	}
	for duty := range d.deferred.Duties() {
		if _, replayed := d.timing.replay[duty.Constraint.OID]; replayed && addsColumn(change) {
			continue
		}
		if duty.Constraint.Table != 0 && slices.Contains(tables, duty.Constraint.Table) {
			name := ""
			if snapshot, err := d.env.Catalog(); err != nil {
				return err
			} else if r := snapshot.Relation(duty.Constraint.Table); r != nil {
				name = r.Name
			}
			return pgerr.Newf(pgerr.ObjectInUse, "cannot %s \"%s\" because it has pending trigger events", what, name)
		}
	}
	return nil
}

// altered returns the tables that an ALTER TABLE affects, including the targets of the foreign keys that it drops.
func (d *Checks) altered(u *logical.Alter) []types.OID {
	list := []types.OID{u.Bound.OID}
	snapshot, err := d.env.Catalog()
	if err != nil {
		return list
	}
	for _, a := range u.Actions {
		drop, ok := a.(*logical.DropConstraint)
		if !ok {
			continue
		}
		for _, r := range u.Bound.InheritanceTree(snapshot) {
			list = append(list, r.OID)
		}
		for i := range u.Bound.ForeignKeys {
			if f := &u.Bound.ForeignKeys[i]; f.Name == drop.Name {
				for _, r := range snapshot.Relation(f.Target).InheritanceTree(snapshot) {
					list = append(list, r.OID)
				}
			}
		}
	}
	return list
}

// Defer defers some constraints for the rest of the transaction.
func (d *Checks) Defer(constraints []types.OID) {
	d.env.Begin()
	if !slices.ContainsFunc(constraints, func(oid types.OID) bool { return !d.timing.each[oid] }) {
		return
	}
	each := map[types.OID]bool{}
	maps.Copy(each, d.timing.each)
	for _, oid := range constraints {
		each[oid] = true
	}
	d.timing.each = each
}

// Discard removes the deferred checks of some constraints.
func (d *Checks) Discard(constraints []types.OID) error {
	var kept agenda.Queue
	for !d.deferred.Empty() {
		duty, note, err := d.deferred.Take(&d.store)
		if err == nil && !slices.Contains(constraints, duty.Constraint.OID) {
			err = kept.Add(&d.store, duty, note)
		}
		if err != nil {
			return err
		}
	}
	d.deferred = kept
	return nil
}

// SetConstraints runs SET CONSTRAINTS. Checks that become immediate run at the end of this statement.
func (d *Checks) SetConstraints(n *pg.ConstraintsSetStmt) error {
	if !d.env.InBlock() {
		d.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "SET CONSTRAINTS can only be used in transaction blocks"})
	}
	d.env.Begin()
	if len(n.Constraints) == 0 {
		d.timing = timing{set: true, all: n.Deferred, replay: d.timing.replay}
	} else {
		snapshot, err := d.env.Catalog()
		if err != nil {
			return err
		}
		each := maps.Clone(d.timing.each)
		if each == nil {
			each = map[types.OID]bool{}
		}
		for _, c := range n.Constraints {
			list, err := d.deferrable(snapshot, c.GetRangeVar(), n.Deferred)
			if err != nil {
				return err
			}
			for _, oid := range list {
				each[oid] = n.Deferred
			}
		}
		d.timing.each = each
	}
	if n.Deferred {
		return nil
	}
	var still agenda.Queue
	for all := d.deferred; !all.Empty(); {
		duty, note, err := all.Take(&d.store)
		if err != nil {
			return err
		}
		to := &d.Immediate
		if d.IsDeferred(duty.Constraint) {
			to = &still
		}
		if err := to.Add(&d.store, duty, note); err != nil {
			return err
		}
	}
	d.deferred = still
	return nil
}

// deferrable finds the deferrable constraints of a name, in the first schema of the
// search path that has a constraint of the name.
func (d *Checks) deferrable(snapshot catalog.Snapshot, name *pg.RangeVar, deferred bool) ([]types.OID, error) {
	if name.Catalogname != "" && name.Catalogname != d.env.Database.Name {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cross-database references are not implemented: \"%s.%s.%s\"", name.Catalogname, name.Schemaname, name.Relname)
	}
	path := d.env.SearchPath(snapshot, true)
	if name.Schemaname != "" {
		schema, ok := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: name.Schemaname}).(*desc.Schema)
		if !ok {
			return nil, pgerr.Newf(pgerr.InvalidSchemaName, "schema \"%s\" does not exist", name.Schemaname)
		}
		path = []types.OID{schema.OID}
	}
	for _, schema := range path {
		var list []types.OID
		found, fixed := false, false
		see := func(oid types.OID, is string, deferrable bool) {
			if is != name.Relname {
				return
			}
			found = true
			if deferrable {
				list = append(list, oid)
			} else {
				fixed = true
			}
		}
		for o := range snapshot.All(desc.ClassRelation) {
			r := o.(*desc.Relation)
			if r.Schema != schema {
				continue
			}
			for _, k := range system.NotNulls(snapshot, r) {
				see(k.OID, k.Name, false)
			}
			for i := range r.Checks {
				see(r.Checks[i].OID, r.Checks[i].Name, false)
			}
			for i := range r.Uniques {
				see(r.Uniques[i].OID, r.Uniques[i].Name, r.Uniques[i].Deferrable)
			}
			for _, oid := range r.Triggers {
				if t := snapshot.Get(desc.ClassTrigger, oid).(*desc.TriggerDef); t.Constraint != 0 {
					see(t.Constraint, t.Name, t.Deferrable)
				}
			}
			for i := range r.ForeignKeys {
				see(r.ForeignKeys[i].OID, r.ForeignKeys[i].Name, r.ForeignKeys[i].Deferrable)
			}
		}
		if fixed && deferred {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "constraint \"%s\" is not deferrable", name.Relname)
		}
		if found {
			return withPartitions(snapshot, list), nil
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" does not exist", name.Relname)
}

// withPartitions adds to constraints of partitioned tables those of their partitions.
func withPartitions(snapshot catalog.Snapshot, list []types.OID) []types.OID {
	parts := map[types.OID][]types.OID{}
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		for i := range r.Uniques {
			parts[r.Uniques[i].Parent] = append(parts[r.Uniques[i].Parent], r.Uniques[i].OID)
		}
		for i := range r.ForeignKeys {
			parts[r.ForeignKeys[i].Parent] = append(parts[r.ForeignKeys[i].Parent], r.ForeignKeys[i].OID)
		}
	}
	for i := 0; i < len(list); i++ {
		list = append(list, parts[list[i]]...)
	}
	return list
}
