package shard

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"datapunk/cluster/rpc"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/shard/placement"
	"datapunk/kv/txn"
)

const (
	// flushBytes is how many bytes of deferred operations a branch buffers before it sends them.
	flushBytes = 256 << 10
	// requestBytes is the initial capacity of a request buffer.
	requestBytes = 256
)

// branch is the coordinator's handle on the part of its transaction that runs on one Raft group's leader (the
// participant). Different branches of a transaction may be used concurrently.
type branch struct {
	t     *Txn
	group kv.GroupID
	role
	id    commit.TxnID
	route Route
	// sharesTxn is set for the meta group's branch on the meta leader. Its participant then works in the session's own
	// local transaction instead of beginning another.
	sharesTxn bool
	claims    claims
	loan      int // nonzero in a worker that borrows another transaction's participant: the Loan's number
	// The first call opens the participant. From then on local points to it if it is on this node; otherwise stream is
	// the connection to it.
	local  *participant
	stream *rpc.Stream
	queue  codec
	// failure is the error that further calls return, once the participant has ended or become unreachable.
	failure error
	silent  bool // its node has not answered after a cancel
	resumes bool // it continues a participant that an earlier coordinator has suspended

	wrote, locked bool
	mayWait       bool // a buffered write may have to wait for a prepared transaction that wrote its key
	serializable  bool // its participant was opened as SERIALIZABLE
	undurable     bool
	mark          int          // the savepoint mark of the last operation
	fixed         kv.Timestamp // the snapshot of a SERIALIZABLE participant

	// If the last operation locked a row, lockedKey is its key and lockedRow its latest version. This saves the round
	// trip for the read that usually follows a lock.
	lockedKey   []byte
	lockedRow   kv.Latest
	lockedWith  kv.Strength
	lockedAhead bool // lockedKey was locked during a read, before its LockRow call
}

// role distinguishes the auxiliary branches that a transaction may have in a group, besides its ordinary one. The zero
// role is the ordinary branch, the only one that takes part in the transaction's commit.
type role struct {
	shadow   bool    // holds copies of writes to a moved shard; see moved_shard.go
	transfer bool    // writes the rows of a shard move; see move_copy.go
	replica  *leader // serves stale reads from a local replica; see replica.go
}

var errEnded = errors.New("shard: the participant has ended")

func (b *branch) opened() bool { return b.local != nil || b.stream != nil }

func (b *branch) own() bool    { return b.sharesTxn }
func (b *branch) inMeta() bool { return b.group == kv.MetaGroup && b.role == role{} }

// replaceable reports whether the participant has no state that would be lost with it, such as writes or locks. After a
// leader change a new participant can then take over, and reopen the views at their timestamps.
func (b *branch) replaceable() bool {
	return !b.wrote && !b.locked && !b.undurable && !b.serializable && len(b.claims.held) == 0 && b.group != kv.MetaGroup
}

func (b *branch) stamp(o *operation) {
	o.command, o.mark, o.loan = b.t.Command(), b.t.marks, b.loan
	b.mark, b.lockedKey = o.mark, b.lockedKey[:0]
}

// send queues an operation that has no result; it runs no later than the next call. Its failure aborts the whole
// transaction.
func (b *branch) send(o *operation) (err error) {
	if !b.opened() && b.failure == nil {
		_, err = b.call(b.t.lenient(), &operation{kind: opFlush})
	}
	switch {
	case err != nil || b.failure != nil:
	case b.local != nil && o.kind <= opDelete && o.number != 0: // it may wait for a prepared transaction
		_, err = b.call(b.t.lenient(), o)
	case b.local != nil:
		_, err = b.call(b.t.db.life, o)
	default:
		b.stamp(o)
		if b.queue.operation(o); len(b.queue.data) >= flushBytes {
			_, err = b.call(b.t.lenient(), &operation{kind: opFlush})
		}
	}
	return cmp.Or(err, b.failure)
}

// call runs an operation and waits for its result.
func (b *branch) call(ctx context.Context, o *operation) (r result, err error) {
	if err := cmp.Or(b.failure, ctx.Err()); err != nil && (o.kind != opEnd || b.failure != nil) {
		return r, err
	}
	if o.kind.readsRows() && b.opened() && b.inMeta() && !b.own() && b.serializable != b.t.serializable() {
		return r, errRetry("the isolation level has changed after the transaction began in group %d", b.group)
	}
	if o.claims = nil; len(b.claims.wanted) > 0 && o.kind.carriesClaims() {
		o.claims = b.claims.wanted
		if timeout := b.t.session.lockTimeout; timeout != nil && o.wait.Timeout == 0 {
			o.wait.Timeout = *timeout
		}
		defer func() { b.claims.settle(err == nil) }()
	}
	if b.stamp(o); b.opened() {
		if err = b.exchange(ctx, o, &r); leaderGone(err) && b.replaceable() {
			if b.disconnect(nil, false); o.kind == opCloseScan || o.kind == opCloseView { // that has ended with the participant
				return r, nil
			}
		}
	}
	if !b.opened() {
		if err = b.t.db.node.retrying(ctx, func() error { return b.open(ctx, o, &r) }); !b.opened() {
			return r, clientError(b.group, err)
		}
	}
	if b.undurable = r.undurable || b.undurable && err != nil; b.serializable && b.fixed == 0 && o.kind.readsRows() {
		b.fixed = r.snapshot
	}
	if o.kind == opCommit && errors.Is(err, rpc.ErrUnreachable) {
		b.disconnect(commit.ErrUnknown, false)
		return r, commit.ErrUnknown
	}
	switch {
	case leaderGone(err), r.broken && b.stream != nil:
		b.disconnect(clientError(b.group, err), false)
	case o.kind.ends() && !errors.Is(err, errFenced):
		b.disconnect(errEnded, true)
		return r, clientError(b.group, err)
	}
	if err != nil && (b.t.Options().Past == 0 || !errors.Is(err, kv.ErrTooOld)) {
		err = cmp.Or(ctx.Err(), clientError(b.group, err))
	}
	return r, err
}

// open starts the participant with its first operation. It can be retried after a leader change.
func (b *branch) open(ctx context.Context, o *operation, r *result) (err error) {
	t, n := b.t, b.t.db.node
	if err := t.checkFenced(b.group); err != nil {
		return err
	}
	var own txn.Participant
	var l *leader
	if b.own() {
		b.route, own = t.db.grantor.Load().leader.route(), t.local
	} else if b.replica != nil && b.replica.life.Err() == nil {
		b.route, l = b.replica.route(), b.replica
	} else if b.route, err = n.Route(ctx, b.group); err != nil {
		return err
	}
	options := t.Options()
	b.serializable = b.inMeta() && !b.own() && t.serializable()
	h := header{b.route, b.id, t.owner(), b.serializable, options.Observes, options.Deferrable, options.DeadlockAfter, b.role != role{}, b.resumes}
	if b.route.Node == n.RPC.Self() {
		b.local, err = cmp.Or(l, n.leaderAt(b.route)).open(h, own)
	} else if b.stream, err = n.RPC.OpenShared(pinned(ctx), b.route.Node, participate); err == nil {
		b.queue.data = make([]byte, 0, requestBytes)
		b.queue.header(&h)
	}
	if n.checkRoute(b.route, err) == nil {
		err = b.exchange(ctx, o, r)
	}
	if leaderGone(err) {
		b.disconnect(nil, false)
	}
	return err
}

func (b *branch) exchange(ctx context.Context, o *operation, r *result) error {
	n := b.t.db.node
	if *r = (result{}); b.local != nil {
		return n.checkRoute(b.route, b.local.execute(ctx, o, r))
	}
	n.Counters.RemoteCalls.Add(1)
	defer wait.Begin(ctx, wait.Remote).End()
	o.priority, o.clock = priorityOf(ctx), n.clock.state()
	b.queue.operation(o)
	err := b.stream.Send(b.queue.data)
	b.queue.data = reusable(b.queue.data)
	reply := codec{reading: true}
	if err == nil {
		reply.data, err = b.receive(ctx, o.kind == opRollbackTo)
		n.Counters.RemoteBytes.Add(int64(len(reply.data)))
	}
	if err == nil {
		if reply.result(r); reply.err != nil {
			err = errors.Join(rpc.ErrUnreachable, reply.err)
		} else {
			n.clock.merge(r.clock)
		}
	}
	return n.checkRoute(b.route, cmp.Or(err, n.RPC.DecodeError(r.failure)))
}

// receive waits for a reply. If ctx ends, a lock wait is cancelled, so that the transaction can continue from a
// savepoint. Any other call gets one election timeout to finish before the participant is abandoned, or with patient as
// long as it needs. A node that is silent for half of that is abandoned in any case.
func (b *branch) receive(ctx context.Context, patient bool) ([]byte, error) {
	reply, interrupted, err := b.stream.ReceiveUnless(ctx.Done())
	if !interrupted {
		return reply, err
	}
	n := b.t.db.node
	for deadline := n.now().Add(n.options.Election); interrupted && !b.silent && (patient || n.now().Before(deadline)); {
		answered, cancel := context.WithTimeout(n.life, n.options.Election/2)
		_, _ = cancelWait.Call(answered, n.RPC, b.route.Node, b.t.owner()) // repeated, since it may arrive before the request
		b.silent = answered.Err() != nil
		cancel()
		soon, cancel := context.WithTimeout(n.life, retryAfter)
		reply, interrupted, err = b.stream.ReceiveUnless(soon.Done())
		cancel()
	}
	if interrupted {
		return nil, rpc.ErrUnreachable
	}
	return reply, err
}

// disconnect drops the branch's link to its participant, and makes later calls return failure unless that is nil. reuse
// returns the RPC stream to the pool; it is allowed only if the stream no longer serves the participant.
func (b *branch) disconnect(failure error, reuse bool) {
	switch {
	case b.stream == nil:
		b.local.close()
	case reuse:
		b.stream.Release()
	default:
		b.stream.Close()
	}
	b.local, b.stream, b.queue.data, b.failure = nil, nil, nil, failure
}

// end rolls the participant back, unless it has ended or is prepared. It waits for a reply only if the participant has
// writes or locks to release. After a cancel it stops waiting once any node has been silent.
func (b *branch) end() {
	b.queue.data = b.queue.data[:0]
	switch {
	case b.stream == nil:
	case b.wrote || b.locked:
		if !slices.ContainsFunc(b.t.branches, func(other *branch) bool { return other.silent }) {
			_, _ = b.call(cmp.Or(b.t.statement(), b.t.db.uninterrupted), &operation{kind: opEnd}) // a lost participant rolls back by itself
		}
	default:
		b.queue.operation(&operation{kind: opDetach})
		b.disconnect(errEnded, b.stream.Post(b.queue.data) == nil)
	}
	b.disconnect(errEnded, false)
}

func (b *branch) lockRow(ctx context.Context, key []byte, strength kv.Strength, w kv.Wait) error {
	if b.lockedAhead && b.lockedWith == strength && bytes.Equal(key, b.lockedKey) {
		b.lockedAhead = false
		return nil
	}
	r, err := b.call(ctx, &operation{kind: opLockRow, key: key, number: uint64(strength), wait: w})
	if err == nil {
		b.noteLock(key, strength, r.latest)
	}
	return err
}

func (b *branch) noteLock(key []byte, strength kv.Strength, row kv.Latest) {
	b.locked, b.lockedAhead = true, false
	b.lockedKey, b.lockedWith, b.lockedRow = append(b.lockedKey[:0], key...), strength, row
}

func (b *branch) latest(ctx context.Context, key []byte, bucket placement.Bucket) (latest kv.Latest, err error) {
	if latest = b.lockedRow; !bytes.Equal(key, b.lockedKey) {
		var r result
		r, err = b.call(ctx, &operation{kind: opLatest, key: key, bucket: bucket})
		latest = r.latest
	}
	latest.Group = b.group
	return latest, err
}
