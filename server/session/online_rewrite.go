package session

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/auth/login"
	"datapunk/server/maintenance"
	"datapunk/server/monitor/tablestats"
	"datapunk/server/pgwire/client"
	"datapunk/sql/bind"
	"datapunk/sql/stmt"
)

func (s *Session) newRewrite() *maintenance.OnlineRewrite {
	e := s.engine
	o := &maintenance.OnlineRewrite{Try: language{s}.Within, Record: &maintenance.Rewrite{Database: s.env.Database.OID},
		Aside: func(fn func(context.Context)) { e.Aside(func() { fn(e.Context) }) }}
	o.HighestRow = s.highestRow
	o.Written = func(storage uint32) bool {
		return slices.ContainsFunc(s.counts, func(d tablestats.Delta) bool { return d.Storage == storage })
	}
	return o
}

// withRewrite connects a DDL executor to the session's online rewrite, if there is one.
func (s *Session) withRewrite(x *ddl.Executor) *ddl.Executor {
	if o := s.engine.Maintenance.Rewriting(&s.backend); o != nil {
		x.Online, x.LockTimeout = &o.Online, cmp.Or(o.LockWait, x.LockTimeout)
		if o.Repeats {
			x.Notice = func(*pgerr.Error) {}
		}
	}
	return x
}

// alterOnline runs a DDL statement. With datapunk.online_rewrite, a user's ALTER TABLE rewrites tables without blocking
// their writers.
func (s *Session) alterOnline(ctx context.Context, sql string, node *pg.Node, run func() error) error {
	if node.GetAlterTableStmt() == nil || !setting.OnlineRewrite.In(s) || stmt.CommitsOnItsWay(node) || s.engine.dryRun != nil ||
		s.env.ReadOnly || s.inExtensionScript() || s.engine.Maintenance.Rewriting(&s.backend) != nil {
		return run()
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	} else if s.env.Binder("", snapshot).Origin.Kind != bind.FromUser {
		return run()
	}
	o := s.newRewrite()
	if resumed, ok := ctx.Value(resumedRewrite{}).(*maintenance.Rewrite); ok {
		txnTime, stmtTime := s.env.TxnTime, s.env.StatementTime
		defer func() { s.env.TxnTime, s.env.StatementTime = txnTime, stmtTime }()
		o.Record, s.env.TxnTime, s.env.StatementTime = resumed, resumed.TxnTime, resumed.StatementTime
	} else {
		o.Record.Statement, o.Record.User, o.Record.Settings = sql, s.sessionUser().OID, s.settingsToResume()
		o.Record.TxnTime, o.Record.StatementTime = s.env.TxnTime, s.env.StatementTime
	}
	o.Refusal = s.preventInTransactionBlock("an online rewrite")
	return s.Maintenance().RewriteOnline(ctx, o, run)
}

// RewriteOnline implements engine.Session.
func (x extSession) RewriteOnline(attempt func(begin func(), adopt func() error) error) error {
	s := x.s
	if s.engine.dryRun != nil || s.engine.Maintenance.Rewriting(&s.backend) != nil {
		return attempt(func() {}, func() error { return nil })
	}
	o := s.newRewrite()
	o.Scripted = true
	return s.Maintenance().RewriteOnline(x.Context(), o, func() error {
		return attempt(o.Begin, func() error {
			executor, err := x.DDL()
			if err != nil {
				return err
			}
			return executor.AdoptCopies()
		})
	})
}

// settingsToResume returns the settings under which another session computes the same values as this one.
func (s *Session) settingsToResume() map[string]string {
	settings := map[string]string{}
	for key, value := range s.vars.All() {
		d := setting.Find(key)
		own := d == nil || d.Context == setting.User && !strings.Contains(key, "transaction")
		if own && !s.vars.FollowsNode(key) && key != "session_authorization" && key != "client_encoding" {
			settings[key] = value
		}
	}
	for _, name := range append([]string{"search_path", "role"}, setting.ValueSettings...) { // the server's values may change
		settings[name] = s.Setting(name)
	}
	return settings
}

// resumedRewrite is the context key of the record that a statement resumes.
type resumedRewrite struct{}

// ResumeRewrite finishes an interrupted online rewrite, by running its statement in a new session of the same user.
func (e *Engine) ResumeRewrite(ctx context.Context, r *maintenance.Rewrite, database string, user *desc.Role) error {
	if err := e.Maintenance.CountResumption(ctx, r); err != nil {
		return err
	}
	settings := maps.Clone(r.Settings)
	maps.Copy(settings, map[string]string{"application_name": "table rewriter", "statement_timeout": "0", "lock_timeout": "0",
		"default_transaction_isolation": "read committed", "default_transaction_read_only": "off", "datapunk.online_rewrite": "on"})
	s, err := e.open(e.PID(), login.ExtensionWorker, user.Name, database, settings)
	if err != nil {
		return err
	}
	defer s.Close()
	s.Attach(&client.Local{})
	return s.Simple(context.WithValue(ctx, resumedRewrite{}, r), r.Statement)
}

// highestRow returns the highest row number that a storage has allocated.
func (s *Session) highestRow(storage uint32) (uint64, error) {
	return s.engine.rows.Highest(s.env.Txn, storage)
}
