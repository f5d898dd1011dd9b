package shard

import (
	"context"
	"slices"

	"datapunk/kv/shard/commit"
	"datapunk/kv/shard/placement"
)

// This file is the coordinator's side of shard ownership. A claim keeps a shard from moving while a transaction uses
// it. Claims are piggybacked on the branch's next call.

// escalateClaims is the number of claim-carrying calls after which a branch claims all the colocation's buckets in its
// group, to save round trips.
const escalateClaims = 3

// claims tracks the shards that a branch keeps from moving, with one entry per colocation in each list. The participant
// has granted those in held; those in wanted go with the next call. calls counts the calls that carried claims.
type claims struct {
	held, wanted []commit.Claim
	calls        int
}

func claimed(list []commit.Claim, colocation uint32) *placement.BucketSet {
	for i := range list {
		if list[i].Colocation == colocation {
			return &list[i].Buckets
		}
	}
	return &noBuckets
}

var noBuckets placement.BucketSet

// addClaim adds the buckets of c to the entry for its colocation in list. An existing entry keeps its older placement
// version (Moves), so that a shard move since then is still detected.
func addClaim(list []commit.Claim, c commit.Claim) []commit.Claim {
	if buckets := claimed(list, c.Colocation); buckets != &noBuckets {
		buckets.AddAll(&c.Buckets)
		return list
	}
	return append(list, c)
}

func (b *branch) claimShard(c *placement.Colocation, bucket placement.Bucket) {
	if claimed(b.claims.held, c.ID).Has(bucket) || claimed(b.claims.wanted, c.ID).Has(bucket) {
		return
	}
	var buckets placement.BucketSet
	if b.claims.calls >= escalateClaims && len(c.Stale) == 0 {
		buckets = c.Owned(b.group)
	} else {
		buckets.AddShard(c.Shards[c.Find(bucket)])
	}
	b.claimBuckets(c, buckets)
}

func (b *branch) claimBuckets(c *placement.Colocation, buckets placement.BucketSet) {
	if missing := buckets.Without(claimed(b.claims.held, c.ID)); missing.Has(placement.AnyBucket) {
		b.claims.wanted = addClaim(b.claims.wanted, commit.Claim{Colocation: c.ID, Moves: c.Moves, Buckets: missing})
	}
}

// settle is called after a call that carried the pending shard claims. It moves them to held if they were granted, and
// otherwise drops them.
func (c *claims) settle(granted bool) {
	if granted {
		c.calls++
		for _, claim := range c.wanted {
			c.held = addClaim(c.held, claim)
		}
	}
	c.wanted = c.wanted[:0]
}

// confirmClaims sends the branch's pending shard claims, if any, in a round trip of their own. It fails with
// commit.ErrMoved if a shard has left the group. b may be nil.
func (b *branch) confirmClaims(ctx context.Context) (err error) {
	if b != nil && len(b.claims.wanted) > 0 {
		_, err = b.call(ctx, &operation{kind: opFlush})
	}
	return err
}

// claim keeps buckets from moving until the transaction ends, and returns their current colocation record.
func (t *Txn) claim(ctx context.Context, colocation uint32, buckets placement.BucketSet) (c *placement.Colocation, err error) {
	err = t.reroute(ctx, func() error {
		if c = t.Placement().Colocation(colocation); c == nil {
			return errPlacementChanged()
		}
		var branches []*branch
		for group, part := range c.Partition(buckets) {
			b := t.branch(group)
			if b.claimBuckets(c, part); len(b.claims.wanted) > 0 {
				branches = append(branches, b)
			}
		}
		return each(ctx, branches, func(ctx context.Context, b *branch) error { return b.confirmClaims(ctx) })
	})
	return c, err
}

// locateClaimed is like locate, but waits until the group has confirmed that it still owns the key's shard, and follows
// a move. Writes need this, since they are buffered and could not be retried in another group later.
func (t *Txn) locateClaimed(ctx context.Context, key []byte) (at target, err error) {
	err = t.reroute(ctx, func() (err error) {
		if at, err = t.locate(ctx, key); err != nil || at.branch == nil || len(at.branch.claims.wanted) == 0 {
			return err
		}
		return at.branch.confirmClaims(t.statementContext())
	})
	return at, err
}

// reroute calls attempt, and retries it with the latest placement whenever it hits a shard that has moved.
func (t *Txn) reroute(ctx context.Context, attempt func() error) error {
	for {
		before := t.db.Placement()
		err := attempt()
		if !isMoved(err) {
			return err
		}
		if !t.db.Leads() {
			if err := t.db.catchUp(ctx); err != nil {
				return err
			}
		}
		if t.db.Placement() == before {
			return err
		}
	}
}

// BlocksMoves reports whether a shard move might have to wait for the transaction.
func (t *Txn) BlocksMoves() bool {
	return len(t.edits)+len(t.strongLocks) > 0 || slices.ContainsFunc(t.branches, func(b *branch) bool { return len(b.claims.held) > 0 })
}
