package locking

import (
	"datapunk/kv"
	"datapunk/kv/shard"
)

func (l Locks) id(key int64, pair bool) kv.AdvisoryID {
	return kv.AdvisoryID{Database: uint32(l.env.Database.OID), Key: key, Pair: pair}
}

func (l Locks) lock(key int64, pair, shared, session bool, wait kv.Wait) error {
	if session {
		if err := l.env.PreventOnStandby("a session-level advisory lock"); shard.NeedsLeader(err) { // also in a read-only transaction
			return err
		}
		return l.env.Locker.LockAdvisory(l.env.Context(), l.id(key, pair), shared, wait)
	}
	return l.env.Txn.LockAdvisory(l.env.Context(), l.id(key, pair), shared, wait)
}

// Lock implements function.Locks.
func (l Locks) Lock(key int64, pair, shared, session bool) error {
	return l.lock(key, pair, shared, session, kv.Wait{Timeout: l.env.LockTimeout()})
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
	was := l.env.Locker.UnlockAdvisory(l.id(key, pair), shared)
	if !was {
		mode := "ExclusiveLock"
		if shared {
			mode = "ShareLock"
		}
		l.env.Warn("you don't own a lock of type %s", mode)
	}
	return was, nil
}

// UnlockAll implements function.Locks.
func (l Locks) UnlockAll() { l.env.Locker.UnlockAllAdvisory() }
