package sink

import (
	"cmp"
	"encoding/hex"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
)

// sink is a row of datapunk_sink.sinks.
type sink struct {
	id, version, failures, position, expired int64
	roundEnd                                 int64
	name, url, server, format, slot          string
	owner, source                            types.OID
	schedule                                 time.Duration
	paused, restored, needsSnapshot          bool
	resync                                   resync

	opened *fdw.Server // the named server, when the destination was opened
}

// list returns the sinks that meet a constant condition.
func list(s ext.Session, condition string, args ...any) (found []*sink, err error) {
	if installed, err := ext.Installed(s, extension); !installed {
		return nil, err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	rows, err := s.System(`SELECT id, version, failures, position, name, url, server, format, slot, owner::oid, source::oid, schedule, paused,
		installation, needs_snapshot, expired, round_end, resync::bigint FROM datapunk_sink.sinks k WHERE `+condition, args...)
	for _, r := range rows {
		k, installation := &sink{}, ""
		if err := r.Scan(&k.id, &k.version, &k.failures, &k.position, &k.name, &k.url, &k.server, &k.format, &k.slot, &k.owner, &k.source, &k.schedule, &k.paused,
			&installation, &k.needsSnapshot, &k.expired, &k.roundEnd, &k.resync); err != nil {
			return nil, err
		}
		k.restored, found = installation != here, append(found, k)
	}
	return found, err
}

func invalid(message string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
}

// readable returns a table if the current role may read all its changes.
func readable(s ext.Session, oid types.OID) (*desc.Relation, catalog.Snapshot, error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, nil, err
	}
	table, names := snapshot.Relation(oid), s.Env().Names
	switch may, _, _ := names.Has(s.User().OID, "table", oid, 0, "SELECT"); {
	case table == nil:
		err = pgerr.New(pgerr.UndefinedTable, "the sink's table was dropped")
	case table.Kind != desc.Table && table.Maintenance() == desc.Manual && !table.Windowed() || table.Persistence != desc.Permanent || oid < desc.FirstUser:
		err = pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a permanent user table", table.Name)
	case !may:
		err = pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for table %s", table.Name)
	case !names.Readable(oid, 0):
		err = pgerr.Newf(pgerr.InsufficientPrivilege, "the changes of table \"%s\" would bypass its masks", table.Name)
	case names.Secured(oid):
		err = pgerr.Newf(pgerr.InsufficientPrivilege, "the changes of table \"%s\" would bypass its row-level security", table.Name)
	}
	return table, snapshot, err
}

func create(s ext.Session, args ext.Row) (any, error) {
	table, _, err := ext.Relation(s, args.Text(1))
	if err != nil {
		return nil, err
	}
	k := &sink{name: args.Text(0), source: table.OID, url: args.Text(2), format: args.Text(3), server: args.Text(4), needsSnapshot: args[5] != false}
	k.schedule, _ = args[6].(time.Duration)
	if k.name == "" || args[6] != nil && k.schedule < 10*time.Millisecond {
		return nil, invalid("a sink needs a name, and a schedule of at least 10 ms")
	}
	if err := k.check(s); err != nil {
		return nil, err
	}
	if taken, err := list(s, "name = $1", k.name); taken != nil || err != nil {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.DuplicateObject, "sink \"%s\" already exists", k.name))
	}
	return nil, k.insert(s)
}

// check finds the errors that need no contact with the destination, and fills in the defaults.
func (k *sink) check(s ext.Session) error {
	to, err := k.open(s.Context(), s)
	if err == nil {
		to.close()
	}
	return err
}

const slotPrefix = "datapunk_sink_"

func newSlotName(s ext.Session) string {
	unique := make([]byte, 8)
	s.Env().Random.Bytes(unique)
	return slotPrefix + hex.EncodeToString(unique)
}

// insert stores a new sink. A transaction that has written cannot create a slot, so then the job does.
func (k *sink) insert(s ext.Session) error {
	table, snapshot, err := readable(s, k.source)
	if err != nil {
		return err
	}
	if !snapshot.Role(s.User().OID).Login {
		return pgerr.New(pgerr.InsufficientPrivilege, "the owner of a sink must be able to log in")
	}
	if s.Setting("transaction_read_only") == "on" {
		return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot start to capture changes in a read-only transaction")
	}
	if err := object.LockRelations(s, table.OID); err != nil {
		return err
	}
	if err := checkLogged(s, table); err != nil {
		return err
	}
	switch k.slot = newSlotName(s); {
	case s.Env().Activity.XID(false) == 0:
		err = k.startNow(s, ext.QualifiedName(snapshot, table))
	case k.needsSnapshot:
		err = s.Install(extension)
	default:
		err = pgerr.New(pgerr.ActiveSqlTransaction, "cannot start to capture changes in a transaction that has performed writes")
	}
	if err != nil {
		return err
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	_, err = s.System(`INSERT INTO datapunk_sink.sinks (name, owner, source, url, server, format, schedule, installation, slot, position,
			needs_snapshot, expired)
		VALUES (nullif($1, ''), $2, $3, nullif($4, ''), nullif($5, ''), nullif($6, ''), $7, $8, $9, nullif($10, 0), $11, $10)`,
		k.name, s.User().OID, k.source, k.url, k.server, k.format, k.schedule, here, k.slot, k.position, k.needsSnapshot)
	return err
}

// checkLogged refuses partitions whose changes are not logged, and warns if updates would not identify their rows.
func checkLogged(s ext.Session, table *desc.Relation) error {
	if table.Kind == desc.MatView { // an incremental one only inserts and deletes whole rows
		return nil
	}
	leaves, err := s.System(`SELECT relname::text, relkind = 'r' AND relpersistence = 'p',
			relreplident = 'f' OR pg_get_replica_identity_index(oid) IS NOT NULL
		FROM pg_class WHERE relkind <> 'p' AND (oid = $1::oid OR oid IN (SELECT relid FROM pg_partition_tree($1::oid)))
		ORDER BY 2, 3, 1 LIMIT 1`, table.OID)
	for _, leaf := range leaves {
		if name, logged, identified := leaf.Text(0), leaf.Bool(1), leaf.Bool(2); !logged {
			return pgerr.Newf(pgerr.WrongObjectType, "partition \"%s\" is not a permanent user table", name)
		} else if !identified {
			e := pgerr.Newf(pgerr.Warning, "table \"%s\" has no replica identity, so its updates will lack the old row", name)
			e.Severity = "WARNING"
			s.Notice(e.WithHint("Add a primary key that is not deferrable, or set REPLICA IDENTITY FULL."))
		}
	}
	return err
}

// startNow creates the slot. A rollback does not remove that, so the extension is committed first: its launcher drops unused slots.
func (k *sink) startNow(s ext.Session, table string) error {
	err := ext.WithSession(s.Context(), s.Host(), launcher(s.Database().Name), func(other ext.Session) error { return other.Install(extension) })
	if s.Host().Jobs().Reload(); err != nil {
		return err
	}
	if err := k.createSlot(s); err != nil {
		return err
	}
	if isolation, _, _ := s.Env().Settings.Get("transaction_isolation", false); !k.needsSnapshot || isolation != "read committed" {
		return nil
	}
	rows, err := s.Run(ext.Query{SQL: "SELECT FROM " + table + " LIMIT 1"})
	k.needsSnapshot = rows > 0
	return err
}

// createSlot creates the slot unless it exists. An advisory lock protects it from dropUnusedSlots until the transaction ends.
func (k *sink) createSlot(s ext.Session) error {
	if _, err := s.System("SELECT pg_advisory_xact_lock(hashtextextended($1, 0))", k.slot); err != nil {
		return err
	}
	rows, err := s.System(`SELECT (coalesce((SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = $1),
		(pg_create_logical_replication_slot($1::name, 'pgoutput')).lsn) - '0/0')::bigint`, k.slot)
	if err == nil {
		k.position = rows[0].Int(0)
	}
	return err
}

// dropUnusedSlots removes the slots of sinks that were dropped, restarted or rolled back, or whose table is gone.
func dropUnusedSlots(s ext.Session) error {
	slots, err := s.System(`WITH own AS MATERIALIZED (SELECT slot_name::text FROM pg_replication_slots
		WHERE database = current_database() AND slot_name ~ ('^' || $1 || '[0-9a-f]{16}$') AND NOT active)
		SELECT * FROM own WHERE pg_try_advisory_xact_lock(hashtextextended(slot_name, 0))`, slotPrefix)
	for i := 0; i < len(slots) && err == nil; i++ {
		var users []*sink
		if users, err = list(s, "slot = $1 AND source IN (SELECT oid FROM pg_class)", slots[i][0]); users == nil && err == nil {
			_, err = s.System("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1", slots[i][0])
		}
	}
	return err
}

// mayManage checks that the current role has the privileges of a sink's owner, and has the jobs reloaded at commit.
func (k *sink) mayManage(s ext.Session) error {
	snapshot, err := s.Catalog()
	if err == nil && !privilege.Inherits(snapshot, s.User().OID, k.owner) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of sink %s", cmp.Or(k.name, k.slot))
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return err
}

func owned(s ext.Session, name string) (*sink, error) {
	found, err := list(s, "name = $1", name)
	if found == nil {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.UndefinedObject, "sink \"%s\" does not exist", name))
	}
	return found[0], found[0].mayManage(s)
}

func pause(s ext.Session, args ext.Row) (any, error) {
	k, err := owned(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	return s.System("UPDATE datapunk_sink.sinks SET paused = true, version = version + 1 WHERE id = $1", k.id)
}

func drop(s ext.Session, args ext.Row) (any, error) {
	k, err := owned(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	return s.System("DELETE FROM datapunk_sink.sinks WHERE id = $1", k.id)
}

func resume(s ext.Session, args ext.Row) (any, error) {
	k, err := owned(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	restart := args.Bool(1)
	if k.restored && !restart {
		return nil, errLost()
	}
	if k.url = cmp.Or(args.Text(2), k.url); args[2] != nil {
		if err := k.check(s); err != nil {
			return nil, err
		}
	}
	if restart && (k.position != 0 || k.restored) { // deletions may have been missed
		if err := k.setDiverged(s, causeRestart); err != nil {
			return nil, err
		}
	}
	here, err := ext.Installation(s, extension)
	if err != nil {
		return nil, err
	}
	return s.System(`UPDATE datapunk_sink.sinks SET paused = false, version = version + 1, failures = 0, url = $2, installation = $3,
		slot = CASE WHEN $4 THEN $5 ELSE slot END, position = CASE WHEN NOT $4 THEN position END, needs_snapshot = needs_snapshot OR $4
		WHERE id = $1`, k.id, k.url, here, restart, newSlotName(s))
}

func errLost() *pgerr.Error {
	return pgerr.New(pgerr.ObjectNotInPrerequisiteState, "the changes since this position are no longer retained").
		WithHint("Call datapunk.resume_sink with restart => true to send a new snapshot.")
}

func errGap() *pgerr.Error { return errLost().WithDetail("The table was unlogged.") }

// retained checks that the sink's slot still has what follows a position.
func (k *sink) retained(s ext.Session, position int64) (bool, error) {
	rows, err := s.System("SELECT 1 FROM pg_replication_slots WHERE slot_name = $1 AND database = current_database() AND restart_lsn <= pg_lsn($2)",
		k.slot, position)
	return rows != nil, err
}
