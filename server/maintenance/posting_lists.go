package maintenance

import (
	"context"
	"errors"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/index/inverted"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// MergePostingLists merges the pending entries and the segments of GIN indexes.
func (s *Daemon) MergePostingLists(ctx context.Context) {
	e := s.Node
	for {
		due, sweep := e.ListBacklog.Await(ctx)
		if ctx.Err() != nil {
			return
		} else if sweep {
			e.addListIndexes(due)
		}
		if len(due) > 0 {
			s.mergeDue(background.Mark(ctx), due)
		}
	}
}

// mergeDue makes a pass over each of some indexes. They share a session, and so its write buffer.
func (s *Daemon) mergeDue(ctx context.Context, due map[inverted.Ref]inverted.Work) {
	e := s.Node
	session := e.DB.NewSession()
	defer session.Close()
	for ref, work := range due {
		if e.Now() < e.Tables.Rows.RetryAt(uint32(ref.Storage)) {
			continue
		}
		switch err := e.mergeInBackground(ctx, session, ref); {
		case err == nil || errors.Is(err, ErrGone):
			e.ListBacklog.Done(ref, work)
		case !errors.Is(err, kv.ErrLockNotAvailable) && !e.Follows() && ctx.Err() == nil:
			s.Logf("merging the posting lists of index %d in database %d: %v", ref.Index, ref.Database, err)
			e.Tables.Rows.BackOff(uint32(ref.Storage), e.Now()+failureBackoff)
		}
	}
}

// addListIndexes adds the indexes of the loaded catalogs that have posting lists.
func (e *Node) addListIndexes(due map[inverted.Ref]inverted.Work) {
	if e.Follows() {
		return
	}
	for _, d := range e.Catalog.Loaded() {
		snapshot, err := e.Catalog.Latest(d.OID)
		if err != nil || d.NoConnect {
			continue
		}
		for o := range snapshot.All(desc.ClassRelation) {
			if r := o.(*desc.Relation); r.Index != nil && r.Index.PostingLists {
				ref := inverted.Ref{Database: d.OID, Index: r.OID, Storage: kv.StorageID(r.Storage)}
				if _, found := due[ref]; !found {
					due[ref] = inverted.Work{}
				}
			}
		}
	}
}

// listIndex returns the committed descriptor of an index, or ErrGone if it has lost the storage.
func (e *Node) listIndex(ref inverted.Ref) (*desc.Relation, error) {
	if snapshot, err := e.Catalog.Latest(ref.Database); err == nil && !e.Follows() {
		if r := snapshot.Relation(ref.Index); r != nil && r.Storage == uint32(ref.Storage) && r.Index.PostingLists {
			return r, nil
		}
	}
	return nil, ErrGone
}

// mergeInBackground makes a pass over an index. Each step locks the table as a writer does, and gives up if it would have to
// wait. It needs no SQL session, since the terms are extracted already.
func (e *Node) mergeInBackground(ctx context.Context, s kv.Session, ref inverted.Ref) error {
	index, err := e.listIndex(ref)
	if err != nil {
		return err
	}
	noWait := kv.Wait{Policy: kv.NoWait}
	relation := func(oid types.OID) kv.ObjectID {
		return kv.ObjectID{Database: uint32(ref.Database), Class: uint32(desc.ClassRelation), Object: uint32(oid)}
	}
	return inverted.OpenLists(ref.Storage).Merge(ctx, s, &inverted.Pass{Now: e.Clock.Now(), Wait: noWait}, func(txn kv.Txn) error {
		for _, object := range []kv.ObjectID{mergeLock(ref.Database), relation(index.Index.Table), relation(index.OID)} {
			if err := txn.LockRelation(ctx, object, kv.RowExclusive, noWait); err != nil {
				return err
			}
		}
		_, err := e.listIndex(ref)
		return err
	})
}

// mergeLists makes a pass over the committed state of an index, whose table the caller has locked. It ignores an index without
// posting lists, and returns the bytes that were pending.
func (m Runner) mergeLists(ctx context.Context, index *desc.Relation, purge bool) (bytes int, err error) {
	ref := inverted.Ref{Database: m.env.Database.OID, Index: index.OID, Storage: kv.StorageID(index.Storage)}
	if _, err := m.node.listIndex(ref); err != nil {
		return 0, nil
	}
	s, pass := m.node.DB.NewSession(), inverted.Pass{Now: m.node.Clock.Now(), Purge: purge, Wait: kv.Wait{Timeout: m.env.LockTimeout()}}
	defer s.Close()
	err = inverted.OpenLists(ref.Storage).Merge(ctx, s, &pass, nil)
	return pass.Bytes, err
}

// CleanPendingList implements function.Storage.
func (m Runner) CleanPendingList(oid types.OID) (pages int64, err error) {
	if err := m.env.PreventOnStandby("gin_clean_pending_list"); err != nil {
		return 0, err
	}
	snapshot, err := m.env.Catalog()
	if err != nil {
		return 0, err
	}
	index := snapshot.Relation(oid)
	if index == nil || index.Index == nil {
		return 0, pgerr.Newf(pgerr.InternalError, "could not open relation with OID %d", oid)
	} else if err := privilege.Relation(index).Owned(snapshot, m.env.User.OID); err != nil {
		return 0, err
	}
	for _, oid := range []types.OID{index.Index.Table, oid} {
		_, _, done, err := m.open(oid, kv.RowExclusive)
		if err != nil {
			return 0, err
		}
		defer done()
	}
	const pageSize = 8192
	bytes, err := m.mergeLists(m.env.Context(), index, false)
	return int64(bytes+pageSize-1) / pageSize, err
}

// PendingRows returns the number of rows in the pending list of a GIN index, and their bytes.
func (m Runner) PendingRows(oid types.OID) (rows, bytes int64, err error) {
	index, _, done, err := m.open(oid, kv.AccessShare)
	if err != nil {
		return 0, 0, err
	}
	defer done()
	if !index.Index.PostingLists {
		return 0, 0, nil
	}
	view, err := m.env.Txn.View(m.env.Context())
	if err != nil {
		return 0, 0, err
	}
	defer view.Close()
	pending, err := inverted.OpenLists(kv.StorageID(index.Storage)).Pending(m.env.Context(), view)
	return int64(pending.Entries), int64(pending.Bytes), err
}

// DropPostingLists rebuilds a GIN index with an entry for each term, as REINDEX CONCURRENTLY would. But it waits for no snapshot,
// since the statement that has asked for it holds one in another session. After an error the replacement is dropped in the
// background, since that waits for the users of the table.
func (m Runner) DropPostingLists(ctx context.Context, index types.OID) error {
	var replacement types.OID
	err := m.InNewTxn(ctx, func(x *ddl.Executor) (err error) {
		if r := x.Writer.Snapshot().Relation(index); r == nil || !r.Index.PostingLists {
			return nil
		} else if replacement, err = authorized(x).StartReindex(index); err != nil {
			return err
		}
		r := x.Writer.Snapshot().Relation(replacement).Clone()
		r.Index.PostingLists = false
		return x.Writer.Put(ctx, r)
	})
	if err != nil || replacement == 0 {
		return err
	}
	if err = m.buildIndex(ctx, &Build{Index: replacement, Replaces: index, NoWait: true}); err == nil {
		err = m.InNewTxn(ctx, func(*ddl.Executor) error { return nil })
	}
	if err != nil {
		background.Wake(m.node.Leftovers)
	}
	return err
}
