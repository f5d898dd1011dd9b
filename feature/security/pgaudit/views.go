package pgaudit

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/textutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// readLog implements pgaudit.read_log(from_id), which streams.
func readLog(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	s, err := ext.SessionOf(c.Env)
	if err != nil {
		return nil, err
	}
	n, from := nodeOf(s), ext.RowOf(c.Env.Format, args, 0).Int(0)
	segments, _, err := n.view()
	for len(segments) > 1 && segments[1].first <= from {
		segments = segments[1:]
	}
	return &logRows{reader{chain: n.chain, rest: segments}, c.Env, from}, err
}

type logRows struct {
	reader
	env  *function.Env
	from int64
}

// Next skips damaged lines, which verify_chain reports.
func (r *logRows) Next(out []*vector.Vector, limit int) (n int, _ error) {
	for n < limit {
		e, err := r.next()
		if e == nil {
			return n, err
		}
		if !e.valid || e.ID < r.from {
			continue
		}
		var columns any
		if e.Type == typeAccess {
			columns = textutil.Array(e.Columns)
		}
		for k, value := range (ext.Row{e.ID, e.Time, e.Type, text(e.Class), text(e.Command), text(e.ObjectType), text(e.Object), columns,
			text(e.Statement), text(e.Parameters), e.rows(), text(e.Login), text(e.User), text(e.Database), text(e.Application), text(e.Client),
			ext.NullIf(e.PID, 0), ext.NullIf(e.StatementID, 0), ext.NullIf(e.SubstatementID, 0), e.hash}) {
			if err := ext.SetValue(r.env.Format, out[k], n, value); err != nil {
				return 0, err
			}
		}
		n++
	}
	return n, nil
}

func text(value string) any { return ext.NullIf(value, "") }

func (r *record) rows() any {
	if r.Rows == nil {
		return nil
	}
	return *r.Rows
}

// chainHead implements pgaudit.chain_head(). It syncs first, so that no crash can lose an exported head.
func chainHead(s ext.Session, _ ext.Row) (any, error) {
	h, err := nodeOf(s).sync()
	return ext.Row{h.id, h.hash}, err
}

// verifyChain implements pgaudit.verify_chain(head_id, head_hash).
func verifyChain(s ext.Session, args ext.Row) (any, error) {
	exported := head{args.Int(0), strings.ToLower(args.Text(1))}
	if exported != (head{}) && (exported.id <= 0 || len(exported.hash) != hashLength) {
		return nil, ext.Errorf("22023", "head_id and head_hash must be a result of pgaudit.chain_head()")
	}
	v, err := nodeOf(s).verify(s.Context(), exported)
	return ext.Row{v.problem == "", ext.NullIf(v.first, 0), ext.NullIf(v.last, 0), text(v.problem)}, err
}

const (
	historyOID   = 16010
	historyBytes = 16 << 20 // of the records that datapunk.access_history shows
)

var accessHistory = ext.View{OID: historyOID, Name: "access_history", Grantee: ext.Superusers, Rows: historyRows,
	Comment: "The latest 16 MB of reads on this node under pgaudit.access_history: a row for each relation of a query.",
	Columns: []ext.Column{
		{Name: "access_time", Type: types.Timestamptz, Comment: "When the query began, or under pgaudit.log_rows ended."},
		{Name: "login_name", Type: types.Text, Comment: "The role that logged in."},
		{Name: "user_name", Type: types.Text, Comment: "The current role."},
		{Name: "database_name", Type: types.Text, Comment: "The session's database."},
		{Name: "object_type", Type: types.Text, Comment: "TABLE, VIEW and so on."},
		{Name: "object_name", Type: types.Text, Comment: "The relation with its schema."},
		{Name: "columns", Type: types.TextArray, Comment: "The columns that the query or its views use."},
		{Name: "rows", Type: types.Int8, Comment: "The rows that the query returned or changed; null without pgaudit.log_rows."},
		{Name: "statement", Type: types.Text, Comment: "The query's text."},
		{Name: "application_name", Type: types.Text, Comment: "The session's application."},
		{Name: "client", Type: types.Text, Comment: "The client's address and port."},
		{Name: "pid", Type: types.Int4, Comment: "The session."},
		{Name: "id", Type: types.Int8, Comment: "As in pgaudit.log_event."},
	}}

func historyRows(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	// Neither pg_read_all_data nor another role's view is enough.
	if !s.Superuser() && !granted(snapshot, s.User().OID, snapshot.Relation(historyOID).Grants, desc.Select) {
		return nil, ext.Errorf("42501", "permission denied for view access_history")
	}
	n := nodeOf(s)
	segments, _, err := n.view()
	if err != nil {
		return nil, err
	}
	var sizes []int
	total := 0
	for r := (reader{chain: n.chain, rest: segments}); s.Context().Err() == nil; {
		e, err := r.next()
		if e == nil {
			return rows, err
		}
		if !e.valid || e.Type != typeAccess {
			continue
		}
		rows = append(rows, ext.Row{e.Time, e.Login, e.User, e.Database, e.ObjectType, e.Object, textutil.Array(e.Columns), e.rows(), text(e.Statement),
			text(e.Application), text(e.Client), e.PID, e.ID})
		for sizes, total = append(sizes, len(e.body)), total+len(e.body); total > historyBytes; {
			total, sizes, rows = total-sizes[0], sizes[1:], rows[1:]
		}
	}
	return nil, s.Context().Err()
}
