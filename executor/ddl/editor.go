package ddl

import (
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/store"
	"datapunk/executor/backfill"
	"datapunk/executor/largeobject"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// editor locks objects, reserves names, replaces descriptors and sends notices. It checks no privileges.
type editor struct{ *Executor }

// noticeSkipped sends the notice of IF EXISTS for a missing object. what is its description, or a whole message.
func (x editor) noticeSkipped(what string) {
	if !strings.Contains(what, " does not exist") {
		what += " does not exist"
	}
	x.notice(pgerr.SuccessfulCompletion, "%s, skipping", what)
}

// changeRelation replaces a relation by a changed copy.
func (x editor) changeRelation(oid types.OID, fn func(*desc.Relation)) error {
	if err := x.Writer.Lock(x.Context, desc.ID{Class: desc.ClassRelation, OID: oid}); err != nil {
		return err
	}
	r := x.Writer.Snapshot().Relation(oid)
	if r == nil {
		return catalog.ConcurrentUpdateError()
	}
	r = r.Clone()
	fn(r)
	return x.Writer.Put(x.Context, r)
}

// lockSequences locks and returns the sequences that a table owns.
func (x editor) lockSequences(table types.OID) (list []types.OID, err error) {
	owned := func(id desc.ID) bool {
		q, ok := x.object(id).(*desc.Relation)
		return ok && q.Owned != nil && q.Owned.OID == table
	}
	for _, d := range x.Writer.Snapshot().Dependents(desc.ID{Class: desc.ClassRelation, OID: table}) {
		if !owned(d) {
			continue
		}
		if err := x.lock(d.OID, kv.AccessExclusive); err != nil {
			return nil, err
		}
		if owned(d) { // recheck under the lock
			list = append(list, d.OID)
		}
	}
	return list, nil
}

func (x editor) notice(code pgerr.Code, format string, args ...any) {
	e := pgerr.Newf(code, format, args...)
	e.Severity = "NOTICE"
	x.Notice(e)
}

// lock locks a relation, see lockObject.
func (x editor) lock(oid types.OID, mode kv.Mode) error {
	return x.lockObject(desc.ID{Class: desc.ClassRelation, OID: oid}, mode)
}

// lockID returns the lock manager's identifier of a relation.
func (x editor) lockID(oid types.OID) kv.ObjectID {
	return kv.ObjectID{Database: uint32(x.Database), Class: uint32(desc.ClassRelation), Object: uint32(oid)}
}

// claimName locks a name, so that two sessions cannot create it at once, and reports whether it is taken.
func (x editor) claimName(l desc.Lookup) (taken bool, err error) {
	if l.Namespace == types.PgCatalog {
		if err := x.checkSystemName(l); err != nil {
			return false, err
		}
	}
	database := x.Database
	if store.Shared(l.Class) {
		database = 0
	}
	key := append(kv.StoragePrefix(nil, 1), 'n')
	key = strconv.AppendUint(key, uint64(database), 10)
	key = append(key, '/')
	key = strconv.AppendUint(key, uint64(l.Class), 10)
	key = append(key, '/')
	key = strconv.AppendUint(key, uint64(l.Namespace), 10)
	key = append(append(key, '/'), l.Name...)
	if err := x.Txn.LockRow(x.Context, key, kv.Exclusive, kv.Wait{Timeout: x.LockTimeout}); err != nil {
		return false, err
	}
	if err := x.Writer.Refresh(); err != nil {
		return false, err
	}
	holder := x.Writer.Snapshot().Find(l)
	// The name of the schema catalog.BuiltinSchema does not count as taken: a user's schema may reuse it.
	return holder != nil && holder.ID().OID != catalog.BuiltinSchema, nil
}

// chooseRelationName returns an unused relation name of the form table_column_suffix, truncated to 63 bytes and
// numbered if necessary (PostgreSQL's ChooseRelationName).
func (x editor) chooseRelationName(schema types.OID, first, second, suffix string, taken func(string) bool) string {
	return desc.ChooseName(first, second, suffix, func(name string) bool {
		return x.Writer.Snapshot().RelationNamed(schema, name) != nil || taken != nil && taken(name)
	})
}

func (x editor) qualified(r *desc.Relation) string {
	return (&backfill.Runner{Writer: x.Writer}).QualifiedName(r)
}

// tableError sets the schema and table fields of an error, and returns it.
func (x editor) tableError(r *desc.Relation, e *pgerr.Error) *pgerr.Error {
	return (&backfill.Runner{Writer: x.Writer}).TableError(r, e)
}

// lockPartitionTree locks a table and all its partitions exclusively.
func (x editor) lockPartitionTree(oid types.OID) error {
	if err := x.lock(oid, kv.AccessExclusive); err != nil {
		return err
	}
	if r := x.Writer.Snapshot().Relation(oid); r != nil && r.Partition != nil {
		for _, part := range r.ChildrenWithDetaching() {
			if err := x.lockPartitionTree(part); err != nil {
				return err
			}
		}
	}
	return nil
}

// lockForRemoval locks a relation that is being dropped or detached. For a partition it also locks the parent, whose
// users rely on its set of partitions, and the default partition, whose constraint changes. The users of a table with
// automatic partitions expect that set to change, so only its DDL is kept out.
func (x editor) lockForRemoval(oid types.OID) error {
	r := x.Writer.Snapshot().Relation(oid)
	if r == nil || r.Bound == nil {
		return x.lock(oid, kv.AccessExclusive)
	}
	parent := r.Parents[0]
	if err := x.lock(parent, RemovalMode(x.Writer.Snapshot(), x.Writer.Snapshot().Relation(parent))); err != nil {
		return err
	} else if err := x.lock(oid, kv.AccessExclusive); err != nil {
		return err
	}
	if now := x.Writer.Snapshot().Relation(parent); now != nil && now.Partition != nil {
		if rest := partition.Of(x.Writer.Snapshot(), now).Default; rest != 0 && rest != oid {
			return x.lock(rest, kv.AccessExclusive)
		}
	}
	return nil
}

// object returns the descriptor or comment with an ID, or nil.
func (x editor) object(id desc.ID) desc.Object {
	if of := desc.CommentedClass(id.Class); of != 0 {
		if c := x.Writer.Snapshot().Comment(desc.ID{Class: of, OID: id.OID, Sub: id.Sub}); c != nil {
			return c
		}
		return nil
	}
	return x.Writer.Snapshot().Get(id.Class, id.OID)
}

// deleteComment deletes the comment on an object or column, if there is one.
func (x editor) deleteComment(on desc.ID) error {
	if x.Writer.Snapshot().Comment(on) == nil {
		return nil
	}
	return x.Writer.Delete(x.Context, desc.CommentID(on))
}

func (x editor) changeExtension(oid types.OID, fn func(*desc.Extension) error) error {
	if err := x.Writer.Lock(x.Context, desc.ID{Class: desc.ClassExtension, OID: oid}); err != nil {
		return err
	}
	old, _ := x.Writer.Snapshot().Get(desc.ClassExtension, oid).(*desc.Extension)
	if old == nil {
		return ErrChanged
	}
	e := old.Clone()
	if err := fn(e); err != nil {
		return err
	}
	return x.Writer.Put(x.Context, e)
}

// eachChild locks each child table exclusively, and visits it unless it was dropped meanwhile.
func (x editor) eachChild(r *desc.Relation, visit func(child *desc.Relation) error) error {
	for _, oid := range r.Children {
		if err := x.lock(oid, kv.AccessExclusive); err != nil {
			return err
		}
		child := x.Writer.Snapshot().Relation(oid)
		if child == nil {
			continue
		}
		if err := visit(child); err != nil {
			return err
		}
	}
	return nil
}

// deleteGrants deletes the separately stored ACL of a dropped function or type.
func (x editor) deleteGrants(id desc.ID) error {
	id.Class = desc.GrantsClass(id.Class)
	if x.Writer.Snapshot().Get(id.Class, id.OID) == nil {
		return nil
	}
	return x.Writer.Delete(x.Context, id)
}

func (x editor) put(o desc.Object, err error) error {
	if err != nil {
		return err
	}
	return x.Writer.Put(x.Context, o)
}

func (x editor) warning(code pgerr.Code, format string, args ...any) {
	e := pgerr.Newf(code, format, args...)
	e.Severity = "WARNING"
	x.Notice(e)
}

// largeObjects opens the large objects of a database.
func (x editor) largeObjects(database types.OID) largeobject.Objects {
	return largeobject.Objects{Txn: x.Txn, Database: database, Wait: kv.Wait{Timeout: x.LockTimeout}}
}

// rejectSince is for a condition that only newer PostgreSQL versions reject. It returns e if the version that the
// session emulates (its compatibility level) includes the given change of behavior, and otherwise nil.
func (x editor) rejectSince(change compat.Change, e *pgerr.Error) error {
	if level := x.Writer.Snapshot().Level(); change.In(level) {
		return change.Hint(e, level)
	}
	return nil
}

// claimRelationName locks a relation name in a schema, and returns an error if it is taken.
func (x editor) claimRelationName(schema types.OID, name string) error {
	taken, err := x.claimName(desc.Lookup{Class: desc.ClassRelation, Namespace: schema, Name: name})
	if err == nil && taken {
		err = pgerr.Newf(pgerr.DuplicateTable, "relation \"%s\" already exists", name)
	}
	return err
}

// levelHas reports whether the PostgreSQL version that the session emulates (its compatibility level) includes the
// given change of behavior.
func (x editor) levelHas(c compat.Change) bool { return c.In(x.Writer.Snapshot().Level()) }

// copyComment stores a comment that LIKE has copied, unless it is empty.
func (x editor) copyComment(on desc.ID, text string) error {
	if text == "" {
		return nil
	}
	return x.Writer.Put(x.Context, &desc.Comment{On: on, Text: text})
}

// changeTrigger replaces a trigger by a changed copy.
func (x editor) changeTrigger(oid types.OID, fn func(*desc.TriggerDef)) error {
	id := desc.ID{Class: desc.ClassTrigger, OID: oid}
	if err := x.Writer.Lock(x.Context, id); err != nil {
		return err
	}
	t, ok := x.object(id).(*desc.TriggerDef)
	if !ok {
		return ErrChanged
	}
	t = t.Clone()
	fn(t)
	return x.Writer.Put(x.Context, t)
}

// claimTypeName locks a type name in a schema, and returns an error if it is taken.
func (x editor) claimTypeName(schema types.OID, name string) error {
	if _, err := x.claimName(desc.Lookup{Class: desc.ClassType, Namespace: schema, Name: name}); err != nil {
		return err
	}
	if t := x.Writer.Snapshot().TypeNamed(schema, name); t != nil && !t.IsArray() {
		return pgerr.Newf(pgerr.DuplicateObject, "type \"%s\" already exists", name)
	}
	return nil
}

// claimRowTypeName is claimTypeName for the row type of a new relation.
func (x editor) claimRowTypeName(schema types.OID, name string) error {
	err := x.claimTypeName(schema, name)
	if e := (*pgerr.Error)(nil); err != nil {
		if e = pgerr.Of(err); e.Code == pgerr.DuplicateObject {
			e.WithHint("A relation has an associated type of the same name, so you must use a name that doesn't conflict with any existing type.")
		}
	}
	return err
}
