package postgres_fdw

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/feature/internal/remote"
	"datapunk/feature/internal/remote/pgclient"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

func (wrapper) Describe(env *function.Env, t *fdw.Table, user types.OID) (*fdw.RemoteTable, error) {
	r := &fdw.RemoteTable{Dialect: fdw.PostgreSQL, Name: tableName(t), Extensions: format.SplitNames(t.ServerOptions.Or("extensions", ""))}
	r.Columns = sliceutil.Map(t.Columns, func(c fdw.Column) fdw.RemoteColumn { return fdw.RemoteColumn{Name: quote(remote.ColumnName(c))} })
	if !remote.Bool(remote.Inherited(t), "use_remote_estimate", false) {
		return r, nil
	}
	c, err := connect(env, t.Server, user)
	if err != nil {
		return nil, err
	}
	return r, c.estimate(env.Context, r)
}

// estimate asks the server for a table's size and indexes.
func (c *connection) estimate(ctx context.Context, r *fdw.RemoteTable) error {
	plan, err := c.query(ctx, "EXPLAIN SELECT 1 FROM "+r.Name)
	if err != nil || len(plan.Rows) == 0 {
		return err
	}
	_, rows, _ := strings.Cut(string(plan.Rows[0][0]), " rows=")
	_, _ = fmt.Sscan(rows, &r.Rows) // else the local estimate stays
	indexed, err := c.query(ctx, `SELECT attname FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = indkey[0]
		WHERE indisvalid AND indpred IS NULL AND indrelid = `+format.QuoteLiteral(r.Name)+`::regclass`)
	for _, row := range indexed.Rows {
		for k, column := range r.Columns {
			r.Columns[k].Indexed = column.Indexed || column.Name == quote(string(row[0]))
		}
	}
	return err
}

func (w wrapper) Scan(env *function.Env, r fdw.Request) (fdw.Rows, error) {
	return fdw.ScanSQL(env, w, r)
}

// Without fetch_size, each FETCH asks for twice as many rows as the last, up to maxFetch and remote.BatchBytes.
const firstFetch, maxFetch = 100, 8192

// cursor reads a query's rows. From the second FETCH on, the server produces the next rows while these are processed.
type cursor struct {
	env       *function.Env
	conn      *connection
	query     fdw.Query
	style     *format.Context
	name      string // "" if the query is sent as it is
	rollbacks int    // of the connection at the start
	size      int    // of the last FETCH
	fixed     bool   // size does not change
	fetches   int

	current, next pgclient.Buffer
	reader        *pgconn.MultiResultReader // of the FETCH under way
	requested     bool                      // next is under way or filled
	done          bool
	err           error
}

// inputStyle is remote.Style in the session's time zone, for a remote timestamp that is declared as timestamptz.
func inputStyle(env *function.Env) *format.Context {
	style := remote.Style(env)
	style.Datetime.Zone = env.Format.Datetime.Zone
	style.Locales = env.Format.Locales // as in PostgreSQL, lc_monetary has to agree on both sides
	return style
}

func (wrapper) Query(env *function.Env, q fdw.Query) (fdw.Rows, error) {
	c, err := connect(env, q.Table.Server, q.User)
	if err != nil {
		return nil, err
	}
	if q.Command != "" {
		return c.returning(env, q)
	}
	size := int(remote.Number(remote.Inherited(q.Table), "fetch_size", 0))
	r := &cursor{env: env, conn: c, query: q, style: inputStyle(env), rollbacks: c.rollbacks, size: cmp.Or(size, firstFetch), fixed: size > 0}
	if q.Small && !r.fixed { // without a cursor the server may use a parallel plan
		return r, r.request(q.SQL)
	}
	c.cursors++
	r.name = fmt.Sprint("c", c.cursors)
	sql := c.closes + "DECLARE " + r.name + " NO SCROLL CURSOR FOR " + q.SQL + "; " + r.fetchSQL()
	c.closes = ""
	return r, r.request(sql)
}

func (r *cursor) fetchSQL() string { return fmt.Sprint("FETCH ", r.size, " FROM ", r.name) }

func (r *cursor) request(sql string) error {
	return r.conn.wait(r.env.Context, r.query.SQL, func() error {
		r.reader, r.requested, r.conn.fetching = r.conn.send(sql), true, r
		return nil
	})
}

// settle reads the answer to the FETCH that is under way, if any.
func (c *connection) settle(ctx context.Context) error {
	r := c.fetching
	if r == nil {
		return nil
	}
	r.err = commandError(c.Wait(ctx, func() (err error) {
		for c.fetching = nil; err == nil && r.reader.NextResult(); {
			err = r.next.Read(r.reader.ResultReader(), 0)
		}
		return cmp.Or(r.reader.Close(), err)
	}), r.query.SQL)
	return r.err
}

// advance makes the next rows the current ones.
func (r *cursor) advance() error {
	if !r.requested {
		if err := r.request(r.fetchSQL()); err != nil {
			return err
		}
	}
	if r.conn.fetching == r {
		r.err = r.conn.settle(r.env.Context)
	}
	if r.err != nil {
		return r.err
	}
	r.current, r.next, r.requested = r.next, r.current, false
	if r.done = r.name == "" || r.current.Rows < r.size; r.done {
		return nil
	}
	if !r.fixed {
		r.size = min(2*r.size, maxFetch, 1+r.size*remote.BatchBytes/r.current.Bytes)
	}
	if r.fetches++; r.fetches > 1 && !r.query.Locks {
		return r.request(r.fetchSQL())
	}
	return nil
}

func (r *cursor) Next(out []*vector.Vector, limit int) (int, error) {
	if r.current.Empty() && !r.done {
		if err := r.advance(); err != nil {
			return 0, err
		}
	}
	return r.current.Convert(r.style, r.query.Fields, out, limit)
}

func (r *cursor) Close() {
	if r.name != "" && r.rollbacks == r.conn.rollbacks {
		r.conn.closes += "CLOSE " + r.name + "; "
	}
}
