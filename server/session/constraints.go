package session

import (
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/agenda"
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// timing is what SET CONSTRAINTS said in this transaction. A value is never changed,
// so that a savepoint can keep it.
type timing struct {
	set  bool // ALL
	all  bool // deferred
	each map[types.OID]bool
}

// waits tells whether a constraint's checks wait for the end of the transaction.
func (s *Session) waits(c op.Constraint) bool {
	if !c.Deferrable {
		return false
	}
	if deferred, ok := s.timing.each[c.OID]; ok {
		return deferred
	}
	if s.timing.set {
		return s.timing.all
	}
	return c.Deferred
}

// Deferred puts a duty off for a note (op.Session).
func (o operators) Deferred(duty *op.Duty, note []byte) error {
	s := o.s
	switch {
	case !s.waits(duty.Constraint):
	case s.acting == restricted: // it would run for whoever ends the transaction
		duty = &op.Duty{Env: duty.Env, Run: func([]byte) error {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "cannot fire deferred trigger within %s", restricted)
		}}
	default:
		return s.deferred.Add(&s.agendas, duty, note)
	}
	return s.atEnd.Add(&s.agendas, duty, note)
}

// finishStatement does what was left to the end of the statement.
func (s *Session) finishStatement() error { return s.workOff(&s.atEnd, false) }

// checkDeferred makes the checks that have waited for the end of the transaction.
func (s *Session) checkDeferred() error { return s.workOff(&s.deferred, true) }

// workOff runs the duties of a queue, also those that they add. The constraints of old ones may be gone.
func (s *Session) workOff(q *agenda.Queue, old bool) error {
	for !q.Empty() {
		duty, note, err := q.Take(&s.agendas)
		if err != nil {
			return err
		}
		if old && s.dropped(duty.Constraint) {
			continue
		}
		if err := s.env.Context.Err(); err != nil {
			return err
		}
		duty.Env.Context = s.env.Context
		if err := duty.Run(note); err != nil {
			return err
		}
	}
	return nil
}

// dropped tells a constraint that is no more since a check was put off.
func (s *Session) dropped(c op.Constraint) bool {
	if s.writer == nil || !s.writer.Dirty() || c.OID == 0 {
		return false
	}
	snapshot := s.writer.Snapshot()
	if snapshot.Holder(c.OID) != nil {
		return false
	}
	r := snapshot.Relation(c.Table)
	return r == nil || !slices.ContainsFunc(r.Triggers, func(oid types.OID) bool {
		return snapshot.Get(desc.ClassTrigger, oid).(*desc.TriggerDef).Constraint == c.OID
	})
}

// unchecked refuses to change a table that a query under way reads or changes, or some of whose
// rows wait to be checked.
func (s *Session) unchecked(change logical.Utility) error {
	var what string
	var tables []types.OID
	switch u := change.(type) {
	case *logical.Alter:
		if u.Bound != nil {
			what, tables = "ALTER TABLE", s.altered(u)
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
	for _, x := range s.active {
		for _, oid := range tables {
			if r := x.catalog.Relation(oid); r != nil && x.uses(oid) {
				return pgerr.Newf(pgerr.ObjectInUse, "cannot %s \"%s\" because it is being used by active queries in this session", what, r.Name)
			}
		}
	}
	for duty := range s.deferred.Duties() {
		if duty.Constraint.Table != 0 && slices.Contains(tables, duty.Constraint.Table) {
			name := ""
			if snapshot, err := s.snapshot(); err != nil {
				return err
			} else if r := snapshot.Relation(duty.Constraint.Table); r != nil {
				name = r.Name
			}
			return pgerr.Newf(pgerr.ObjectInUse, "cannot %s \"%s\" because it has pending trigger events", what, name)
		}
	}
	return nil
}

// uses tells whether a query reads or changes a relation.
func (x *execution) uses(oid types.OID) bool {
	is := func(u logical.Use) bool { return u.Relation == oid }
	return slices.ContainsFunc(x.plan.Uses, is) || slices.ContainsFunc(x.parts, is) || x.entered != nil && x.entered.list[oid]
}

// altered are the tables that an ALTER TABLE changes: also those to which a foreign key points that
// it drops.
func (s *Session) altered(u *logical.Alter) []types.OID {
	list := []types.OID{u.Bound.OID}
	snapshot, err := s.snapshot()
	if err != nil {
		return list
	}
	for _, a := range u.Actions {
		drop, ok := a.(*logical.DropConstraint)
		if !ok {
			continue
		}
		for _, r := range u.Bound.Family(snapshot) {
			list = append(list, r.OID)
		}
		for i := range u.Bound.ForeignKeys {
			if f := &u.Bound.ForeignKeys[i]; f.Name == drop.Name {
				for _, r := range snapshot.Relation(f.Target).Family(snapshot) {
					list = append(list, r.OID)
				}
			}
		}
	}
	return list
}

// Defer implements subscriber.Session.
func (s *Session) Defer(constraints []types.OID) {
	s.begin()
	if !slices.ContainsFunc(constraints, func(oid types.OID) bool { return !s.timing.each[oid] }) {
		return
	}
	each := map[types.OID]bool{}
	maps.Copy(each, s.timing.each)
	for _, oid := range constraints {
		each[oid] = true
	}
	s.timing.each = each
}

// DiscardChecks implements subscriber.Session.
func (s *Session) DiscardChecks(constraints []types.OID) error {
	var kept agenda.Queue
	for !s.deferred.Empty() {
		duty, note, err := s.deferred.Take(&s.agendas)
		if err == nil && !slices.Contains(constraints, duty.Constraint.OID) {
			err = kept.Add(&s.agendas, duty, note)
		}
		if err != nil {
			return err
		}
	}
	s.deferred = kept
	return nil
}

// setConstraints runs SET CONSTRAINTS: the checks that wait no longer are made at the
// end of this statement.
func (s *Session) setConstraints(n *pg.ConstraintsSetStmt) error {
	if !s.inBlock() {
		s.notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.NoActiveSqlTransaction, Message: "SET CONSTRAINTS can only be used in transaction blocks"})
	}
	s.begin()
	if len(n.Constraints) == 0 {
		s.timing = timing{set: true, all: n.Deferred}
	} else {
		snapshot, err := s.snapshot()
		if err != nil {
			return err
		}
		each := maps.Clone(s.timing.each)
		if each == nil {
			each = map[types.OID]bool{}
		}
		for _, c := range n.Constraints {
			list, err := s.deferrable(snapshot, c.GetRangeVar(), n.Deferred)
			if err != nil {
				return err
			}
			for _, oid := range list {
				each[oid] = n.Deferred
			}
		}
		s.timing.each = each
	}
	if n.Deferred {
		return nil
	}
	var still agenda.Queue
	for all := s.deferred; !all.Empty(); {
		duty, note, err := all.Take(&s.agendas)
		if err != nil {
			return err
		}
		to := &s.atEnd
		if s.waits(duty.Constraint) {
			to = &still
		}
		if err := to.Add(&s.agendas, duty, note); err != nil {
			return err
		}
	}
	s.deferred = still
	return nil
}

// deferrable finds the deferrable constraints of a name, in the first schema of the
// search path that has a constraint of the name.
func (s *Session) deferrable(snapshot catalog.Snapshot, name *pg.RangeVar, deferred bool) ([]types.OID, error) {
	if name.Catalogname != "" && name.Catalogname != s.database.Name {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cross-database references are not implemented: \"%s.%s.%s\"", name.Catalogname, name.Schemaname, name.Relname)
	}
	path := s.searchPath(snapshot, true)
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
			return withParts(snapshot, list), nil
		}
	}
	return nil, pgerr.Newf(pgerr.UndefinedObject, "constraint \"%s\" does not exist", name.Relname)
}

// withParts adds to constraints of partitioned tables those of their partitions.
func withParts(snapshot catalog.Snapshot, list []types.OID) []types.OID {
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
