// Package remote has what the wrappers of SQL databases share: a session's connections and their transactions, timeouts, option
// checks, and the conversion and buffering of rows.
package remote

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// Conn is a connection in a Pool. Commit and Rollback may be called on another goroutine while the session waits.
type Conn interface {
	// Begin starts a transaction with one snapshot.
	Begin(ctx context.Context, serializable bool) error
	Exec(ctx context.Context, sql string) error
	Commit(ctx context.Context) error
	// Rollback rolls back to a savepoint, or all for "".
	Rollback(ctx context.Context, savepoint string) error
	Close()
}

// Kind describes the connections of a wrapper.
type Kind[C Conn] struct {
	Name    string
	Connect func(ctx context.Context, s ext.Session, server *fdw.Server, user types.OID) (C, error)
	// Transient connections are closed with each transaction, like those of a server with keep_connections off.
	Transient bool
}

// Pool has a session's connections of one kind, one for each user mapping. A remote transaction starts on first use, gets savepoints
// as they are needed, and commits just before the local one.
type Pool[C Conn] struct {
	Session ext.Session
	Entries []*Entry[C]
	kind    *Kind[C]
	// timeout is statement_timeout at the last use, since an error undoes SET LOCAL before the remote rollback.
	timeout int64
}

// Entry is a connection in a Pool.
type Entry[C Conn] struct {
	Conn   C
	Server *fdw.Server // when it was opened
	User   types.OID
	// InUse reports whether the transaction has used it.
	InUse bool

	began      int      // the depth to which the remote transaction belongs
	savepoints []string // for the depths above began
	serial     int      // of the last savepoint
	lost       error    // why the transaction cannot go on
}

// Pool returns the session's pool.
func (k *Kind[C]) Pool(s ext.Session) *Pool[C] {
	return s.State(k.Name, func() ext.SessionState { return &Pool[C]{Session: s, kind: k} }).(*Pool[C])
}

// Get returns a user's connection to a server, in a transaction.
func (k *Kind[C]) Get(env *function.Env, server *fdw.Server, user types.OID) (conn C, err error) {
	s, err := ext.SessionOf(env)
	if err = cmp.Or(err, fdw.CheckUnrestricted(env)); err != nil {
		return conn, err
	}
	e, err := k.Pool(s).begin(env.Context, server, user)
	if err != nil {
		return conn, err
	}
	for e.lost == nil && e.began+len(e.savepoints) < s.Depth() {
		e.serial++
		name := "s" + strconv.Itoa(e.serial)
		if err := e.Conn.Exec(env.Context, "SAVEPOINT "+name); err != nil {
			e.lost = err
			return conn, err
		}
		e.savepoints = append(e.savepoints, name)
	}
	return e.Conn, e.checkAlive()
}

func (e *Entry[C]) checkAlive() error {
	if e.lost == nil {
		return nil
	}
	return pgerr.Newf(pgerr.ConnectionException, "connection to server \"%s\" was lost", e.Server.Name).WithDetail("%s", pgerr.Message(e.lost))
}

// serves reports whether a user shares the connection. Through a mapping without a remote name, users keep their own.
func (e *Entry[C]) serves(server *fdw.Server, user types.OID) bool {
	mapping, _ := server.Mapping(user)
	return e.Server.OID == server.OID && e.Server.MappedRole(e.User) == server.MappedRole(user) &&
		(e.User == user || mapping.Or("user", mapping.Or("username", "")) != "")
}

// SameOptions reports whether a user connects to two versions of a server in the same way.
func SameOptions(a, b *fdw.Server, user types.OID) bool {
	then, had := a.Mapping(user)
	now, has := b.Mapping(user)
	return had == has && slices.Equal(then, now) && slices.Equal(a.Options, b.Options) && a.Owner == b.Owner
}

func (p *Pool[C]) begin(ctx context.Context, server *fdw.Server, user types.OID) (*Entry[C], error) {
	p.timeout = setting.StatementTimeout.In(p.Session)
	start := func(e *Entry[C]) error {
		e.InUse, e.began, e.savepoints = true, p.Session.Depth(), nil
		return e.Conn.Begin(ctx, p.Session.Setting("transaction_isolation") == "serializable")
	}
	if i := slices.IndexFunc(p.Entries, func(e *Entry[C]) bool { return e.serves(server, user) }); i >= 0 {
		e := p.Entries[i]
		if watched, ok := any(e.Conn).(Configurable); ok {
			watched.Configure(p.Session, p.kind.Name) // the timeout may have changed
		}
		if e.InUse || SameOptions(e.Server, server, e.User) && start(e) == nil {
			return e, nil
		}
		p.Remove(e) // its options have changed, or it broke while idle
	}
	conn, err := p.kind.Connect(ctx, p.Session, server, user)
	if err != nil {
		return nil, err
	}
	e := &Entry[C]{Conn: conn, Server: server, User: user}
	if err := start(e); err != nil {
		conn.Close()
		return nil, err
	}
	p.Entries = append(p.Entries, e)
	return e, nil
}

// Current returns the name that an entry's server has now, "" if it was dropped, and whether its options still hold.
func (p *Pool[C]) Current(e *Entry[C]) (name string, valid bool) {
	if snapshot, err := p.Session.Catalog(); err == nil {
		if server, ok := snapshot.Get(desc.ClassForeignServer, e.Server.OID).(*desc.ForeignServer); ok {
			return server.Name, SameOptions(e.Server, fdw.DescribeServer(snapshot, server), e.User)
		}
	}
	return "", false
}

// Remove closes a connection. It may be called while ranging over Entries.
func (p *Pool[C]) Remove(e *Entry[C]) {
	e.Conn.Close()
	p.Entries = slices.DeleteFunc(slices.Clone(p.Entries), func(other *Entry[C]) bool { return other == e })
}

// finish ends remote transactions, concurrently for the servers with an option. It stops at the first error.
func (p *Pool[C]) finish(parallel string, end func(*Entry[C]) error) error {
	var group sync.WaitGroup
	errs := make([]error, len(p.Entries))
	for i, e := range p.Entries {
		if !e.InUse {
			continue
		}
		if Bool(e.Server.Options, parallel, false) {
			group.Go(func() { errs[i] = end(e) })
		} else if errs[i] = end(e); errs[i] != nil {
			break
		}
	}
	group.Wait()
	return cmp.Or(errs...)
}

// withStatementTimeout limits the end of remote transactions, during which the session's timer does not run.
func (p *Pool[C]) withStatementTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if slices.ContainsFunc(p.Entries, func(e *Entry[C]) bool { return e.InUse }) {
		if ms := cmp.Or(setting.StatementTimeout.In(p.Session), p.timeout); ms > 0 {
			return context.WithTimeoutCause(function.Pinned(ctx), max(time.Duration(ms)*time.Millisecond, Grace),
				pgerr.New(pgerr.QueryCanceled, "canceling statement due to statement timeout"))
		}
	}
	return ctx, func() {}
}

// PreCommit implements ext.Participant.
func (p *Pool[C]) PreCommit(ctx context.Context) error {
	for _, e := range p.Entries {
		if err := e.checkAlive(); err != nil {
			return err
		}
	}
	limited, cancel := p.withStatementTimeout(ctx)
	defer cancel()
	err := p.finish("parallel_commit", func(e *Entry[C]) error {
		ctx := ctx
		if c, ok := any(e.Conn).(WriteTracker); ok && !c.Wrote() { // giving up on a write would leave its outcome unknown
			ctx = limited
		}
		e.InUse, e.lost = false, e.Conn.Commit(ctx)
		return e.lost
	})
	for _, e := range p.Entries {
		if _, valid := p.Current(e); !valid {
			p.Remove(e)
		}
	}
	return err
}

// PrePrepare implements ext.Participant.
func (p *Pool[C]) PrePrepare() error {
	if slices.ContainsFunc(p.Entries, func(e *Entry[C]) bool { return e.InUse }) {
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot PREPARE a transaction that has operated on %s foreign tables", p.kind.Name)
	}
	return nil
}

// Release implements ext.Participant.
func (p *Pool[C]) Release(ctx context.Context, depth int) {
	for _, e := range p.Entries {
		e.release(ctx, depth)
	}
}

func (e *Entry[C]) release(ctx context.Context, depth int) {
	if at := max(depth-e.began, 0); e.InUse && e.lost == nil && at < len(e.savepoints) {
		e.lost, e.savepoints = e.Conn.Exec(ctx, "RELEASE SAVEPOINT "+e.savepoints[at]), e.savepoints[:at]
	}
	e.began = min(e.began, depth)
}

// RollbackTo implements ext.Participant. A remote transaction that began within the subtransaction ends with it.
func (p *Pool[C]) RollbackTo(ctx context.Context, depth int) {
	limited, cancel := p.withStatementTimeout(ctx)
	defer cancel()
	_ = p.finish("parallel_abort", func(e *Entry[C]) error {
		at := depth - e.began
		switch e.InUse = at >= 0; {
		case e.lost != nil:
		case at < 0:
			e.lost = e.Conn.Rollback(limited, "") // closing the connection also rolls back
		case at < len(e.savepoints):
			e.lost = e.Conn.Rollback(ctx, e.savepoints[at])
			e.release(ctx, depth)
		}
		return nil
	})
	for _, e := range p.Entries {
		if !e.InUse && (e.lost != nil || p.kind.Transient || !Bool(e.Server.Options, "keep_connections", true)) {
			p.Remove(e)
		}
	}
}

// End implements ext.Participant.
func (p *Pool[C]) End(ctx context.Context) { p.RollbackTo(ctx, -1) }

// Close implements ext.SessionState.
func (p *Pool[C]) Close() {
	for _, e := range p.Entries {
		p.Remove(e)
	}
}

// RollbackSQL returns the statement for Conn.Rollback.
func RollbackSQL(savepoint string) string {
	if savepoint == "" {
		return "ROLLBACK"
	}
	return "ROLLBACK TO SAVEPOINT " + savepoint
}

// Shareable implements ext.Shareable: connections belong to user mappings, not to clients.
func (p *Pool[C]) Shareable() {}

// Configurable is implemented by connections that depend on the settings of the session that uses them.
type Configurable interface{ Configure(ext.Session, string) }

// WriteTracker is implemented by connections that know whether their transaction has modified a table.
type WriteTracker interface{ Wrote() bool }
