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

// Subscription follows publications of another server (pg_subscription).
type Subscription struct {
	Plain
	Connection     string   `json:"connection"`
	Publications   []string `json:"publications"`
	Slot           *string  `json:"slot,omitempty"` // the other server's; nil: none
	Enabled        bool     `json:"enabled,omitempty"`
	Binary         bool     `json:"binary,omitempty"`
	Stream         bool     `json:"stream,omitempty"`
	TwoPhase       bool     `json:"twophase,omitempty"`
	DisableOnError bool     `json:"disableonerror,omitempty"`
	Commit         string   `json:"commit,omitempty"` // synchronous_commit; "" is off
	Skip           int64    `json:"skip,omitempty"`   // the position of a transaction that is left out

	Parallel         bool `json:"parallel,omitempty"`         // streaming = parallel
	NoOrigin         bool `json:"noorigin,omitempty"`         // origin = none
	AsTableOwner     bool `json:"astableowner,omitempty"`     // run_as_owner = false
	PasswordRequired bool `json:"passwordrequired,omitempty"` // if the owner is no superuser
	Failover         bool `json:"failover,omitempty"`
}

// ID names the subscription.
func (s *Subscription) ID() ID { return ID{Class: ClassSubscription, OID: s.OID} }

// Lookup is the subscription's name.
func (s *Subscription) Lookup() Lookup { return Lookup{Class: ClassSubscription, Name: s.Name} }

// Needs is empty: what it follows is elsewhere.
func (s *Subscription) Needs() []Need { return nil }

// Copy makes a descriptor that may be changed.
func (s *Subscription) Copy() PlainObject {
	c := *s
	return &c
}

// Origin is the name of the origin that knows how far the subscription is.
func (s *Subscription) Origin() string { return "pg_" + strconv.FormatUint(uint64(s.OID), 10) }

// SubscribedTable is a table that a subscription writes to (pg_subscription_rel).
type SubscribedTable struct {
	OID          types.OID `json:"oid"`
	Subscription types.OID `json:"subscription"`
	Relation     types.OID `json:"relation"`
	Ready        bool      `json:"ready,omitempty"` // else its rows are still to be copied
	From         uint64    `json:"from,omitempty"`  // the publisher's commits before this position are in the copy
}

// ID names it.
func (t *SubscribedTable) ID() ID { return ID{Class: ClassSubscribedTable, OID: t.OID} }

// Lookup is by subscription and table.
func (t *SubscribedTable) Lookup() Lookup {
	return PublishedIn(ClassSubscribedTable, t.Subscription, t.Relation)
}

// Needs is empty. One whose table is gone counts for nothing, and goes with the next refresh of its subscription.
func (t *SubscribedTable) Needs() []Need { return nil }

// Origin stands for a server whose commits are repeated here (pg_replication_origin). It belongs to no database.
type Origin struct {
	OID  types.OID `json:"oid"` // from 1, and given again
	Name string    `json:"name"`
}

// ID names the origin.
func (o *Origin) ID() ID { return ID{Class: ClassOrigin, OID: o.OID} }

// Lookup is the origin's name.
func (o *Origin) Lookup() Lookup { return Lookup{Class: ClassOrigin, Name: o.Name} }

// Needs is empty.
func (o *Origin) Needs() []Need { return nil }
