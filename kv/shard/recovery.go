package shard

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"datapunk/cluster/rpc"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/txn"
)

const (
	askStatus    GroupMethod[commit.TxnID, commit.Status] = "shard.status"
	listPrepared GroupMethod[rpc.None, []commit.TxnID]    = "shard.prepared"

	// A decision record's key has this tag and the transaction's ID. Its value has the epoch and the secondary groups.
	decisionTag         = 'd'
	pruneDecisionsEvery = 5 * time.Second
	pruneBatch          = 4096

	// preparedName is the format of a prepared transaction's name. Its note is the primary group.
	preparedName = "%x.%x"
)

func commitKey(tag byte) []byte { return append(kv.StoragePrefix(nil, kv.CommitStorage), tag) }

func decisionKey(id commit.TxnID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(commitKey(decisionTag), id.Origin), id.Sequence)
}

func nameOf(id commit.TxnID) string { return fmt.Sprintf(preparedName, id.Origin, id.Sequence) }

func appendGroup(dst []byte, group kv.GroupID) []byte {
	return binary.BigEndian.AppendUint32(dst, uint32(group))
}

// prepared lists the store's prepared transactions. Those of the meta group are users' (S4).
func (l *leader) prepared() (list []commit.Pending) {
	if l.group == kv.MetaGroup {
		return nil
	}
	for _, stored := range l.store.Prepared() {
		p := commit.Pending{Creates: len(stored.Storages) > 0}
		if _, err := fmt.Sscanf(stored.Name, preparedName, &p.ID.Origin, &p.ID.Sequence); err == nil && len(stored.Note) == 4 {
			p.Primary = kv.GroupID(binary.BigEndian.Uint32(stored.Note))
			list = append(list, p)
		}
	}
	return list
}

// commitStore implements commit.Store.
type commitStore struct {
	*txn.Retention
	l *leader
}

func (s commitStore) Confirm(ctx context.Context, snapshot kv.Timestamp) error {
	if err := s.l.store.AwaitVisible(ctx, snapshot); err != nil {
		return err
	}
	return s.l.confirm(ctx)
}

func (s commitStore) Decision(ctx context.Context, id commit.TxnID) (commit.Epoch, bool, error) {
	e, found, err := readNumber(ctx, s.l.store, decisionKey(id))
	return commit.Epoch(e), found, err
}

// Finish ignores the caller's deadline, which a large commit may exceed at each attempt.
func (s commitStore) Finish(_ context.Context, id commit.TxnID, committed bool) (err error) {
	ctx := s.l.life
	list, name := s.l.store.Prepared(), nameOf(id)
	switch i := slices.IndexFunc(list, func(p kv.Prepared) bool { return p.Name == name }); {
	case i < 0:
	case committed:
		_, err = s.l.store.CommitPrepared(ctx, list[i].XID, nil)
	default:
		err = s.l.store.RollbackPrepared(ctx, list[i].XID)
	}
	return err
}

// update runs a transaction in one store.
func update(ctx context.Context, store kv.DB, fn func(kv.Txn) error) error {
	s := store.NewSession()
	defer s.Close()
	t := s.Begin(kv.TxnOptions{})
	if err := fn(t); err != nil {
		return err
	}
	if err := t.WaitVisible(ctx); err != nil {
		return err
	}
	_, err := t.Commit(ctx)
	return err
}

// readNumber reads the number with which a durable value begins.
func readNumber(ctx context.Context, store *txn.DB, key []byte) (n uint64, found bool, err error) {
	err = update(ctx, store, func(t kv.Txn) error {
		latest, err := t.Latest(ctx, key)
		if found = latest.Found; found && len(latest.Value) < 8 {
			return fmt.Errorf("%w: commit record %x", kv.ErrCorrupt, key)
		} else if found {
			n = binary.BigEndian.Uint64(latest.Value)
		}
		return err
	})
	return n, found, err
}

func (n *Node) handleRecovery() {
	askStatus.handle(n, func(ctx context.Context, l *leader, id commit.TxnID) (commit.Status, error) { return l.Status(ctx, id) })
	listPrepared.handle(n, func(ctx context.Context, l *leader, _ rpc.None) (ids []commit.TxnID, err error) {
		for _, p := range l.prepared() {
			ids = append(ids, p.ID)
		}
		return ids, l.confirm(ctx)
	})
}

// recoverInDoubt finishes the prepared transactions that have lost their coordinators. What fails is tried again at the next tick.
func (n *Node) recoverInDoubt(ctx context.Context) {
	n.eachLeader(ctx, func(ctx context.Context, l *leader) {
		_ = each(ctx, l.InDoubt(), func(ctx context.Context, p commit.Pending) error {
			if status, err := askStatus.Call(ctx, n, p.Primary, p.ID); err == nil && !status.Open && l.Finish(ctx, p.ID, status) == nil {
				n.Counters.Recovered.Add(1)
			}
			return nil
		})
	})
}

// InDoubt returns the number of such transactions in the groups that this node leads.
func (n *Node) InDoubt() (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.leaders {
		count += len(l.InDoubt())
	}
	return count
}

// pruneDecisions deletes the decision records that no secondary can ask for any more.
func (n *Node) pruneDecisions(ctx context.Context) {
	n.eachLeader(ctx, func(ctx context.Context, l *leader) {
		span, unreachable := kv.Span{Start: commitKey(decisionTag), End: commitKey(decisionTag + 1)}, map[kv.GroupID]bool{}
		for {
			var records kv.Batch
			err := update(ctx, l.store, func(t kv.Txn) error {
				scan := t.LatestScan(span, kv.ScanOptions{})
				err := scan.Next(ctx, &records, pruneBatch)
				if scan.Close(); err != nil {
					return err
				}
				return n.deleteFinished(ctx, t, &records, unreachable)
			})
			if err != nil || records.Len() < pruneBatch {
				return
			}
			span.Start = append(bytes.Clone(records.Key(records.Len()-1)), 0)
		}
	})
}

// deleteFinished asks the secondaries after the records have been read, when their transactions can no longer become prepared.
func (n *Node) deleteFinished(ctx context.Context, t kv.Txn, records *kv.Batch, unreachable map[kv.GroupID]bool) error {
	asked, needed := map[kv.GroupID]bool{}, map[string]bool{}
	for i := range records.Len() {
		known := true
		for id := range slices.Chunk(records.Value(i)[8:], 4) {
			group := kv.GroupID(binary.BigEndian.Uint32(id))
			if !asked[group] && !unreachable[group] {
				soon, cancel := context.WithTimeout(ctx, n.options.Election/2)
				ids, err := listPrepared.Call(soon, n, group, rpc.None{})
				cancel()
				asked[group], unreachable[group] = true, err != nil
				for _, id := range ids {
					needed[string(decisionKey(id))] = true
				}
			}
			known = known && !unreachable[group]
		}
		if known && !needed[string(records.Key(i))] {
			if err := t.Delete(records.Key(i), nil); err != nil {
				return err
			}
		}
	}
	return nil
}
