package session

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/cursor"
	"datapunk/server/setting"
	"datapunk/sql/introspect"
	"datapunk/types"
	"datapunk/types/datetime"
)

// state is what the session and its server hold, as the views behind pg_stat_activity
// and their kin show it (function.State).
type state struct{ s *Session }

// unixEpoch is 1970-01-01 in µs since 2000-01-01.
const unixEpoch = -946684800000000

// List gives the rows of a set-returning function.
func (x state) List(source string, arg any) ([][]any, error) {
	switch source {
	case "pg_event_trigger_ddl_commands", "pg_event_trigger_dropped_objects", "pg_event_trigger_table_rewrite_oid", "pg_event_trigger_table_rewrite_reason":
		return x.s.events.Rows(source)
	case "pg_relation_is_publishable":
		snapshot, err := x.s.snapshot()
		if err != nil {
			return nil, err
		}
		if r := snapshot.Relation(types.OID(arg.(int64))); r != nil {
			return [][]any{{system.Publishable(r)}}, nil
		}
		return nil, nil
	case "pg_get_publication_tables":
		return x.published(arg)
	case "pg_stat_get_activity":
		return x.activity(arg), nil
	case "pg_stat_get_progress_info":
		return x.progress(arg.(string))
	case "pg_stat_get_backend_idset":
		var list [][]any
		for _, s := range x.sessions() {
			list = append(list, []any{s.pid})
		}
		return list, nil
	case "pg_lock_status":
		return x.locks()
	case "pg_partition_tree", "pg_partition_ancestors":
		snapshot, err := x.s.snapshot()
		if err != nil || arg == nil {
			return nil, err
		}
		oid := types.OID(arg.(int64))
		if source == "pg_partition_tree" {
			return introspect.PartitionTree(snapshot, oid), nil
		}
		var list [][]any
		for _, oid := range introspect.PartitionAncestors(snapshot, oid) {
			list = append(list, []any{oid})
		}
		return list, nil
	case "pg_cursor":
		var list [][]any
		for _, name := range slices.Sorted(maps.Keys(x.s.portals)) {
			if name == "" {
				continue
			}
			q, row := x.s.portals[name], []any{name, "", false, false, false, int64(x.s.stmtTime)}
			row[1] = q.prepared.sql
			if c := q.cursor; c != nil {
				row[2], row[3], row[4], row[5] = c.Held(), c.Options&cursor.Binary != 0, c.GoesBack(), int64(c.Made)
			}
			list = append(list, row)
		}
		return list, nil
	case "pg_prepared_statement":
		var list [][]any
		for _, name := range slices.Sorted(maps.Keys(x.s.statements)) {
			if p := x.s.statements[name]; name != "" {
				params := make([]types.OID, len(p.Params))
				for i, t := range p.Params {
					params[i] = t.OID
				}
				generic := min(p.reruns, p.runs)
				if len(p.Params) == 0 {
					generic = p.runs
				}
				list = append(list, []any{name, p.sql, int64(p.made), params, p.fromSQL, generic, p.runs - generic})
			}
		}
		return list, nil
	case "pg_prepared_xact":
		return x.s.engine.preparedRows()
	case "pg_stat_get_wal":
		return [][]any{x.s.engine.logCounters()}, nil
	case "pg_stat_get_archiver":
		return [][]any{x.s.engine.archiverRow()}, nil
	case "pg_stat_get_slru": // there are no such caches
		var list [][]any
		for _, name := range []string{"CommitTs", "MultiXactMember", "MultiXactOffset", "Notify", "Serial", "Subtrans", "Xact", "other"} {
			list = append(list, []any{name, 0, 0, 0, 0, 0, 0, 0, int64(x.s.engine.Start)})
		}
		return list, nil
	case "pg_listening_channels":
		var list [][]any
		for _, name := range x.s.notify.Channels() {
			list = append(list, []any{name})
		}
		return list, nil
	case "show_all_settings":
		return x.settings(), nil
	case "show_all_file_settings":
		return x.s.engine.Configuration.rows(), nil
	case "pg_hba_file_rules":
		return x.s.connectionRules()
	case "pg_ident_file_mappings":
		return x.s.userMaps()
	case "pg_available_extensions", "pg_available_extension_versions":
		return x.s.scripts.Available(source), nil
	case "pg_extension_update_paths":
		return x.s.scripts.UpdatePaths(arg.(string))
	case "pg_get_catalog_foreign_keys":
		return system.ForeignKeys(), nil
	case "pg_tablespace_databases":
		return x.databases(types.OID(arg.(int64)))
	case "pg_settings_get_flags":
		d := setting.Find(arg.(string))
		if d == nil {
			return nil, nil
		}
		return [][]any{{setting.Flags(d.Name)}}, nil
	case "pg_config":
		return [][]any{{"VERSION", "PostgreSQL " + setting.ServerVersion + " (Datapunk " + setting.Product + ")"}}, nil
	case "current_query":
		return [][]any{{x.s.view().query}}, nil
	}
	return nil, nil
}

// databases lists the databases in a tablespace.
func (x state) databases(tablespace types.OID) ([][]any, error) {
	snapshot, err := x.s.snapshot()
	if err != nil {
		return nil, err
	}
	warn := func(format string, args ...any) {
		e := pgerr.Newf(pgerr.Warning, format, args...)
		e.Severity = "WARNING"
		x.s.notice(e)
	}
	var list [][]any
	switch tablespace {
	case desc.DefaultSpace:
		for d := range snapshot.All(desc.ClassDatabase) {
			list = append(list, []any{d.ID().OID})
		}
	case desc.GlobalSpace:
		warn("global tablespace never has databases")
	default:
		if snapshot.Get(desc.ClassTablespace, tablespace) == nil {
			warn("%d is not a tablespace OID", tablespace)
		}
		for d := range snapshot.All(desc.ClassDatabase) {
			latest, err := x.s.engine.Catalog.Latest(d.ID().OID)
			if err != nil {
				return nil, err
			}
			for o := range latest.All(desc.ClassRelation) {
				if o.(*desc.Relation).Space == tablespace || d.(*desc.Database).Space == tablespace {
					list = append(list, []any{d.ID().OID})
					break
				}
			}
		}
	}
	return list, nil
}

// sessions lists the server's sessions by number.
func (x state) sessions() []*Session {
	x.s.engine.mu.Lock()
	defer x.s.engine.mu.Unlock()
	list := slices.Collect(maps.Values(x.s.engine.mu.sessions))
	slices.SortFunc(list, func(a, b *Session) int { return cmp.Compare(a.pid, b.pid) })
	return list
}

// shownTime is a time, or null.
func shownTime(t datetime.Timestamp) any {
	if t == 0 {
		return nil
	}
	return int64(t)
}

// waits are the words of pg_stat_activity for what a session waits for.
var waits = map[kv.LockKind]string{kv.RowLock: "tuple", kv.RelationLock: "relation", kv.AdvisoryLock: "advisory", kv.TransactionLock: "virtualxid"}

// activity is pg_stat_get_activity. Of sessions of others, only those who may read
// all statistics see more than that they are there.
func (x state) activity(arg any) [][]any {
	snapshot, err := x.s.snapshot()
	if err != nil {
		return nil
	}
	waiting, numbers := map[kv.SessionID]string{}, map[kv.SessionID]kv.XID{}
	for _, l := range x.s.engine.DB.Locks() {
		if numbers[l.Session] = max(numbers[l.Session], l.XID); !l.Granted {
			waiting[l.Session] = waits[l.Kind]
		}
	}
	snapshots := x.s.engine.DB.Snapshots()
	var list [][]any
	for _, s := range x.sessions() {
		if pid, ok := arg.(int64); ok && pid != int64(s.pid) {
			continue
		}
		row := make([]any, 30)
		row[0], row[1], row[2], row[17] = s.database.OID, s.pid, s.login.OID, s.kind
		list = append(list, row)
		v := s.view()
		row[3] = v.application
		if !privilege.Inherits(snapshot, x.s.user.OID, s.login.OID) && !privilege.Inherits(snapshot, x.s.user.OID, system.ReadAllStats) {
			row[5], row[17] = "<insufficient privilege>", nil
			continue
		}
		row[4], row[5] = v.state, v.query
		if wait := waiting[s.kv.ID()]; wait != "" {
			row[6], row[7] = "Lock", wait
		} else if s.sleeping.Load() > 0 {
			row[6], row[7] = "Timeout", "PgSleep"
		} else if v.state != "active" {
			row[6], row[7] = "Client", "ClientRead"
		}
		row[8], row[9], row[10], row[11] = shownTime(v.xactStart), shownTime(v.queryStart), shownTime(s.started), shownTime(v.changed)
		if row[14] = int32(-1); v.client.IsValid() {
			row[12], row[14] = v.client.Addr(), int32(v.client.Port())
			if v.hostname != "" {
				row[13] = v.hostname
			}
		}
		if n := numbers[s.kv.ID()]; n != 0 {
			row[15] = int64(uint32(n))
		}
		if n := snapshots[s.kv.ID()]; n != 0 {
			row[16] = int64(uint32(n))
		}
		row[18], row[25], row[27] = false, false, false
		if t := v.secured; t != nil {
			row[18], row[19], row[20], row[21] = true, t.Version, t.Cipher, t.Bits
		}
	}
	for _, p := range x.s.engine.partners() {
		if pid, ok := arg.(int64); !ok || pid == int64(p.pid) {
			list = append(list, p.activityRow(privilege.Inherits(snapshot, x.s.user.OID, system.ReadAllStats)))
		}
	}
	return list
}

// readsCatalogs lists the catalogs that the session's statements under way read. Nobody can alter one, so that they take no
// locks on them, but who looks for locks of this database finds those of his own statement in PostgreSQL.
func (s *Session) readsCatalogs() []types.OID {
	var list []types.OID
	for _, e := range s.active {
		for _, u := range e.plan.Uses {
			if u.Relation < desc.FirstUser && !slices.Contains(list, u.Relation) {
				list = append(list, u.Relation)
			}
		}
	}
	return list
}

// locks is pg_lock_status. Row locks are shown while they are waited for, as in
// PostgreSQL.
func (x state) locks() ([][]any, error) {
	snapshot, err := x.s.snapshot()
	if err != nil {
		return nil, err
	}
	pids := map[kv.SessionID]int32{}
	var list [][]any
	transaction := func(pid int32) string { return "-1/" + strconv.Itoa(int(pid)) }
	// holder is whose lock it is: of a prepared transaction, nobody's.
	prepared := map[kv.SessionID]string{}
	for _, p := range x.s.engine.DB.Prepared() {
		prepared[p.Session] = "-1/" + strconv.FormatUint(uint64(p.XID), 10)
		list = append(list, []any{"transactionid", nil, nil, nil, nil, nil, int64(uint32(p.XID)), nil, nil, nil, prepared[p.Session], nil, "ExclusiveLock", true, false, nil})
	}
	holder := func(id kv.SessionID) (virtual string, pid any) {
		if virtual, ok := prepared[id]; ok {
			return virtual, nil
		}
		return transaction(pids[id]), pids[id]
	}
	for _, s := range x.sessions() {
		pids[s.kv.ID()] = s.pid
		if s.view().state != "idle" {
			list = append(list, []any{"virtualxid", nil, nil, nil, nil, transaction(s.pid), nil, nil, nil, nil, transaction(s.pid), s.pid, "ExclusiveLock", true, true, nil})
		}
	}
	for _, c := range x.s.readsCatalogs() {
		database := x.s.database.OID
		if system.Shared(c) {
			database = 0
		}
		list = append(list, []any{"relation", database, c, nil, nil, nil, nil, nil, nil, nil, transaction(x.s.pid), x.s.pid, kv.AccessShare.String(), true, true, nil})
	}
	numbered := map[kv.XID]bool{}
	for _, l := range x.s.engine.DB.Locks() {
		virtual, pid := holder(l.Session)
		if l.XID != 0 && !numbered[l.XID] && pid != nil {
			numbered[l.XID] = true
			list = append(list, []any{"transactionid", nil, nil, nil, nil, nil, int64(uint32(l.XID)), nil, nil, nil, virtual, pid, "ExclusiveLock", true, false, nil})
		}
		var since any
		if !l.Granted {
			since = l.Since*1000 + unixEpoch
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
			row[0], row[1], row[12] = "tuple", x.s.database.OID, rowModes[l.Strength]
			for o := range snapshot.All(desc.ClassRelation) {
				if r := o.(*desc.Relation); r.Storage != 0 && bytes.HasPrefix(l.Key, kv.StoragePrefix(nil, kv.StorageID(r.Storage))) {
					row[2] = r.OID
				}
			}
		}
		list = append(list, row)
		if types.OID(l.Object.Database) == x.s.database.OID {
			for _, index := range indexesLocked(snapshot, l) {
				with := slices.Clone(row)
				with[2] = index
				list = append(list, with)
			}
		}
	}
	return list, nil
}

// indexesLocked are a table's indexes, which PostgreSQL locks as the statement that reads
// or changes the rows locks the table. Here the table's lock is enough.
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

// settings is pg_show_all_settings.
func (x state) settings() [][]any {
	var list [][]any
	all, everything := setting.All(), x.s.readsSettings()
	kinds := map[setting.Kind]string{setting.Bool: "bool", setting.Int: "integer", setting.Real: "real", setting.String: "string", setting.Enum: "enum"}
	for i := range all {
		d := &all[i]
		about := setting.Describe(d.Name)
		if about.Category == "" || !everything && setting.Private(d.Name) { // PostgreSQL shows it to SHOW alone
			continue
		}
		if d.Extension != "" && !x.s.installed(d.Extension) && !(d.Extension == hintPlan && x.s.hearsHints()) {
			continue
		}
		value := x.s.valueNow(d)
		row := []any{d.Name, value, nil, about.Category, about.Short, nil, string(d.Context), kinds[d.Kind], x.s.source(d, value), nil, nil, nil, d.Default, x.s.atStart(d), nil, nil, false}
		if d.Unit != "" {
			row[2] = d.Unit
		}
		key := strings.ToLower(d.Name)
		if entry := x.s.configured.lines[key]; everything && row[8] == fromFile {
			row[14], row[15] = entry.File, int32(entry.Line)
		}
		row[16] = x.s.configured.waiting[key]
		if about.Extra != "" {
			row[5] = about.Extra
		}
		switch d.Kind {
		case setting.Int:
			row[9], row[10] = strconv.FormatFloat(d.Min, 'f', -1, 64), strconv.FormatFloat(d.Max, 'f', -1, 64)
		case setting.Real:
			row[9], row[10] = fmt.Sprintf("%.6g", d.Min), fmt.Sprintf("%.6g", d.Max)
		}
		if d.Kind == setting.Enum {
			row[11] = d.Options
		}
		list = append(list, row)
	}
	return list
}

// backends maps the sessions of the store to those of clients.
func (x state) backends() map[kv.SessionID]int32 {
	m := map[kv.SessionID]int32{}
	for _, s := range x.sessions() {
		m[s.kv.ID()] = s.pid
	}
	return m
}
