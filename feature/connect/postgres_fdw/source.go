package postgres_fdw

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types/safesql"
)

// A consumer has a replication slot and a publication of its name. Its position is an LSN.
var _ fdw.ChangeSource = wrapper{}

// followed is a table of a fdw.ChangeRequest.
type followed struct {
	definition
	request  fdw.ChangeTable
	name     string
	table    *record.Table
	declared map[string]fdw.Column // by remote name
	// generated has the columns that the log omits, or that the foreign table computes.
	generated []string
	pending   *pendingShape // or nil
}

func dialSource(env *function.Env, r fdw.ChangeRequest, replication bool) (*connection, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	conn, err := dial(env.Context, s, r.Tables[0].Server, r.User, func(c *pgconn.Config) {
		if replication {
			c.RuntimeParams["replication"] = "database"
		}
	})
	if err != nil {
		return nil, err
	}
	c := &connection{Conn: conn, now: s.Host().Now}
	if err := c.Exec(env.Context, "SET jit = off; SET idle_in_transaction_session_timeout = 0"); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func oidList(tables []*followed) safesql.SQL {
	return safesql.Join(safesql.Map(tables, func(t *followed) safesql.SQL { return safesql.Int(int64(t.OID)) }), ", ")
}

// describe returns the tables as they are now, if each passes a check.
func (c *connection) describe(ctx context.Context, r fdw.ChangeRequest, check func(*followed) error) (tables []*followed, err error) {
	definitions, err := c.definitions(ctx, r)
	for i := 0; err == nil && i < len(definitions); i++ {
		tables = append(tables, newFollowed(i, r.Tables[i], definitions[i]))
		err = check(tables[i])
	}
	return tables, err
}

func newFollowed(index int, r fdw.ChangeTable, d definition) *followed {
	r.Skip = r.Skip || d.Dropped
	t := &followed{definition: d, request: r, name: tableName(r.Table), declared: map[string]fdw.Column{},
		table: &record.Table{Index: index, WholeOld: !slices.ContainsFunc(d.Leaves, func(l leaf) bool { return l.Identity != "f" })}}
	t.table.Schema, t.table.Name = remoteName(r.Table)
	for _, c := range r.Columns {
		t.declared[remote.ColumnName(c)] = c
	}
	for _, c := range d.Columns {
		if c.Generated || t.declared[c.Name].Generated {
			t.generated = append(t.generated, c.Name)
		}
	}
	for _, name := range d.Key {
		t.table.Key = append(t.table.Key, cmp.Or(t.declared[name].Name, name))
	}
	return t
}

// record begins the record of an insertion. Where there is a key, it is an upsert, which makes a replay harmless.
func (t *followed) record(table *record.Table, line int64) record.Record {
	r := record.Record{Table: table, Fields: make([]record.Field, 0, len(t.Columns))}
	if r.Source, r.Line = t.name, line; table.Key != nil {
		r.Op = record.Upsert
	}
	return r
}

// appendField adds a remote column's value, which is nil for null. A dropped column has no name.
func (t *followed) appendField(fields []record.Field, name string, value []byte) []record.Field {
	if name == "" || slices.Contains(t.generated, name) {
		return fields
	}
	f := record.Field{Name: cmp.Or(t.declared[name].Name, name), Text: string(value)}
	if value != nil {
		f.Kind = record.Input
	}
	return append(fields, f)
}

// DescribeTables implements fdw.ChangeSource.
func (wrapper) DescribeTables(env *function.Env, r fdw.ChangeRequest) (tables []*record.Table, others []string, err error) {
	c, err := dialSource(env, r, false)
	if err != nil {
		return nil, nil, err
	}
	defer c.Close()
	known, err := c.describe(env.Context, r, func(t *followed) error {
		if last := (definition{}); t.OID == 0 && json.Unmarshal([]byte(t.request.State), &last) == nil { // the log may have changes of it
			*t = *newFollowed(t.table.Index, t.request, last)
			t.OID = 0 // under another name it is a new table
			return nil
		}
		return t.checkExists()
	})
	if err != nil {
		return nil, nil, err
	}
	tables = sliceutil.Map(known, func(t *followed) *record.Table { return t.table })
	result, err := c.query(env.Context, safesql.Format(`SELECT relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		WHERE nspname = %s AND relkind IN ('r', 'p') AND NOT relispartition AND c.oid NOT IN (%s) ORDER BY 1`,
		safesql.Literal(tables[0].Schema), oidList(known)).String())
	others = sliceutil.Map(result.Rows, func(row [][]byte) string { return string(slices.Concat(row...)) })
	return tables, others, err
}

// ReadSchema implements connector.SchemaReader.
func (wrapper) ReadSchema(env *function.Env, r fdw.ChangeRequest) (relations []connector.Relation, _ error) {
	c, err := dialSource(env, r, false)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	definitions, err := c.definitions(env.Context, r)
	for i, d := range definitions {
		t := newFollowed(i, r.Tables[i], d)
		relation := connector.Relation{Name: t.table.Name, State: d.encode(), Missing: d.OID == 0, View: d.Kind == "v" || d.Kind == "m" || d.Kind == "f"}
		if obstacle := t.checkUsable(); obstacle != nil {
			relation.Obstacle = pgerr.Of(obstacle)
		} else if d.Denied && d.Published == 0 {
			relation.Obstacle = pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of remote relation %s to publish it", t.name)
		}
		relations = append(relations, relation)
	}
	return relations, err
}

// Release implements fdw.ChangeSource.
func (wrapper) Release(env *function.Env, r fdw.ChangeRequest) error {
	c, err := dialSource(env, r, true)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.release(env.Context, r.Consumer)
}

func (c *connection) release(ctx context.Context, consumer string) error {
	if err := c.Exec(ctx, "DROP_REPLICATION_SLOT "+ext.QuoteName(consumer)+" WAIT"); err != nil && !pgerr.Is(err, pgerr.UndefinedObject) {
		return err
	}
	return c.Exec(ctx, safesql.Format("DROP PUBLICATION IF EXISTS %s", safesql.Ident(consumer)).String())
}
