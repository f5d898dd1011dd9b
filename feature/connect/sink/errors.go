package sink

import (
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const errorsMigration = `
ALTER TABLE datapunk_sink.sinks ADD max_errors integer NOT NULL DEFAULT 1000 CHECK (max_errors BETWEEN 0 AND 100000),
  ADD rejected bigint NOT NULL DEFAULT 0;
CREATE TABLE datapunk_sink.errors (
  sink bigint NOT NULL REFERENCES datapunk_sink.sinks ON DELETE CASCADE,
  event_id text NOT NULL,
  logged_at timestamptz NOT NULL DEFAULT pg_catalog.now(),
  lsn bigint NOT NULL,
  operation text NOT NULL,
  key jsonb,
  col text,
  sqlstate text NOT NULL,
  msg text NOT NULL,
  PRIMARY KEY (sink, event_id)
);
ALTER TABLE datapunk_sink.errors ENABLE ROW LEVEL SECURITY;`

// stopMigration has sinks stop at a refused event. The error table has only keys, so a skipped event cannot be sent again.
const stopMigration = `
ALTER TABLE datapunk_sink.sinks ALTER max_errors SET DEFAULT 0;
UPDATE datapunk_sink.sinks SET max_errors = 0 WHERE max_errors = 1000;`

const maxErrorLimit = 100_000

// identity is what the error table keeps of an event. It has no values but the key, so that it is no further copy of the data.
type identity struct {
	id, key string
	op      byte
	lsn     uint64
	change  int64 // its number in the round; the two events of a key update share it
}

type rejection struct {
	identity
	column string
	cause  error
}

// rejections are the events of a round that the destination cannot take. They are stored together with the sink's position.
type rejections struct {
	session ext.Session
	sink    int64
	list    []rejection
	room    int64 // in the error table, before the round

	// A refusal that may have nothing to do with its event stands only if the destination accepts another event of the round.
	doubtful error
	accepted bool
}

// add returns the cause if the error table has no room for it, so that no event is dropped without a record.
func (r *rejections) add(event identity, column string, cause error) error {
	if r.list == nil { // the round's session is busy reading
		if err := ext.WithSession(r.session.Context(), r.session.Host(), launcher(r.session.Database().Name), r.measure); err != nil {
			return err
		}
	}
	if int64(len(r.list)) >= r.room {
		return new(*pgerr.Of(cause)).WithDetail("The sink's error table has no room for a rejected event.").
			WithHint("To skip the event, call datapunk.limit_sink_errors or datapunk.clear_sink_errors.")
	}
	r.list = append(r.list, rejection{event, column, cause})
	return nil
}

func (r *rejections) measure(s ext.Session) error {
	rows, err := s.System(`SELECT max_errors - (SELECT count(*) FROM datapunk_sink.errors WHERE sink = $1)
		FROM datapunk_sink.sinks WHERE id = $1`, r.sink)
	if rows != nil {
		r.room = rows[0].Int(0)
	}
	return err
}

// store writes the error table, and returns the number of rejected changes.
func (r *rejections) store() (int64, error) {
	if r.list == nil {
		return 0, nil
	} else if r.doubtful != nil && !r.accepted {
		return 0, r.doubtful
	}
	changes := map[int64]bool{}
	for _, e := range r.list {
		changes[e.change] = true
		if _, err := r.session.System(`INSERT INTO datapunk_sink.errors (sink, event_id, lsn, operation, key, col, sqlstate, msg)
			VALUES ($1, $2, $3, $4, nullif($5, '')::jsonb, nullif($6, ''), $7, $8) ON CONFLICT DO NOTHING`,
			r.sink, e.id, int64(e.lsn), debeziumOps[e.op], e.key, e.column, string(pgerr.Of(e.cause).Code), ext.ErrorText(e.cause)); err != nil {
			return 0, err
		}
	}
	_, err := r.session.System("UPDATE datapunk_sink.sinks SET rejected = rejected + $2 WHERE id = $1", r.sink, int64(len(changes)))
	return int64(len(changes)), err
}

// causedByValue reports whether an error of encoding would recur for the same value.
func causedByValue(err error) bool {
	code := pgerr.Of(err).Code
	return code[:2] == "22" || code[:2] == "54" || code == pgerr.FeatureNotSupported
}

var errorFunctions = []ext.BuiltinFunction{
	{OID: 15556, Name: "clear_sink_errors", Grantee: ext.Public, Impl: ext.Function(clearErrors),
		Comment: "Empties a sink's error table.", Parameters: []ext.Parameter{nameParameter}},
	{OID: 15557, Name: "limit_sink_errors", Grantee: ext.Public, Impl: ext.Function(limitErrors),
		Comment: "Sets how many events a sink's error table holds before the sink stops.", Parameters: []ext.Parameter{nameParameter,
			{Name: "max_errors", Type: types.Int8, Required: true, Comment: "At most 100,000. With 0, the default, no event is skipped."}}},
}

func clearErrors(s ext.Session, args ext.Row) (any, error) {
	id, err := retryOwned(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	return s.System("DELETE FROM datapunk_sink.errors WHERE sink = $1", id)
}

func limitErrors(s ext.Session, args ext.Row) (any, error) {
	if args[1] == nil || args.Int(1) < 0 || args.Int(1) > maxErrorLimit {
		return nil, invalid("max_errors must be between 0 and %d", maxErrorLimit)
	}
	id, err := retryOwned(s, args.Text(0))
	if err != nil {
		return nil, err
	}
	return s.System("UPDATE datapunk_sink.sinks SET max_errors = $2 WHERE id = $1", id, args.Int(1))
}

// retryOwned returns the ID of a sink whose error table the current role may change, and ends its wait after a failure.
func retryOwned(s ext.Session, name string) (int64, error) {
	k, err := owned(s, name)
	if err != nil {
		return 0, err
	}
	_, err = s.System("UPDATE datapunk_sink.sinks SET version = version + 1 WHERE id = $1 AND failures > 0", k.id)
	return k.id, err
}

var errorsView = ext.View{OID: 15552, Name: "sink_errors", Grantee: ext.Public, Rows: errorRows,
	Comment: "The events of the current role's sinks that their destinations could not take.",
	Columns: []ext.Column{
		{Name: "sink", Type: types.Text, Comment: "The name of the sink."},
		{Name: "logged_at", Type: types.Timestamptz, Comment: "When the event was skipped."},
		{Name: "lsn", Type: types.Int8, Comment: "As in the sink's events."},
		{Name: "operation", Type: types.Text, Comment: "r, c, u, d or t."},
		{Name: "key", Type: types.JSONB, Comment: "The row's primary key, if it has one and the role may read the table's changes."},
		{Name: "col", Type: types.Text, Comment: "The column with the value, if it is known."},
		{Name: "sqlstate", Type: types.Text, Comment: "The code of the error."},
		{Name: "msg", Type: types.Text, Comment: "Its text."},
	}}

func errorRows(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
	rows, err := ext.SystemIfInstalled(s, extension, `SELECT name, logged_at, lsn, operation, key::text, col, sqlstate, msg, source::oid
		FROM datapunk_sink.errors JOIN datapunk_sink.sinks ON id = sink WHERE pg_has_role($1::oid, owner, 'USAGE') ORDER BY 1, 3, 5`, s.User().OID)
	for i, r := range rows {
		if _, _, refusal := readable(s, types.OID(r.Int(8))); refusal != nil {
			r[4] = nil
		}
		rows[i] = r[:8]
	}
	return rows, err
}
