package ddl

import (
	"context"
	"errors"
	"iter"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/logical"
	"datapunk/types"
)

// A statement is bound before it holds its locks, and other transactions may change the catalog meanwhile. Three rules
// make that safe.
//
// Rebinding: a statement that has written nothing yet is bound again if a lock shows that it may have missed a change
// (ErrChanged).
//
// Dependency locks: a statement that adds a dependency takes a share lock on the referenced object, and DROP locks an
// object before it searches for dependents. So no dependency dangles.
//
// Version check: the catalog's writer rejects a descriptor that was copied from an outdated version
// (catalog.ConcurrentUpdateError).

// Prepare finishes setting up a new executor, and must be called right after its statement is bound. It records the
// catalog version that the statement was bound against. From then on, storing a descriptor locks the objects that it
// depends on, so that they cannot be dropped concurrently.
func (x *Executor) Prepare() *Executor {
	x.locking = &lockingWriter{Writer: x.Writer, x: x, bound: x.Writer.Snapshot(), held: map[desc.ID]bool{}}
	x.Writer = x.locking
	return x
}

// RunOrRebind runs a statement like Run, but returns ErrChanged if the catalog has changed in a way that the
// statement's binding may have missed. The caller must then bind the statement again and retry.
func (x *Executor) RunOrRebind(u logical.Utility) error {
	x.locking.canRebind = true
	own := ownTable(u)
	if err := x.editor().lockUses(slices.DeleteFunc(slices.Clone(x.Uses), func(use logical.Use) bool { return use.Relation == own })); err != nil {
		return err
	}
	return x.Run(u)
}

// ownTable returns the table whose rules or policies a statement changes, or 0. The statement locks it exclusively, and
// a weaker lock before that would let two such statements deadlock.
func ownTable(u logical.Utility) types.OID {
	if parts, ok := u.(*logical.ChangeParts); ok && parts.Bound != nil {
		return parts.Bound.OID
	}
	return 0
}

// lockUses locks the relations that a bound definition names.
func (x editor) lockUses(uses []logical.Use) error {
	for _, use := range uses {
		if use.Relation >= desc.FirstUser {
			if err := x.lock(use.Relation, kv.Mode(use.Mode)); err != nil {
				return err
			}
		}
	}
	return nil
}

// lockingWriter wraps a catalog.Writer to make concurrent DDL safe. It detects when a statement was bound against an
// outdated catalog, and locks the objects that a stored descriptor newly depends on.
type lockingWriter struct {
	catalog.Writer
	x         *Executor
	bound     catalog.Snapshot // the catalog in which the statement was bound
	canRebind bool             // the statement can still be bound again
	held      map[desc.ID]bool // the objects that the statement has locked, in any mode
	locks     int              // the number of locks taken while canRebind was true
}

// checkStale is called after each lock on an object. It returns ErrChanged if the catalog has changed since the
// statement was bound, in a way that may affect it. waited is true if the lock was not granted at once.
func (w *lockingWriter) checkStale(id desc.ID, waited bool) error {
	if !w.canRebind {
		return nil
	}
	w.locks++
	now := w.Snapshot()
	if now.Version() != w.bound.Version() && (waited || w.locks == 1 || now.Get(id.Class, id.OID) != w.bound.Get(id.Class, id.OID)) {
		return ErrChanged
	}
	return nil
}

func (w *lockingWriter) Lock(ctx context.Context, id desc.ID) error {
	if err := w.Writer.Lock(ctx, id); err != nil {
		return err
	}
	return w.checkStale(id, false)
}

func (w *lockingWriter) Delete(ctx context.Context, id desc.ID) error {
	w.canRebind = false
	return w.Writer.Delete(ctx, id)
}

func (w *lockingWriter) Put(ctx context.Context, o desc.Object) error {
	before := w.x.editor().object(o.ID())
	if _, table := o.(*desc.Relation); w.canRebind && before != nil && !table {
		// Taking the lock is the last chance to return ErrChanged. Relations are exempt: the statement may already have
		// written their rows, so it cannot start over.
		if err := w.Lock(ctx, o.ID()); err != nil {
			return err
		}
	}
	w.canRebind = false
	if r, ok := o.(*desc.Relation); ok && before == nil {
		if err := w.x.editor().lockNew(r); err != nil {
			return err
		}
	}
	var had map[desc.ID]bool
	for id := range neededBy(o) {
		if had == nil {
			had = map[desc.ID]bool{}
			for id := range neededBy(before) {
				had[id] = true
			}
		}
		if !had[id] {
			had[id] = true
			if err := w.lockDependency(id); err != nil {
				return err
			}
		}
	}
	return w.Writer.Put(ctx, o)
}

// neededBy yields the droppable objects and roles that o depends on. o may be nil.
func neededBy(o desc.Object) iter.Seq[desc.ID] {
	return func(yield func(desc.ID) bool) {
		if o == nil {
			return
		}
		self := o.ID()
		for _, n := range o.Needs() {
			if n.On.OID >= desc.FirstUser && (n.On.Class != self.Class || n.On.OID != self.OID) && !yield(n.On) {
				return
			}
		}
		for role := range desc.RolesOf(o) {
			if role >= desc.FirstUser && !yield(desc.ID{Class: desc.ClassRole, OID: role}) {
				return
			}
		}
	}
}

// lockDependency locks a referenced object, and checks that it has not been dropped or its columns changed since
// binding.
func (w *lockingWriter) lockDependency(needed desc.ID) error {
	id := descriptorOf(w.bound, needed)
	if w.bound.Get(id.Class, id.OID) == nil { // created by this statement
		return nil
	}
	before := w.x.editor().object(id)
	if !w.held[id] {
		if err := w.x.editor().lockObject(id, kv.AccessShare); err != nil {
			return err
		}
	}
	switch now := w.x.editor().object(id).(type) {
	case nil:
		return w.x.editor().droppedError(id)
	case *desc.Relation:
		old := before.(*desc.Relation).Columns
		if !slices.EqualFunc(old, now.Columns[:min(len(old), len(now.Columns))], sameValues) {
			return catalog.ConcurrentUpdateError()
		}
	}
	return nil
}

// droppedError returns the error for an object that was dropped after the statement was bound.
func (x editor) droppedError(id desc.ID) error {
	switch was := x.locking.bound.Get(id.Class, id.OID).(type) {
	case nil:
		return catalog.ConcurrentUpdateError()
	case *desc.Relation:
		return pgerr.Newf(pgerr.UndefinedTable, "relation \"%s\" does not exist", was.Name)
	default:
		return pgerr.Newf(pgerr.UndefinedObject, "\"%s\" was concurrently dropped", was.Lookup().Name)
	}
}

// sameValues reports whether two versions of a column have the same type and are both live or both dropped.
func sameValues(a, b desc.Column) bool {
	return a.Type == b.Type && a.Mod == b.Mod && a.Dropped == b.Dropped
}

// descriptorOf returns the object whose descriptor contains id: the table of a column, the element type of an array
// type, or the relation of a row type.
func descriptorOf(c catalog.Snapshot, id desc.ID) desc.ID {
	id.Sub = 0
	if id.Class != desc.ClassType {
		return id
	}
	t := c.Type(id.OID)
	if t != nil && t.IsArray() {
		t = t.Elem
	}
	switch {
	case t == nil:
		return id
	case t.Kind == types.Composite:
		return desc.ID{Class: desc.ClassRelation, OID: t.Rel}
	}
	return desc.ID{Class: desc.ClassType, OID: t.OID}
}

// lockNew locks a relation that the statement creates. No other transaction knows it, so this never waits.
func (x editor) lockNew(r *desc.Relation) error {
	object := kv.ObjectID{Database: uint32(x.Database), Class: uint32(desc.ClassRelation), Object: uint32(r.OID)}
	return x.Txn.LockRelation(x.Context, object, kv.AccessExclusive, kv.Wait{Timeout: x.LockTimeout})
}

// lockObject locks an object of any class, and advances the writer to the latest catalog.
func (x editor) lockObject(id desc.ID, mode kv.Mode) error {
	if x.extending != 0 {
		if id.OID == x.extending {
			return nil
		}
		mode = kv.AccessShare
	}
	object := kv.ObjectID{Database: uint32(x.Database), Class: uint32(id.Class), Object: uint32(id.OID)}
	if id.Class == desc.ClassRole { // roles are shared by all databases
		object.Database = 0
	}
	err := x.Txn.LockRelation(x.Context, object, mode, kv.Wait{Policy: kv.Skip})
	waits := errors.Is(err, kv.ErrSkipped)
	if waits {
		err = x.Txn.LockRelation(x.Context, object, mode, kv.Wait{Timeout: x.LockTimeout})
	}
	if err == nil {
		err = x.Writer.Refresh()
	}
	if err != nil {
		return err
	}
	x.locking.held[id] = true
	return x.locking.checkStale(id, waits)
}
