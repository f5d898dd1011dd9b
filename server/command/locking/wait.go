package locking

import (
	"fmt"
	"strconv"

	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/kv"
)

// DescribeWait describes an awaited lock. holder is the transaction that holds it, and by its PID.
func DescribeWait(l kv.LockInfo, holder kv.XID, by int32) string {
	switch l.Kind {
	case kv.RelationLock:
		return fmt.Sprintf("%s on relation %d of database %d", l.Mode, l.Object.Object, l.Object.Database)
	case kv.AdvisoryLock:
		sub := 1
		if l.Advisory.Pair {
			sub = 2
		}
		return fmt.Sprintf("%s on advisory lock [%d,%d,%d,%d]", l.Mode, l.Advisory.Database, uint32(l.Advisory.Key>>32), uint32(l.Advisory.Key), sub)
	case kv.TransactionLock:
		return fmt.Sprintf("%s on virtual transaction -1/%d", l.Mode, by)
	}
	if holder == 0 { // it has not written
		return fmt.Sprintf("%s on virtual transaction -1/%d", kv.ShareMode, by)
	}
	return fmt.Sprintf("%s on transaction %d", kv.ShareMode, uint32(holder))
}

// WaitMessage returns the message of log_lock_waits.
func WaitMessage(w kv.LongWait, pid int32, pids map[kv.SessionID]int32) *pgerr.Error {
	holder := kv.SessionID(0)
	if len(w.Holders) > 0 {
		holder = w.Holders[0]
	}
	verb := map[kv.WaitStage]string{kv.StillWaiting: "still waiting for", kv.Acquired: "acquired", kv.Deadlocked: "detected deadlock while waiting for"}[w.Stage]
	e := &pgerr.Error{Severity: "LOG", Message: fmt.Sprintf("process %d %s %s after %.3f ms", pid, verb, DescribeWait(w.Lock, w.Holder, pids[holder]), float64(w.Took.Microseconds())/1000)}
	if w.Stage != kv.Acquired {
		what := "Process"
		if len(w.Holders) != 1 {
			what = "Processes"
		}
		list := func(ids []kv.SessionID) string {
			return textutil.Commas(ids, func(id kv.SessionID) string { return strconv.Itoa(int(pids[id])) })
		}
		e.Detail = fmt.Sprintf("%s holding the lock: %s. Wait queue: %s.", what, list(w.Holders), list(w.Queue))
	}
	return e
}
