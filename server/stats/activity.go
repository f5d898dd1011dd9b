package stats

import (
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/kv"
	"datapunk/types/datetime"
)

// nullableTime returns a time, or null.
func nullableTime(t datetime.Timestamp) any {
	if t == 0 {
		return nil
	}
	return int64(t)
}

// waitEvents are the wait_event names of lock kinds.
var waitEvents = map[kv.LockKind]string{kv.RowLock: "tuple", kv.RelationLock: "relation", kv.AdvisoryLock: "advisory", kv.TransactionLock: "virtualxid"}

// Activity implements pg_stat_get_activity. Details of other roles' sessions need pg_read_all_stats.
func (x *Reader) Activity(arg any) [][]any {
	snapshot, err := x.s.Catalog()
	if err != nil {
		return nil
	}
	waiting, numbers := map[kv.SessionID]string{}, map[kv.SessionID]kv.XID{}
	for _, l := range x.node.DB.Locks() {
		if numbers[l.Session] = max(numbers[l.Session], l.XID); !l.Granted {
			waiting[l.Session] = waitEvents[l.Kind]
		}
	}
	snapshots := x.node.DB.Snapshots()
	var list [][]any
	for _, b := range x.s.Backends() {
		if pid, ok := arg.(int64); ok && pid != int64(b.PID) {
			continue
		}
		row := make([]any, 30)
		row[0], row[1], row[2], row[17] = b.Database, b.PID, b.Role, b.Kind
		list = append(list, row)
		v := b.Status()
		row[3] = v.application
		if !privilege.Inherits(snapshot, x.s.User().OID, b.Role) && !privilege.Inherits(snapshot, x.s.User().OID, system.ReadAllStats) {
			row[5], row[17] = "<insufficient privilege>", nil
			continue
		}
		row[4], row[5] = v.state, v.Query
		if wait := waiting[b.Locker]; wait != "" {
			row[6], row[7] = "Lock", wait
		} else if b.Sleeping.Load() > 0 {
			row[6], row[7] = "Timeout", "PgSleep"
		} else if v.state != "active" {
			row[6], row[7] = "Client", "ClientRead"
		}
		row[8], row[9], row[10], row[11] = nullableTime(v.xactStart), nullableTime(v.queryStart), nullableTime(b.Started), nullableTime(v.changed)
		if row[14] = int32(-1); v.Client.IsValid() {
			row[12], row[14] = v.Client.Addr(), int32(v.Client.Port())
			if v.hostname != "" {
				row[13] = v.hostname
			}
		}
		if n := numbers[b.Locker]; n != 0 {
			row[15] = int64(uint32(n))
		}
		if n := snapshots[b.Locker]; n != 0 {
			row[16] = int64(uint32(n))
		}
		row[18], row[25], row[27] = false, false, false
		if t := v.tls; t != nil {
			row[18], row[19], row[20], row[21] = true, t.Version, t.Cipher, t.Bits
		}
	}
	for _, p := range x.s.Peers() {
		if pid, ok := arg.(int64); !ok || pid == int64(p.PID) {
			list = append(list, p.activityRow(privilege.Inherits(snapshot, x.s.User().OID, system.ReadAllStats)))
		}
	}
	return list
}

// WaitEvents implements pg_get_wait_events. It lists the events that pg_stat_activity can show.
func WaitEvents() [][]any {
	return [][]any{
		{"Activity", "WalReceiverMain", "Following the leader of the cluster"},
		{"Activity", "WalSenderMain", "Sending the Raft log to a follower"},
		{"Client", "ClientRead", "Waiting for the client's next message"},
		{"Lock", waitEvents[kv.AdvisoryLock], "Waiting for an advisory lock"},
		{"Lock", waitEvents[kv.RelationLock], "Waiting for a lock on a relation"},
		{"Lock", waitEvents[kv.RowLock], "Waiting for a lock on a row"},
		{"Lock", waitEvents[kv.TransactionLock], "Waiting for another transaction to end"},
		{"Timeout", "PgSleep", "Sleeping in pg_sleep"},
	}
}
