package mysql_fdw

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"

	"datapunk/ext"
	"datapunk/feature/internal/connector"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/binlog"
	"datapunk/ingest/mysqllex"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// source is a pipeline's tables and the way to their server. It does not refer to the session.
type source struct {
	config  binlog.Config
	tables  []fdw.ChangeTable
	names   []mysqllex.Name // of the tables
	seesAll bool            // including the columns that the foreign tables lack
}

func newSource(env *function.Env, r fdw.ChangeRequest) (*source, error) {
	session, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	server := r.Tables[0].Server
	c, err := configure(session, server, r.User)
	if err != nil {
		return nil, err
	}
	var watchdog remote.Watchdog
	watchdog.Configure(session, name)
	s := &source{tables: slices.Clone(r.Tables), seesAll: r.User == server.Owner || remote.Superuser(session, r.User)}
	s.config = binlog.Config{User: c.User, Password: c.Passwd, TLS: c.TLS, TLSOptional: c.AllowFallbackToPlaintext,
		Timeout: watchdog.Timeout(), Now: session.Host().Now, InitCommand: server.Options.Or("init_command", ""),
		Dial: func(ctx context.Context) (net.Conn, error) { return c.DialFunc(ctx, c.Net, c.Addr) }}
	for _, t := range r.Tables {
		database, table := remoteNames(t.Table)
		s.names = append(s.names, mysqllex.Name{Database: database, Table: table})
	}
	return s, nil
}

// explain names the foreign table in an error that a new copy resolves.
func (s *source) explain(err error) error {
	if drift, ok := errors.AsType[*binlog.Drift](err); ok {
		i := slices.Index(s.names, drift.Table)
		e := fdw.Drift(s.tables[i].Table, "%v", drift)
		if drift.Migration {
			return &connector.Recopy{Tables: []int{i}, Drift: e}
		}
		return e
	}
	return err
}

// describeSource calls use with the current definitions of a request's tables. One that the server lacks has that of its state.
func describeSource(env *function.Env, r fdw.ChangeRequest, use func(*binlog.Conn, []*converter) error) error {
	s, err := newSource(env, r)
	if err != nil {
		return err
	}
	ctx := function.Pinned(env.Context)
	conn, err := binlog.Connect(ctx, s.config)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer conn.Watch(ctx)()
	var tables []*converter
	for i, name := range s.names {
		t, err := conn.Describe(name)
		var absent *pgerr.Error
		if pgerr.Is(err, pgerr.FdwError) {
			if absent = fdw.Drift(s.tables[i].Table, "cannot follow %s: %s", name, pgerr.Of(err).Message); !binlog.IsMissing(err) {
				return absent
			}
			t, err = binlog.ParseState(name, cmp.Or(s.tables[i].State, "{}"))
		}
		if err != nil {
			return err
		}
		tables = append(tables, s.newConverter(i, t))
		tables[i].absent = absent
	}
	return use(conn, tables)
}

func (wrapper) DescribeTables(env *function.Env, r fdw.ChangeRequest) (tables []*record.Table, others []string, err error) {
	err = describeSource(env, r, func(conn *binlog.Conn, described []*converter) error {
		known, database := map[mysqllex.Name]bool{}, described[0].remote.Database
		for i, c := range described {
			if c.absent != nil && r.Tables[i].State == "" {
				return c.absent
			}
			tables, known[c.remote.Name] = append(tables, c.table), true
		}
		rows, err := conn.Query("SHOW FULL TABLES FROM " + quote(database) + " WHERE Table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')")
		for _, row := range rows {
			if !known[mysqllex.Name{Database: database, Table: row[0]}] {
				others = append(others, row[0])
			}
		}
		return err
	})
	return tables, others, err
}

// Release has nothing to do, since the server keeps its log regardless of readers.
func (wrapper) Release(*function.Env, fdw.ChangeRequest) error { return nil }
