package ddl

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// sequenceDDL creates and alters sequences, including those of serial and identity columns.
type sequenceDDL struct{ authorizer }

func (x sequenceDDL) createSequence(u *logical.CreateSequence) error {
	schema, err := x.creationSchema(u.Schema, u.Temp)
	if err != nil {
		return err
	}
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassRelation, Namespace: schema, Name: u.Name})
	if err != nil {
		return err
	}
	if taken {
		if u.IfNotExists {
			return x.skipExisting(schema, u.Name)
		}
		return pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", u.Name)
	}
	owned := u.Owned
	if owned != nil && owned.OID == 0 {
		owned = nil
	}
	q, err := x.newSequence(schema, u.Name, u.Def, owned)
	if err == nil && u.Temp {
		err = x.changeRelation(q.OID, func(q *desc.Relation) { q.Persistence = desc.Temp })
	}
	if err == nil && u.Unlogged {
		err = x.changeRelation(q.OID, func(q *desc.Relation) { q.Persistence = desc.Unlogged })
	}
	return err
}

// newSequence creates a sequence. owned is the column that owns it, or nil.
func (x sequenceDDL) newSequence(schema types.OID, name string, def desc.SequenceDef,
	owned *desc.ID) (*desc.Relation, error) {
	r, err := x.tables().newRelation(schema, name, desc.SequenceKind)
	if err != nil {
		return nil, err
	}
	r.Sequence, r.Owned = &def, owned
	return r, x.Writer.Put(x.Context, r)
}

// alterSequence runs ALTER SEQUENCE. RESTART gives the sequence new storage, so that a rollback undoes it.
func (x sequenceDDL) alterSequence(u *logical.AlterSequence) error {
	if u.Missing != "" {
		x.noticeSkipped(u.Missing)
		return nil
	}
	if err := x.lock(u.Sequence, kv.ShareRowExclusive); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(u.Sequence)
	if r == nil {
		return pgerr.Newf(pgerr.UndefinedTable, "relation with OID %d does not exist", u.Sequence)
	}
	if err := x.checkRelationOwner(r); err != nil {
		return err
	}
	if r.Sequence.Start != u.Def.Start { // START only affects later restarts
		if err := x.PinSequence(r); err != nil {
			return err
		}
	}
	r = r.Clone()
	*r.Sequence = u.Def
	if u.Owned != nil {
		if r.Owned, r.OwnedInternally = u.Owned, false; u.Owned.OID == 0 {
			r.Owned = nil
		}
	}
	if err := x.Writer.Put(x.Context, r); err != nil {
		return err
	}
	if u.Restart == nil {
		return nil
	}
	if *u.Restart < u.Def.Min {
		return pgerr.Newf(pgerr.InvalidParameterValue, "RESTART value (%d) cannot be less than MINVALUE (%d)", *u.Restart, u.Def.Min)
	}
	if *u.Restart > u.Def.Max {
		return pgerr.Newf(pgerr.InvalidParameterValue, "RESTART value (%d) cannot be greater than MAXVALUE (%d)", *u.Restart, u.Def.Max)
	}
	storage, err := x.Txn.CreateStorage(x.Context)
	if err != nil {
		return err
	}
	x.Txn.DropStorage(kv.StorageID(r.Storage))
	if err := x.changeRelation(r.OID, func(r *desc.Relation) { r.Storage = uint32(storage) }); err != nil {
		return err
	}
	return x.Env.Sequences.Set(r.OID, *u.Restart, false)
}

// addSerial links a serial or identity column to its sequence, and creates the sequence if necessary.
func (x sequenceDDL) addSerial(r *desc.Relation, number int, s *logical.Serial) error {
	c := &r.Columns[number-1]
	if s.Made == 0 {
		if err := x.serialSequence(r.Schema, r.Name, c.Name, s); err != nil {
			return err
		}
	}
	if s.Logging != 0 && r.Persistence == desc.Temp {
		return pgerr.New(pgerr.InvalidTableDefinition, "cannot set logged status of a temporary sequence")
	}
	name, err := x.serialName(r.Schema, r.Name, c.Name, s)
	if err != nil {
		return err
	}
	err = x.changeRelation(s.Made, func(q *desc.Relation) {
		q.Name = name // the statement may have dropped the sequence that had it
		q.Owner, q.Persistence = r.Owner, cmp.Or(s.Logging, r.Persistence)
		q.Owned = &desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: int16(number)}
	})
	if err != nil {
		return err
	}
	if s.Identity {
		c.Sequence = s.Made
		return nil
	}
	c.Default = nextvalOf(s.Made)
	return nil
}

// serialSequence creates the sequence of a serial or identity column, without an owning column yet.
func (x sequenceDDL) serialSequence(schema types.OID, table, column string, s *logical.Serial) error {
	name, err := x.serialName(schema, table, column, s)
	if err != nil { // addSerial fails, unless the name is free by then
		name = x.chooseRelationName(schema, table, column, "seq", nil)
	}
	q, err := x.newSequence(schema, name, s.Def, nil)
	if err == nil {
		s.Made = q.OID
	}
	return err
}

// serialName returns the name that the sequence of a serial or identity column gets now.
func (x sequenceDDL) serialName(schema types.OID, table, column string, s *logical.Serial) (string, error) {
	taken := func(name string) bool {
		r := x.Writer.Snapshot().RelationNamed(schema, name)
		return r != nil && r.OID != s.Made
	}
	if s.Name == "" {
		return desc.ChooseName(table, column, "seq", taken), nil
	} else if taken(s.Name) {
		return "", pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", s.Name)
	}
	return s.Name, nil
}
