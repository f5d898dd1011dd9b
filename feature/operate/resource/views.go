package resource

import (
	"slices"
	"strings"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/server/resource/governor"
	"datapunk/types"
)

var limitColumns = []ext.Column{
	{Name: "cpu_share", Type: types.Int4, Comment: "Percent of the processors. Here and below, null is no limit."},
	{Name: "max_memory", Type: types.Int8, Comment: "Bytes of work memory."},
	{Name: "max_concurrency", Type: types.Int4, Comment: "Statements that run at once."},
	{Name: "max_queued", Type: types.Int4, Comment: "Statements that may wait."},
	{Name: "queue_timeout", Type: types.IntervalType, Comment: "How long they may wait."},
	{Name: "runaway", Type: types.IntervalType, Comment: "The elapsed time after which a statement is a runaway."},
	{Name: "runaway_action", Type: types.Text, Comment: "kill or cooldown."},
	{Name: "max_qps", Type: types.Float8, Comment: "Statements a second."},
	{Name: "max_ingest_bytes", Type: types.Int8, Comment: "Written bytes a second."},
	{Name: "max_storage", Type: types.Int8, Comment: "Bytes on disk."},
}

func onlyIf(applies bool, value any) any {
	if applies {
		return value
	}
	return nil
}

func limitValues(l *governor.Limits) ext.Row {
	return ext.Row{ext.NullIf(l.CPUShare, 0), ext.NullIf(l.MaxMemory, 0), ext.NullIf(l.MaxConcurrency, 0),
		onlyIf(l.MaxConcurrency > 0, ext.NullIf(l.MaxQueued, governor.Unbounded)), onlyIf(l.MaxConcurrency > 0 || l.MaxQPS > 0, l.QueueTimeout),
		ext.NullIf(l.Runaway, 0), onlyIf(l.Runaway > 0, l.RunawayAction), ext.NullIf(l.MaxQPS, 0), ext.NullIf(l.MaxIngestBytes, 0),
		onlyIf(l.MaxStorage >= 0, l.MaxStorage)}
}

var groupsView = ext.View{OID: 15760, Name: "resource_groups", Grantee: ext.Public, Rows: groupRows,
	Comment: "The resource groups of the cluster.",
	Columns: slices.Concat([]ext.Column{
		{Name: "name", Type: types.Text, Comment: "The value for datapunk.resource_group."},
		{Name: "members", Type: types.Text, Comment: "The roles and databases that are assigned to it."},
	}, limitColumns)}

func groupRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	members := governorOf(s).Members(snapshot)
	for _, g := range governorOf(s).Groups(snapshot) {
		rows = append(rows, append(ext.Row{g.Name, ext.NullIf(strings.Join(members[g.Name], ", "), "")}, limitValues(&g.Limits)...))
	}
	return rows, nil
}

var usageView = ext.View{OID: 15764, Name: "resource_usage", Grantee: ext.Public, Rows: usageRows,
	Comment: "What statements under resource control have used since this node started. A role sees its own; pg_read_all_stats sees all.",
	Columns: []ext.Column{
		{Name: "resource_group", Type: types.Text, Comment: "The group, if any."},
		{Name: "usename", Type: types.Text, Comment: "The role that logged in."},
		{Name: "rolname", Type: types.Text, Comment: "The current role, after SET ROLE."},
		{Name: "datname", Type: types.Text, Comment: "The database."},
		{Name: "priority", Type: types.Text, Comment: "normal or low."},
		{Name: "statements", Type: types.Int8, Comment: "Admitted statements, without transaction control."},
		{Name: "cpu_seconds", Type: types.Float8, Comment: "Their estimated CPU time, including parallel workers."},
		{Name: "written_bytes", Type: types.Int8, Comment: "Rows and index entries, before compression."},
		{Name: "queued_seconds", Type: types.Float8, Comment: "Time in the queues of concurrency limits."},
		{Name: "throttled_seconds", Type: types.Float8, Comment: "Delays by CPU shares and rate limits, summed over parallel workers."},
		{Name: "refused", Type: types.Int8, Comment: "Statements that a concurrency, rate or storage limit refused."},
		{Name: "runaways", Type: types.Int8, Comment: "Statements that reached a runaway limit."},
	}}

func seesAll(s ext.Session) (bool, error) {
	snapshot, err := s.Catalog()
	return err == nil && privilege.Inherits(snapshot, s.User().OID, system.ReadAllStats), err
}

func usageRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	all, err := seesAll(s)
	for _, u := range governorOf(s).Usage() {
		priority := "normal"
		if u.Low {
			priority = "low"
		}
		if all || u.Login == s.User().OID || u.Role == s.User().OID {
			rows = append(rows, ext.Row{ext.NullIf(u.Group, ""), u.LoginName, u.RoleName, u.DatabaseName, priority, u.Statements, u.CPU.Seconds(),
				u.WrittenBytes, u.Queued.Seconds(), u.Throttled.Seconds(), u.Refused, u.Runaways})
		}
	}
	return rows, err
}

var quotasView = ext.View{OID: 15768, Name: "quota_usage", Grantee: ext.Public, Rows: quotaRows,
	Comment: "The limits in force on this node, and their present use. A role sees those that apply to it; pg_read_all_stats sees all.",
	Columns: slices.Concat([]ext.Column{
		{Name: "scope", Type: types.Text, Comment: "role, role in database, resource group, database, background or node."},
		{Name: "name", Type: types.Text, Comment: "Its name; role@database for a role in a database."},
		{Name: "active", Type: types.Int8, Comment: "Statements that count towards max_concurrency."},
		{Name: "queued", Type: types.Int8, Comment: "Statements that wait for it."},
		{Name: "memory_bytes", Type: types.Int8, Comment: "What counts towards max_memory."},
		{Name: "storage_bytes", Type: types.Int8, Comment: "What counts towards max_storage: the size of files, measured every ten seconds."},
		{Name: "refused", Type: types.Int8, Comment: "Statements that its concurrency, rate or storage limit refused."},
	}, limitColumns)}

func quotaRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	all, err := seesAll(s)
	for _, q := range governorOf(s).Quotas(governor.Identity{Role: s.User().OID, Database: s.Database().OID}) {
		if l := q.Limits; all || q.Applies {
			rows = append(rows, append(ext.Row{q.Scope.Kind.String(), q.Name, onlyIf(l.MaxConcurrency > 0, q.Active), onlyIf(l.MaxConcurrency > 0, q.Queued),
				onlyIf(l.MaxMemory > 0, q.Memory), onlyIf(l.MaxStorage >= 0, q.Storage), q.Refused}, limitValues(l)...))
		}
	}
	return rows, err
}
