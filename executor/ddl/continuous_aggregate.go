package ddl

import (
	"errors"
	"slices"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
)

// CreateInvalidationLog creates the invalidation log of a continuous aggregate: a hidden relation in which writers
// record the time ranges that they change in the source table, so that a refresh knows what to recompute.
func (x *Executor) CreateInvalidationLog(view types.OID, feed desc.Feed) error {
	log, err := x.authorizer().tables().newRelation(types.PgToast, catalog.InvalidationLogName(view), desc.StateKind)
	if err != nil {
		return err
	}
	log.Owner, log.Replica, log.Dataflow = desc.Superuser, 'n', &desc.Dataflow{View: view, Feeds: []desc.Feed{feed}, Log: true}
	log.Depends = []desc.Need{{On: desc.ID{Class: desc.ClassRelation, OID: view}, Kind: desc.Internal}}
	return x.Writer.Put(x.Context, log)
}

// DropInvalidationLog drops the invalidation log of a continuous aggregate, after waiting for the transactions that are
// writing to it.
func (x *Executor) DropInvalidationLog(log *desc.Relation) error {
	j := x.authorizer()
	if err := j.lock(log.OID, kv.AccessExclusive); err != nil {
		return err
	}
	return j.drops().deleteObject(log.ID())
}

// OutwaitWriters waits for the transactions that are writing to some tables, and blocks nobody. It reports whether they have ended
// within the limit.
func (x *Executor) OutwaitWriters(tables []*desc.Relation, limit kv.Wait) (bool, error) {
	for _, r := range tables {
		err := x.Txn.OutwaitHolders(x.Context, x.authorizer().lockID(r.OID), kv.ShareMode, limit)
		if errors.Is(err, kv.ErrLockNotAvailable) || errors.Is(err, kv.ErrLockTimeout) {
			return false, nil
		} else if err != nil {
			return false, err
		}
	}
	return true, nil
}

// AddBucketColumn gives a continuous aggregate the hidden column for buckets that its query does not select.
func (x *Executor) AddBucketColumn(view, bucketType types.OID) error {
	if err := x.editor().changeRelation(view, func(r *desc.Relation) {
		r.Columns = append(slices.Clip(r.Columns), desc.Column{Name: desc.HiddenBucketColumn, Type: bucketType, Mod: -1, NotNull: true, Shadow: true})
	}); err != nil {
		return err
	}
	return x.authorizer().storage().checkCompression(x.Writer.Snapshot().Relation(view))
}

// UpdateParameter applies update to the latest value of an internal storage parameter; "" stands for no value. It
// checks nothing, and locks only the descriptor.
func (x *Executor) UpdateParameter(relation types.OID, name string, update func(value string) string) error {
	return x.editor().changeRelation(relation, func(r *desc.Relation) {
		var value string
		r.Options = slices.Clone(r.Options)
		if at := slices.IndexFunc(r.Options, func(o string) bool { return strings.HasPrefix(o, name+"=") }); at >= 0 {
			value = r.Options[at][len(name)+1:]
			r.Options = slices.Delete(r.Options, at, at+1)
		}
		if value = update(value); value != "" {
			r.Options = append(r.Options, name+"="+value)
		}
	})
}
