package shard

import (
	"context"

	"datapunk/kv"
)

// Groups manages the data groups, the Raft groups that hold the shards of distributed tables, and their replicas. Only
// List and Upgrade may be called on nodes other than the meta leader. Groups are never deleted.
type Groups interface {
	// Ensure prepares the cluster for distributed tables, creates the groups that its size requires, and returns the
	// groups that should receive shards. Outside a cluster it returns only the meta group.
	Ensure(context.Context) ([]kv.GroupID, error)
	// List returns all groups, beginning with the meta group. It does not wait long for failed nodes.
	List(context.Context) ([]GroupStatus, error)
	// Plan returns the steps that would create missing groups, and spread replicas and leaders over the nodes. It
	// changes nothing.
	Plan(context.Context) ([]GroupStep, error)
	// Apply carries out a step online. bytesPerSecond throttles the copy of a replica, unless it is 0.
	Apply(ctx context.Context, step GroupStep, bytesPerSecond int64) error
}

// GroupStatus describes a Raft group's leader and replicas.
type GroupStatus struct {
	ID       kv.GroupID
	Leader   uint64 // node ID, or 0
	Replicas []ReplicaStatus
}

// ReplicaStatus describes a group's replica on a node.
type ReplicaStatus struct {
	Node            uint64
	Address, Region string
	// State is leader, follower, learner or down.
	State string
	Bytes int64 // on disk
}

// GroupStep is one rebalancing action on a group.
type GroupStep struct {
	// Action is "create group", "add replica", "remove replica", "move replica" or "move leader".
	Action   string
	Group    kv.GroupID
	From, To uint64 // node IDs, or 0
	Bytes    int64  // amount of data to copy
	Reason   string
}
