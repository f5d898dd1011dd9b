package stats

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Locks implements pg_lock_status. Row locks are shown while they are waited for, as in PostgreSQL.
func (x *Reader) Locks() ([][]any, error) {
	snapshot, err := x.env.Catalog()
	if err != nil {
		return nil, err
	}
	backends, locks := x.backendsAndLocks()
	pids := map[kv.SessionID]int32{}
	var list [][]any
	transaction := func(pid int32) string { return "-1/" + strconv.Itoa(int(pid)) }
	// holder returns the owner of a lock. A prepared transaction has no PID.
	prepared := map[kv.SessionID]string{}
	for _, p := range x.node.DB.Prepared() {
		prepared[p.Session] = "-1/" + strconv.FormatUint(uint64(p.XID), 10)
		list = append(list, []any{"transactionid", nil, nil, nil, nil, nil, int64(uint32(p.XID)), nil, nil, nil, prepared[p.Session], nil, "ExclusiveLock", true, false, nil})
	}
	holder := func(id kv.SessionID) (virtual string, pid any) {
		if virtual, ok := prepared[id]; ok {
			return virtual, nil
		}
		return transaction(pids[id]), pids[id]
	}
	for _, b := range backends {
		pids[b.Locker] = b.PID
		if b.Status().state != "idle" {
			list = append(list, []any{"virtualxid", nil, nil, nil, nil, transaction(b.PID), nil, nil, nil, nil, transaction(b.PID), b.PID, "ExclusiveLock", true, true, nil})
		}
	}
	for _, c := range x.env.CatalogsInUse() {
		database := x.env.Database.OID
		if system.Shared(c) {
			database = 0
		}
		list = append(list, []any{"relation", database, c, nil, nil, nil, nil, nil, nil, nil, transaction(x.env.PID), x.env.PID, kv.AccessShare.String(), true, true, nil})
	}
	numbered := map[kv.XID]bool{}
	for _, l := range locks {
		virtual, pid := holder(l.Session)
		if l.XID != 0 && !numbered[l.XID] && pid != nil {
			numbered[l.XID] = true
			list = append(list, []any{"transactionid", nil, nil, nil, nil, nil, int64(uint32(l.XID)), nil, nil, nil, virtual, pid, "ExclusiveLock", true, false, nil})
		}
		var since any
		if !l.Granted {
			since = int64(datetime.TimestampOf(time.UnixMilli(l.Since)))
		}
		row := []any{nil, nil, nil, nil, nil, nil, nil, nil, nil, nil, virtual, pid, l.Mode.String(), l.Granted, l.FastPath, since}
		switch l.Kind {
		case kv.RelationLock:
			if row[1] = types.OID(l.Object.Database); types.OID(l.Object.Class) == desc.ClassRelation {
				row[0], row[2] = "relation", types.OID(l.Object.Object)
			} else {
				row[0], row[7], row[8], row[9] = "object", types.OID(l.Object.Class), types.OID(l.Object.Object), 0
			}
		case kv.AdvisoryLock:
			sub := 1
			if l.Advisory.Pair {
				sub = 2
			}
			row[0], row[1], row[7], row[8], row[9] = "advisory", types.OID(l.Advisory.Database), types.OID(l.Advisory.Key>>32), types.OID(uint32(l.Advisory.Key)), sub
		case kv.TransactionLock:
			row[0] = "virtualxid"
			row[5], _ = holder(l.Blocker)
		case kv.RowLock:
			if l.Granted {
				continue
			}
			row[0], row[1], row[12] = "tuple", x.env.Database.OID, rowModes[l.Strength]
			for o := range snapshot.All(desc.ClassRelation) {
				if r := o.(*desc.Relation); r.Storage != 0 && (row[2] == nil || r.Index == nil) && bytes.HasPrefix(l.Key, kv.StoragePrefix(nil, kv.StorageID(r.Storage))) {
					row[2] = r.OID
				}
			}
		}
		list = append(list, row)
		if types.OID(l.Object.Database) == x.env.Database.OID {
			for _, index := range indexesLocked(snapshot, l) {
				with := slices.Clone(row)
				with[2] = index
				list = append(list, with)
			}
		}
	}
	return list, nil
}

// indexesLocked returns a table's indexes, which PostgreSQL locks as the statement that reads or changes the rows locks the table.
// Here the table's lock is enough.
func indexesLocked(snapshot catalog.Snapshot, l kv.LockInfo) []types.OID {
	if l.Kind != kv.RelationLock || types.OID(l.Object.Class) != desc.ClassRelation || !l.Granted || l.Mode > kv.RowExclusive {
		return nil
	}
	if r := snapshot.Relation(types.OID(l.Object.Object)); r != nil && r.Partition == nil {
		return r.Indexes
	}
	return nil
}

// rowModes are the modes under which PostgreSQL waits for a row.
var rowModes = map[kv.Strength]string{kv.KeyShare: "AccessShareLock", kv.Share: "RowShareLock", kv.NoKeyExclusive: "ExclusiveLock", kv.Exclusive: "AccessExclusiveLock"}
