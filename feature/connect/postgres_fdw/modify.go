package postgres_fdw

import (
	"cmp"
	"math"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/feature/internal/remote/pgclient"
	"datapunk/internal/budget"
	"datapunk/internal/textutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

func (wrapper) Updatable(t *fdw.Table) bool {
	return remote.Bool(remote.Inherited(t), "updatable", true)
}

func (wrapper) Execute(env *function.Env, q fdw.Query) (int64, error) {
	c, err := connect(env, q.Table.Server, q.User)
	if err != nil {
		return 0, err
	}
	result, err := c.query(env.Context, q.SQL)
	return result.CommandTag.RowsAffected(), err
}

// returning spools the rows of an UPDATE or DELETE, which cannot be a cursor's query.
func (c *connection) returning(env *function.Env, q fdw.Query) (fdw.Rows, error) {
	s, err := ext.SessionOf(env)
	if err = cmp.Or(err, c.sendBegin(env.Context)); err != nil {
		return nil, err
	}
	var result *pgconn.ResultReader
	var rows *remote.Spool
	if err = c.wait(env.Context, q.SQL, func() error {
		c.prepared, result = "", c.ExecParams(c.Quiet, q.SQL, nil, nil, nil, nil)
		return nil
	}); err == nil {
		rows, err = c.Spool(s, result, inputStyle(env), q.Fields)
		err = commandError(err, q.SQL)
	}
	if err != nil && result != nil {
		_ = c.Wait(c.Quiet, func() error { _, err := result.Close(); return err })
	}
	return rows, err
}

// RowID has tableoid, since partitions repeat each ctid. Datapunk finds rows by their primary key, so the name and value of each of
// its columns follow.
func (wrapper) RowID(env *function.Env, t *fdw.Table, user types.OID) ([]fdw.RemoteColumn, error) {
	id := []fdw.RemoteColumn{{Name: "ctid"}, {Name: "tableoid"}}
	c, err := connect(env, t.Server, user)
	if err == nil && c.version == "" {
		var result *pgconn.Result
		if result, err = c.query(env.Context, "SELECT version()"); len(result.Rows) > 0 {
			c.version = string(result.Rows[0][0])
		}
	}
	if err != nil || !strings.Contains(c.version, "Datapunk") {
		return id, err
	}
	key, err := c.query(env.Context, `SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY (indkey)
		WHERE indisprimary AND attnotnull AND atttypid < 16384 AND indrelid = to_regclass(`+format.QuoteLiteral(tableName(t))+`)`)
	for _, row := range key.Rows {
		if name := string(row[0]); !strings.Contains(name, "@") {
			id = append(id, fdw.RemoteColumn{Fetch: format.QuoteLiteral(name)}, fdw.RemoteColumn{Name: quote(name)})
		}
	}
	return id, err
}

func (w wrapper) Truncate(env *function.Env, tables []*fdw.Table, user types.OID, cascade, restart bool) error {
	var names []string
	for _, t := range tables {
		if err := remote.CheckTruncatable(t); err != nil {
			return err
		}
		names = append(names, tableName(t))
	}
	sql := "TRUNCATE " + strings.Join(names, ", ")
	if restart {
		sql += " RESTART IDENTITY"
	}
	if cascade {
		sql += " CASCADE"
	}
	_, err := w.Execute(env, fdw.Query{Table: tables[0], User: user, SQL: sql})
	return err
}

// modification sends its queued rows as a pipeline of statements, each for up to batch_size rows.
type modification struct {
	fdw.ModifyRequest
	env       *function.Env
	conn      *connection
	style     *format.Context
	batchSize int
	key       []string          // the further columns of the row ID
	fields    []fdw.Field       // of RETURNING
	single    string            // the statement for one row
	returned  []pgclient.Buffer // one for each stored row that is not converted yet

	params   [][]byte // of the queued rows, within data
	data     []byte
	queued   int
	affected int64
}

func (wrapper) Modify(env *function.Env, r fdw.ModifyRequest) (fdw.Modification, error) {
	c, err := connect(env, r.Table.Server, r.User)
	if err != nil {
		return nil, err
	}
	m := &modification{ModifyRequest: r, env: env, conn: c, style: inputStyle(env), batchSize: 1, data: []byte{}}
	if r.Command == fdw.Insert && len(r.Columns) > 0 && !r.Returning {
		m.batchSize = max(min(int(remote.Number(remote.Inherited(r.Table), "batch_size", 1)), math.MaxUint16/len(r.Columns)), 1)
	}
	for k := 0; r.Returning && k < len(r.Table.Columns); k++ {
		m.fields = append(m.fields, r.Table.Fields([]int{k})...)
	}
	return m, c.sendBegin(env.Context)
}

// statement returns the SQL for a number of rows. The server computes generated columns itself.
func (m *modification) statement(rows int) string {
	params := 0
	param := func() string { params++; return "$" + strconv.Itoa(params) }
	column := func(c fdw.Column) string { return quote(remote.ColumnName(c)) }
	value := func(c fdw.Column) string {
		if c.Generated {
			return "DEFAULT"
		}
		return param()
	}
	list := func(item func(fdw.Column) string) string {
		return textutil.Commas(m.Columns, func(k int) string { return item(m.Table.Columns[k]) })
	}
	sql := tableName(m.Table)
	switch {
	case m.Command == fdw.Update:
		sql = "UPDATE " + sql + " SET " + list(func(c fdw.Column) string { return column(c) + " = " + value(c) })
	case m.Command == fdw.Delete:
		sql = "DELETE FROM " + sql
	case m.Columns == nil:
		sql = "INSERT INTO " + sql + " DEFAULT VALUES"
	default:
		tuples := make([]string, rows)
		for i := range tuples {
			tuples[i] = list(value)
		}
		sql = "INSERT INTO " + sql + " (" + list(column) + ") VALUES (" + strings.Join(tuples, "), (") + ")"
	}
	if m.Command != fdw.Insert {
		sql += " WHERE ctid = " + param() + " AND tableoid = " + param()
		for _, name := range m.key {
			sql += " AND " + quote(name) + " = " + param()
		}
	} else if m.DoNothing {
		sql += " ON CONFLICT DO NOTHING"
	}
	separator := " RETURNING "
	for k := range m.fields {
		sql, separator = sql+separator+column(m.Table.Columns[k]), ", "
	}
	return sql
}

func (m *modification) Add(id []string, row []*vector.Vector, i int) error {
	if len(m.data) > remote.BatchBytes {
		if err := m.send(); err != nil {
			return err
		}
	}
	for _, k := range m.Columns {
		switch start := len(m.data); {
		case m.Table.Columns[k].Generated:
		case row[k].Null(i):
			m.params = append(m.params, nil)
		default:
			m.data = format.AppendText(m.data, m.style, row[k], i)
			m.params = append(m.params, slices.Clip(m.data[start:]))
		}
	}
	for k, part := range id {
		if k == 0 || k%2 == 1 {
			m.params = append(m.params, []byte(part))
		} else if m.single == "" {
			m.key = append(m.key, part)
		}
	}
	if m.single == "" {
		m.single = m.statement(1)
	}
	m.queued++
	return nil
}

func (m *modification) Flush(stored []*vector.Vector) (affected int64, err error) {
	if err = m.send(); err == nil && m.Returning {
		_, err = m.NextStored(stored)
	}
	affected, m.affected = m.affected, 0
	return affected, err
}

func (m *modification) NextStored(stored []*vector.Vector) (bool, error) {
	if err := m.send(); err != nil || len(m.returned) == 0 {
		return false, err
	}
	_, err := m.returned[0].Convert(m.style, m.fields, stored, 1)
	m.returned = m.returned[1:]
	return true, err
}

// send runs the full batches, and then one with the rest.
func (m *modification) send() error {
	for params := m.params; m.queued > 0; {
		rows, sql := min(m.batchSize, m.queued), m.single
		if m.queued == vector.Size { // equal batches need no second statement to be parsed
			rows = 1 << (bits.Len(uint(rows)) - 1)
		}
		if rows > 1 {
			sql = m.statement(rows)
		}
		batch, width := &pgconn.Batch{}, len(params)/m.queued*rows
		for ; m.queued >= rows; m.queued, params = m.queued-rows, params[width:] {
			if m.conn.prepared != sql {
				batch.ExecParams(sql, params[:width], nil, nil, nil)
			} else {
				batch.ExecPrepared("", params[:width], nil, nil)
			}
			m.conn.prepared = sql
		}
		if err := m.conn.wait(m.env.Context, m.single, func() error { return m.run(batch) }); err != nil {
			m.conn.prepared = ""
			return err
		}
	}
	m.params, m.data = m.params[:0], m.data[:0]
	return nil
}

func (m *modification) run(batch *pgconn.Batch) (err error) {
	var held budget.Growth
	results := m.conn.ExecBatch(m.conn.Quiet, batch)
	for err == nil && results.NextResult() {
		var row pgclient.Buffer
		err = row.Read(results.ResultReader(), 0)
		tag, _ := results.ResultReader().Close()
		if m.affected += tag.RowsAffected(); m.Returning && tag.RowsAffected() > 0 {
			m.returned, err = append(m.returned, row), cmp.Or(err, held.Add(2*row.Bytes))
		}
	}
	return cmp.Or(results.Close(), err)
}
