package desc

import (
	"strconv"

	"datapunk/types"
)

// The classes of subscriptions, their tables, and origins.
const (
	ClassSubscription    types.OID = 6100
	ClassSubscribedTable types.OID = 6102
	ClassOrigin          types.OID = 6000
)

// Subscription is a logical replication subscription to publications of another server (pg_subscription).
type Subscription struct {
	Plain
	Connection     string   `json:"connection"`
	Publications   []string `json:"publications"`
	Slot           *string  `json:"slot,omitempty"` // the slot on the publisher, or nil
	Enabled        bool     `json:"enabled,omitempty"`
	Binary         bool     `json:"binary,omitempty"`
	Stream         bool     `json:"stream,omitempty"`
	TwoPhase       bool     `json:"twophase,omitempty"`
	DisableOnError bool     `json:"disableonerror,omitempty"`
	Commit         string   `json:"commit,omitempty"` // synchronous_commit; "" is off
	Skip           int64    `json:"skip,omitempty"`   // the LSN of a transaction to skip

	Parallel         bool `json:"parallel,omitempty"`         // streaming = parallel
	NoOrigin         bool `json:"noorigin,omitempty"`         // origin = none
	AsTableOwner     bool `json:"astableowner,omitempty"`     // run_as_owner = false
	PasswordRequired bool `json:"passwordrequired,omitempty"` // if the owner is no superuser
	Failover         bool `json:"failover,omitempty"`
}

// ID implements Object.
func (s *Subscription) ID() ID { return ID{Class: ClassSubscription, OID: s.OID} }

// Lookup returns the subscription's name.
func (s *Subscription) Lookup() Lookup { return Lookup{Class: ClassSubscription, Name: s.Name} }

// Needs returns nil, since the publications are on another server.
func (s *Subscription) Needs() []Need { return nil }

// Copy returns a mutable copy.
func (s *Subscription) Copy() PlainObject {
	return new(*s)
}

// Origin returns the name of the replication origin that tracks the subscription's progress.
func (s *Subscription) Origin() string { return "pg_" + strconv.FormatUint(uint64(s.OID), 10) }

// SubscribedTable is a table that a subscription writes to (pg_subscription_rel).
type SubscribedTable struct {
	OID          types.OID `json:"oid"`
	Subscription types.OID `json:"subscription"`
	Relation     types.OID `json:"relation"`
	Ready        bool      `json:"ready,omitempty"` // the initial copy is complete
	From         uint64    `json:"from,omitempty"`  // the publisher's commits before this position are in the copy
}

// ID implements Object.
func (t *SubscribedTable) ID() ID { return ID{Class: ClassSubscribedTable, OID: t.OID} }

// Lookup identifies the object by subscription and table.
func (t *SubscribedTable) Lookup() Lookup {
	return PublishedIn(ClassSubscribedTable, t.Subscription, t.Relation)
}

// Needs returns nil. An entry whose table was dropped is ignored, and the next refresh of its subscription removes it.
func (t *SubscribedTable) Needs() []Need { return nil }

// Origin is a replication origin (pg_replication_origin): a server whose commits are applied here. It is a shared object.
type Origin struct {
	OID  types.OID `json:"oid"` // counts from 1; numbers are reused
	Name string    `json:"name"`
}

// ID implements Object.
func (o *Origin) ID() ID { return ID{Class: ClassOrigin, OID: o.OID} }

// Lookup returns the origin's name.
func (o *Origin) Lookup() Lookup { return Lookup{Class: ClassOrigin, Name: o.Name} }

// Needs returns nil.
func (o *Origin) Needs() []Need { return nil }
