// Package budget guards a node's memory, so that a statement that asks for too much fails with 53200 and the others go on.
//
// Memory that is held for long, as by sorts and hash tables, is charged to a tree of accounts, by its holder's estimate.
// Single values and the scratch space of functions are known only to Go's collector. Code that allocates a large one calls
// Check, NewClaim or Grow first (heap.go), which compare the heap with the runtime's limit (debug.SetMemoryLimit).
//
// What statements do not use is lent to caches, which return it before anybody is refused (loan.go).
//
//	Account (node, limit) ── Account (session) ── Account (statement) ── Lease (operator)
//
// Invariants:
//
//	B1  What an account uses is the sum of what its leases and its child accounts hold.
//	B2  A reservation that would exceed a limit is refused, and leaves all accounts as
//	    they were. Only small statements may overdraw the root.
//	B3  A closed account holds nothing, whatever its leases do later.
//
// An Account may be used by several goroutines, a Lease by one.
package budget

import (
	"fmt"
	"math"
	"sync/atomic"
)

// Account counts the bytes in use below one node of the tree.
type Account struct {
	parent *Account
	quota  *Account // counts in place of this one, or nil
	name   string
	limit  atomic.Int64 // 0: none
	used   atomic.Int64
	soft   atomic.Int64 // see Charge
	closed atomic.Bool
	loan   atomic.Pointer[Loan] // of a root, or nil
}

// New makes the root of a tree; a limit of 0 is none.
func New(limit int64) *Account {
	a := &Account{}
	a.SetLimit(limit)
	return a
}

// SetLimit changes the limit. What is in use beyond a lower one stays until it is released.
func (a *Account) SetLimit(limit int64) {
	a.limit.Store(limit)
	a.recall()
}

// Through returns a link below a that also charges quota, the root of another tree. So limits may overlap without being nested.
// The link only serves as a parent. Refusals by quota carry the name.
func (a *Account) Through(quota *Account, name string) *Account {
	return &Account{parent: a, quota: quota, name: name}
}

func (a *Account) counter() *Account {
	if a.quota != nil {
		return a.quota
	}
	return a
}

// Child makes an account below a, which may be nil: then it is a root without limit.
func (a *Account) Child() *Account { return &Account{parent: a} }

// Used is the bytes in use.
func (a *Account) Used() int64 { return a.used.Load() + a.soft.Load() }

// Limit is the most that may be in use, 0 for any. An account that is nil has none.
func (a *Account) Limit() int64 {
	if a == nil {
		return 0
	}
	return a.limit.Load()
}

// Exceeded is a reservation refused.
type Exceeded struct {
	Wanted, Used, Limit int64
	Name                string // of the account, if it has one
}

func (e *Exceeded) Error() string {
	return fmt.Sprintf("out of memory: %d bytes wanted, %d of %d in use", e.Wanted, e.Used, e.Limit)
}

// Reserve takes n bytes from a and all accounts above it, or returns *Exceeded.
func (a *Account) Reserve(n int64) error {
	if a.closed.Load() {
		return nil
	}
	for x := a; x != nil; x = x.parent {
		if used, limit := x.counter().used.Add(n), x.counter().limit.Load(); limit > 0 && used > limit && n > 0 && !x.lends(a, used, limit) {
			for y := a; ; y = y.parent {
				y.counter().used.Add(-n)
				if y == x {
					return &Exceeded{Wanted: n, Used: used - n, Limit: limit, Name: x.name}
				}
			}
		}
		x.recall()
	}
	return nil
}

// A statement that holds at most 1/smallShare of the node's limit may exceed that limit by 1/overdraftShare. So the
// statements that have taken the memory spill or fail, and not the short ones beside them.
const smallShare, overdraftShare = 32, 8

// lends reports whether a is the root and grants a borrower the overdraft.
func (a *Account) lends(borrower *Account, used, limit int64) bool {
	return a.parent == nil && borrower.used.Load() <= limit/smallShare && used <= limit+limit/overdraftShare
}

// Release gives n bytes back.
func (a *Account) Release(n int64) {
	if a.closed.Load() {
		return
	}
	for x := a; x != nil; x = x.parent {
		x.counter().used.Add(-n)
	}
}

// Charge adds n bytes, which may be negative, that are in use already and cannot be refused. They make leases spill
// earlier, but never cause Reserve to fail. a may be nil.
func (a *Account) Charge(n int64) {
	if a == nil || a.closed.Load() {
		return
	}
	for x := a; x != nil; x = x.parent {
		x.counter().soft.Add(n)
		x.recall()
	}
}

// Close gives back what is still held.
func (a *Account) Close() {
	if a.closed.Swap(true) {
		return
	}
	if n := a.used.Swap(0); n != 0 && a.parent != nil {
		a.parent.Release(n)
	}
	if n := a.soft.Swap(0); n != 0 {
		a.parent.Charge(-n)
	}
}

// step is the least that a lease takes from its account at once: an operator that grows
// row by row asks rarely.
const step = 64 << 10

// Lease is what one operator holds of an account.
type Lease struct {
	account *Account // nil: nothing is counted
	limit   int64    // beyond which its owner should spill, 0: never
	spare   int64    // what it may be instead while there is plenty of memory
	held    int64
	peak    int64
	grown   Growth
}

// Lease begins a lease; limit is what its owner should keep to.
func (a *Account) Lease(limit int64) Lease { return Lease{account: a, limit: limit} }

// Spare is the lease with another limit for as long as half of the memory is free.
func (l Lease) Spare(limit int64) Lease {
	l.spare = limit
	return l
}

// Over tells whether n bytes would be more than the lease's own limit, or than its share.
func (l *Lease) Over(n int64) bool {
	return l.limit > 0 && (n > l.limit && (n > l.spare || l.account.scarce()) || n > leastShare && n > l.share())
}

// Whatever its limit, a lease should keep to a part of what the others leave, so that there is some for those who come later.
const (
	shares     = 4
	leastShare = 1 << 20
)

// share returns that part.
func (l *Lease) share() int64 { return (l.account.Free() + l.held) / shares }

// Free returns the bytes that are left for a: very many if it is nil or has no limit above it.
func (a *Account) Free() int64 {
	least := int64(math.MaxInt64 / 2)
	for ; a != nil; a = a.parent {
		if limit := a.counter().limit.Load(); limit > 0 {
			if least = min(least, limit-a.counter().Used()); a.parent == nil {
				least = min(least, Spare()) // caches and scans hold memory that no account has
			}
		}
	}
	return least
}

// scarce tells whether an account, or one above it, has given away half of what it may.
func (a *Account) scarce() bool {
	for ; a != nil; a = a.parent {
		if limit := a.counter().limit.Load(); limit > 0 && a.counter().Used() > limit/2 {
			return true
		}
	}
	return false
}

// Limit is the lease's own limit, 0 for none.
func (l *Lease) Limit() int64 { return l.limit }

// Set says that n bytes are in use now. More than the lease's own limit is no error;
// more than an account has is, and more than the process has.
func (l *Lease) Set(n int64) error {
	held := (n + step - 1) / step * step
	if held == l.held {
		l.peak = max(l.peak, n)
		return nil
	}
	if l.account != nil {
		if held > l.held {
			if err := l.grown.Add(int(held - l.held)); err != nil {
				return err
			}
			if err := l.account.Reserve(held - l.held); err != nil {
				return err
			}
		} else {
			l.account.Release(l.held - held)
		}
	}
	l.held, l.peak = held, max(l.peak, n)
	return nil
}

// Peak returns the most bytes that were in use. Extensions can reach it through the public packages.
func (l *Lease) Peak() int64 { return l.peak }

// Close gives everything back.
func (l *Lease) Close() { _ = l.Set(0) }
