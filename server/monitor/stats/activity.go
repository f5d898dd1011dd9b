package stats

import (
	"strings"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/lock"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
)

// nullableTime returns a time, or null.
func nullableTime(t datetime.Timestamp) any {
	if t == 0 {
		return nil
	}
	return int64(t)
}

// Activity implements pg_stat_get_activity. Details of other roles' sessions need pg_read_all_stats.
func (x *Reader) Activity(arg any) [][]any {
	snapshot, err := x.env.Catalog()
	if err != nil {
		return nil
	}
	backends, locks := x.backendsAndLocks()
	waiting, numbers := map[kv.SessionID]wait.Event{}, map[kv.SessionID]kv.XID{}
	for _, l := range locks {
		if numbers[l.Session] = max(numbers[l.Session], l.XID); !l.Granted {
			waiting[l.Session] = lock.WaitEvent(l.Kind)
		}
	}
	snapshots := x.node.DB.Snapshots()
	var list [][]any
	for _, b := range backends {
		if pid, ok := arg.(int64); ok && pid != int64(b.PID) {
			continue
		}
		row := make([]any, 30)
		row[0], row[1], row[2], row[17] = b.Database, b.PID, b.Role, b.Kind
		list = append(list, row)
		v := b.Status()
		row[3] = v.application
		if !privilege.Inherits(snapshot, x.env.User.OID, b.Role) && !privilege.Inherits(snapshot, x.env.User.OID, system.ReadAllStats) {
			row[5], row[17] = "<insufficient privilege>", nil
			continue
		}
		row[4], row[5] = v.state, v.Query
		if e, ok := waiting[b.Locker]; ok { // consistent with pg_locks
			row[6], row[7] = waitName(e, snapshot.Level())
		} else if e, ok := b.waitEvent(v.state); ok {
			row[6], row[7] = waitName(e, snapshot.Level())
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
			if serial, err := numeric.Parse(t.ClientSerial); err == nil { // else there is no certificate
				row[22], row[23], row[24] = t.ClientDN, serial, t.IssuerDN
			}
		}
		if principal, ok := strings.CutPrefix(v.SystemUser, "gss:"); ok {
			row[25], row[26] = true, principal
		}
	}
	for _, p := range x.env.Peers() {
		if pid, ok := arg.(int64); !ok || pid == int64(p.PID) {
			list = append(list, p.activityRow(privilege.Inherits(snapshot, x.env.User.OID, system.ReadAllStats)))
		}
	}
	return list
}
