package tiering

import (
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const defaultSchedule = time.Minute

var relationParameter = ext.Parameter{Name: "relation", Type: ext.Regclass, Required: true, Comment: "A table of the caller's, partitioned by ranges of time."}

var functions = []ext.BuiltinFunction{
	{OID: 15670, Name: "add_tiering_policy", Grantee: ext.Public, Impl: ext.Function(addPolicy),
		Comment: "Moves old partitions and their indexes to a tablespace from now on.",
		Parameters: []ext.Parameter{relationParameter,
			{Name: "after", Type: types.IntervalType, Required: true, Comment: "How long after its upper bound a partition moves. A month has 30 days."},
			{Name: "tablespace", Type: types.Text, Required: true, Comment: "The destination, on which the caller needs CREATE."},
			{Name: "schedule", Type: types.IntervalType, Comment: "The time between runs; 1 minute by default."}}},
	{OID: 15671, Name: "remove_tiering_policy", Grantee: ext.Public, Impl: ext.Function(removePolicy),
		Comment: "Removes a table's tiering policy. Its partitions stay where they are.", Parameters: []ext.Parameter{relationParameter}},
}

var policiesView = ext.View{OID: 15676, Name: "tiering_policies", Grantee: ext.Public, Rows: policyRows,
	Comment: "The tiering policies of this database. Their runs are in datapunk.jobs.",
	Columns: []ext.Column{
		{Name: "relation", Type: ext.Regclass, Comment: "The partitioned table."},
		{Name: "after", Type: types.IntervalType, Comment: "How long after its upper bound a partition moves."},
		{Name: "tablespace", Type: types.Text, Comment: "The destination."},
		{Name: "schedule", Type: types.IntervalType, Comment: "The time between runs."},
		{Name: "owner", Type: types.Text, Comment: "The role that moves the partitions."},
	}}

func policyRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	return extsql.Stored(s, extension, `SELECT c.oid, after::text, tablespace, schedule, pg_get_userbyid(owner)::text
		FROM datapunk_tiering.policies JOIN pg_class c ON c.oid = relation ORDER BY id`)
}

func ownedTable(s ext.Session, regclass string) (*desc.Relation, error) {
	table, snapshot, err := ext.Relation(s, regclass)
	if err == nil && !s.Superuser() && !privilege.Inherits(snapshot, s.User().OID, table.Owner) {
		err = pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of table %s", table.Name)
	}
	return table, err
}

// partitionedByTime reports whether a table has range partitions whose first key is a date or a timestamp.
func partitionedByTime(r *desc.Relation) bool {
	if r.Partition == nil || r.Partition.Strategy != 'r' {
		return false
	}
	key := r.Partition.Keys[0].Type
	return key == types.OIDDate || key == types.OIDTimestamp || key == types.Timestamptz.OID
}

func addPolicy(s ext.Session, args ext.Row) (any, error) {
	table, err := ownedTable(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	after, finite := args[1].(time.Duration)
	space, schedule := args.Text(2), defaultSchedule
	if args[3] != nil {
		schedule, _ = args[3].(time.Duration)
	}
	switch {
	case !partitionedByTime(table) || table.Persistence == desc.Temp:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a permanent table partitioned by ranges of a date or timestamp", table.Name)
	case !finite || after < 0:
		return nil, pgerr.New(pgerr.InvalidParameterValue, "after must be finite and not negative")
	case schedule < time.Second:
		return nil, pgerr.New(pgerr.InvalidParameterValue, "schedule must be at least 1 second")
	}
	if rows, err := s.System(`SELECT has_tablespace_privilege($1::oid, $2, 'CREATE')`, s.User().OID, space); err != nil {
		return nil, err
	} else if !rows[0].Bool(0) || space == "pg_global" {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for tablespace %s", space)
	}
	if err := object.LockRelations(s, table.OID); err != nil {
		return nil, err
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	rows, err := s.System(`INSERT INTO datapunk_tiering.policies (relation, after, tablespace, schedule, owner)
		VALUES ($1::oid, justify_hours($2), $3, $4, $5::oid) ON CONFLICT (relation) DO NOTHING RETURNING id`, table.OID, after, space, schedule, s.User().OID)
	if err == nil && len(rows) == 0 {
		err = pgerr.Newf(pgerr.DuplicateObject, "table \"%s\" already has a tiering policy", table.Name)
	}
	return "", err
}

func removePolicy(s ext.Session, args ext.Row) (any, error) {
	table, err := ownedTable(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	var rows []ext.Row
	installed, err := ext.Installed(s, extension)
	if installed {
		s.OnCommit(s.Host().Jobs().Reload)
		rows, err = s.System(`DELETE FROM datapunk_tiering.policies WHERE relation = $1::oid RETURNING id`, table.OID)
	}
	if err == nil && len(rows) == 0 {
		err = pgerr.Newf(pgerr.UndefinedObject, "table \"%s\" has no tiering policy", table.Name)
	}
	return "", err
}
