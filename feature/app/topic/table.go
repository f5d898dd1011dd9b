package topic

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// pendingOrder is the key of the index of messages without an offset. It is an expression so that the planner cannot use the primary
// key instead, which begins with all numbered messages.
const pendingOrder = "(id + 0)"

// topic is a topic in a session.
type topic struct {
	*desc.Relation
	s       ext.Session
	catalog catalog.Snapshot
	table   string // qualified and quoted
}

func invalid(message string, args ...any) error {
	return pgerr.Newf(pgerr.InvalidParameterValue, message, args...)
}

// query returns no rows in a database that has never had a topic.
func query(s ext.Session, sql string, args ...any) ([]ext.Row, error) {
	return ext.SystemIfInstalled(s, extension, sql, args...)
}

func open(s ext.Session, regclass string) (*topic, error) {
	r, snapshot, err := ext.Relation(s, regclass)
	if err != nil {
		return nil, err
	}
	if rows, err := query(s, "SELECT 1 FROM datapunk_topic.topics WHERE topic = $1::oid::regclass", r.OID); len(rows) == 0 {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.WrongObjectType, "%q is not a topic", r.Name))
	}
	return &topic{r, s, snapshot, ext.QualifiedName(snapshot, r)}, nil
}

func (t *topic) callerIs(role types.OID) bool {
	return privilege.Inherits(t.catalog, t.s.User().OID, role)
}

// asOwner runs a statement on all of the topic's rows.
func (t *topic) asOwner(sql string, args ...any) (rows []ext.Row, err error) {
	err = t.s.As(t.Owner, func() error {
		_, err := t.s.Run(ext.Query{SQL: sql, Args: args, Unforced: true, Each: func(r ext.Row) error { rows = append(rows, r); return nil }})
		return err
	})
	return rows, err
}

func create(s ext.Session, args ext.Row) (any, error) {
	partitions := cmp.Or[any](args[3], int64(1)).(int64)
	if partitions < 1 || partitions > maxPartitions {
		return nil, invalid("partitions must be between 1 and %d", maxPartitions)
	}
	r, name, err := createTable(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	if err := s.Install(extension); err != nil {
		return nil, err
	}
	if _, err = s.System(`WITH t AS (INSERT INTO datapunk_topic.topics VALUES ($1::oid, '7 days', 1e7))
		INSERT INTO datapunk_topic.partitions SELECT $1::oid, generate_series(0, $2 - 1)`, r.OID, partitions); err != nil {
		return nil, err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return alter(s, ext.Row{name, args[1], args[2]})
}

func createTable(s ext.Session, given string) (*desc.Relation, string, error) {
	r, name, err := ext.CreateTable(s, given, `message jsonb NOT NULL, key text, published timestamptz NOT NULL DEFAULT clock_timestamp(),
		partition int, msg_offset bigint, id bigint PRIMARY KEY GENERATED ALWAYS AS IDENTITY`)
	for _, index := range []string{"(" + pendingOrder + ") WHERE msg_offset IS NULL", "(partition, msg_offset) WHERE msg_offset IS NOT NULL"} {
		if err == nil {
			_, err = s.Run(ext.Query{SQL: "CREATE INDEX ON " + name + " " + index})
		}
	}
	return r, name, err
}

func alter(s ext.Session, args ext.Row) (any, error) {
	t, err := open(s, args.Text(0))
	switch retention, given := args[1].(ext.Interval); {
	case err != nil:
		return nil, err
	case !t.callerIs(t.Owner):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of topic %s", t.Name)
	case given && retention.Duration(30) <= 0 || args[2] != nil && args.Int(2) <= 0:
		return nil, invalid("retention and max_messages must be positive")
	}
	return s.System(`UPDATE datapunk_topic.topics SET retention = coalesce(justify_hours($2::interval), retention),
		max_messages = coalesce($3::bigint, max_messages) WHERE topic = $1::oid::regclass`, t.OID, args[1], args[2])
}
