package locking

import (
	"datapunk/kv"
	"datapunk/kv/shard"
)

func (l Locks) id(key int64, pair bool) kv.AdvisoryID {
	return kv.AdvisoryID{Database: uint32(l.s.Database().OID), Key: key, Pair: pair}
}

func (l Locks) lock(key int64, pair, shared, session bool, wait kv.Wait) error {
	if session {
		if err := l.s.PreventOnStandby("a session-level advisory lock"); shard.NeedsLeader(err) { // also in a read-only transaction
			return err
		}
		return l.s.Locker().LockAdvisory(l.s.Context(), l.id(key, pair), shared, wait)
	}
	return l.s.Txn().LockAdvisory(l.s.Context(), l.id(key, pair), shared, wait)
}

// Lock implements function.Locks.
func (l Locks) Lock(key int64, pair, shared, session bool) error {
	return l.lock(key, pair, shared, session, kv.Wait{Timeout: l.s.LockTimeout()})
}

// Try implements function.Locks.
func (l Locks) Try(key int64, pair, shared, session bool) (bool, error) {
	err := l.lock(key, pair, shared, session, kv.Wait{Policy: kv.NoWait})
	if err == kv.ErrLockNotAvailable {
		return false, nil
	}
	return err == nil, err
}

// Unlock implements function.Locks.
func (l Locks) Unlock(key int64, pair, shared bool) (bool, error) {
	was := l.s.Locker().UnlockAdvisory(l.id(key, pair), shared)
	if !was {
		mode := "ExclusiveLock"
		if shared {
			mode = "ShareLock"
		}
		l.s.Warn("you don't own a lock of type %s", mode)
	}
	return was, nil
}

// UnlockAll implements function.Locks.
func (l Locks) UnlockAll() { l.s.Locker().UnlockAllAdvisory() }
