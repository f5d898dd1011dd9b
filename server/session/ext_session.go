package session

import (
	"context"
	"net"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/auth/login"
	"datapunk/server/node/identity"
	"datapunk/server/session/sqlerror"
	"datapunk/types"
	"datapunk/types/vector"
)

// NewBackground opens a session for ext.Host.Connect.
func (e *Engine) NewBackground(loginRole ext.Login) (*Session, error) {
	options := map[string]string{"application_name": loginRole.Application, "client_encoding": "UTF8"}
	if loginRole.Local {
		options["default_transaction_read_only"], options["datapunk.max_staleness"] = "on", "-1"
		options["default_transaction_isolation"] = "read committed"
	}
	if loginRole.Maintenance {
		return e.open(e.PID(), login.MaintenanceWorker, loginRole.Role, loginRole.Database, options)
	} else if loginRole.Role != "" {
		return e.open(e.PID(), login.BackgroundWorker, loginRole.Role, loginRole.Database, options)
	}
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	options["search_path"], options["default_transaction_isolation"] = "pg_catalog, pg_temp", "read committed"
	return e.open(e.PID(), login.ExtensionWorker, shared.Role(desc.Superuser).Name, loginRole.Database, options)
}

// NewForRoute opens a session for ext.Host.ConnectClient.
func (e *Engine) NewForRoute(database, role, application string) (*Session, error) {
	return e.open(e.PID(), login.RouteClient, role, database, map[string]string{"application_name": application, "client_encoding": "UTF8", "role": role})
}

// SetLocal implements ext.ClientConn.
func (s *Session) SetLocal(name, value string) error { return s.vars.Set(name, value, true) }

// BeginReadOnly is BEGIN READ ONLY in an idle session, without the cost of a statement.
func (s *Session) BeginReadOnly(ctx context.Context) error {
	s.env.StatementTime = s.engine.Now()
	s.interrupted.Store(nil)
	s.reconfigure()
	if err := s.checkMayStart(ctx); err != nil {
		return err
	}
	s.log.sampled = s.sample(s.current().logging.Transactions)
	s.begin()
	s.block = true
	return s.vars.Set("transaction_read_only", "on", true)
}

// CommitReadOnly is the COMMIT for BeginReadOnly. It ends the block like an implicit transaction.
func (s *Session) CommitReadOnly(ctx context.Context) error {
	if s.failed || len(s.savepoints) > 0 {
		return s.Simple(ctx, "COMMIT")
	}
	s.block = false
	return s.Sync(ctx)
}

// Current implements ext.ClientConn.
func (s *Session) Current(name string) string {
	value, _, _ := s.vars.Get(name, true) // a setting that the role may not read counts as missing
	return value
}

// SetAddress implements ext.ClientConn.
func (s *Session) SetAddress(remote, local net.Addr) { s.Connected(remote, local, "", "", nil) }

// NewMerger opens a session for merging ranked indexes. It does not log in, so the settings of roles and databases do not apply.
func (e *Engine) NewMerger(superuser, database string) (*Session, error) {
	return e.open(e.PID(), login.ExtensionWorker, superuser, database, map[string]string{"application_name": "index merger",
		"statement_timeout": "0", "default_transaction_isolation": "read committed", "default_transaction_read_only": "off"})
}

// Txn returns the transaction in which the next statement will run.
func (s *Session) Txn() (kv.Txn, error) {
	if s.failed {
		return nil, sqlerror.Aborted()
	}
	s.begin()
	return s.env.Txn, nil
}

// WrapStore lets the owner of a background session intercept its future transactions (jobs.Transactional).
func (s *Session) WrapStore(wrap func(kv.Session) kv.Session) { s.env.Locker = wrap(s.env.Locker) }

// extSession implements ext.Session.
type extSession struct{ s *Session }

func (x extSession) Host() ext.Host           { return x.s.engine.Host }
func (x extSession) Context() context.Context { return x.s.env.Eval.Context }
func (x extSession) User() ext.Name           { return ext.Name{OID: x.s.env.User.OID, Name: x.s.env.User.Name} }
func (x extSession) Database() ext.Name {
	return ext.Name{OID: x.s.env.Database.OID, Name: x.s.env.Database.Name}
}
func (x extSession) Superuser() bool                    { return x.s.superuser() }
func (x extSession) Catalog() (catalog.Snapshot, error) { return x.s.snapshot() }
func (x extSession) Notice(e *pgerr.Error)              { x.s.notice(e) }

// Setting implements ext.Session. The transaction's modes are not among the session's variables.
func (x extSession) Setting(name string) string {
	if strings.HasPrefix(name, "transaction_") {
		return x.s.valueNow(setting.Find(name))
	}
	return x.s.Setting(name)
}

// OnCommit implements ext.Session. The store calls back before the commit is durable and visible, so fn waits for that.
func (x extSession) OnCommit(fn func()) {
	e := x.s.engine
	x.s.env.Txn.OnCommit(func(at kv.Timestamp) {
		e.Aside(func() {
			ctx, cancel := context.WithTimeout(e.Context, time.Minute) // a deposed leader's commit never becomes visible
			defer cancel()
			for e.DB.Visible() < at {
				if e.sleep(ctx, 1000) != nil {
					return
				}
			}
			fn()
		})
	})
}

// parameters converts the arguments of a statement.
func (x extSession) parameters(args []any) ([]*vector.Vector, error) {
	params := make([]*vector.Vector, len(args))
	for i, arg := range args {
		if v, ok := arg.(*vector.Vector); ok { // a constant of any type, which the caller may overwrite between runs
			params[i] = v
			continue
		}
		_, t, _ := ext.TextOf(arg)
		params[i] = vector.New(t, 1)
		if err := ext.SetValue(&x.s.format, params[i], 0, arg); err != nil {
			return nil, err
		}
		params[i].Const = true
	}
	return params, nil
}

func (x extSession) System(sql string, args ...any) (rows []ext.Row, err error) {
	params, err := x.parameters(args)
	if err != nil {
		return nil, err
	}
	defer x.s.asSystem()()
	err = runner(x).kept(ownKey{sql, types.PgCatalog}, params, func(columns []*vector.Vector, i int) error {
		rows = append(rows, ext.RowOf(&x.s.format, columns, i))
		return nil
	})
	if err == nil {
		err = x.s.checks.EndStatement()
	}
	return rows, err
}

// OnRestoredCopy reports whether an object came with a restored copy that has not been activated.
func (x extSession) OnRestoredCopy(object types.OID) (bool, error) {
	state, err := identity.Load(x.s.engine.DB)
	return state.Paused(object), err
}
