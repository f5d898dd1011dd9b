package autoindex

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types/format"
	"datapunk/types/safesql"
)

const (
	// lockWait bounds how long the job queues for a lock, and how long a build goes on while a session waits for it.
	lockWait = 50 * time.Millisecond
	// buildLockWait lets a build wait longer for old transactions, which holds nobody up.
	buildLockWait = "lock_timeout=1min"
	// postponeRounds is how long a build that gave way is not tried again.
	postponeRounds = 3
)

var (
	errGaveWay   = errors.New("another session needed a lock on the table")
	errTurnedOff = errors.New("automatic indexing was turned off")
)

// build creates an index online. A failure of the build itself is logged and not returned.
func (r *round) build(l *leaf) error {
	e, err := r.register(l)
	if e == nil || err != nil {
		return err
	}
	if failure := r.runBuild(e); failure != nil {
		return r.abandon(e, failure)
	}
	err = r.do(func(s ext.Session, c catalog.Snapshot) error {
		if x := e.named(c); x != nil {
			e.oid = cmp.Or(e.oid, x.OID)
		}
		return e.enter(s, verifying, "created", fmt.Sprintf("would have saved an estimated %.1f ms, for %.1f ms of writes", l.of.benefit, l.of.writeCost))
	})
	if err != nil {
		return err
	}
	r.db.watched[e.oid] = newWatch(r.host.Now(), l)
	r.created.Add(1)
	r.built++
	return r.load()
}

// register commits the entry of an index. It returns nil if the table has changed since the analysis.
func (r *round) register(l *leaf) (e *entry, _ error) {
	key := entryKey{l.Index.Table, signature(l.Index)}
	err := r.do(func(s ext.Session, c catalog.Snapshot) error {
		table, earlier := c.Relation(key.table), cmp.Or(r.entries[key], &entry{state: retired})
		if table == nil || !earlier.mayRetry(r.host.Now()) || covered(c, l.Index) || !(sample{relations: []*desc.Relation{l.of.table}}).current(c) {
			return nil
		}
		random, err := s.System("SELECT left(gen_random_uuid()::text, 8)")
		if err != nil {
			return err
		}
		e = &entry{table: key.table, definition: key.definition, name: indexName(table, l.Index, random[0].Text(0)), state: building,
			estimated: l.bytes, failures: earlier.failures}
		e.ddl = "CREATE INDEX CONCURRENTLY " + format.QuoteIdent(e.name) + " ON " + ext.QualifiedName(c, table) + safesql.Unchecked(l.of.clauses).String()
		r.entries[key] = e
		return e.save(s)
	})
	return e, err
}

// indexName has a random suffix, so that it collides with no name in a user's migration.
func indexName(table *desc.Relation, def *desc.IndexDef, suffix string) string {
	name := "auto_" + table.Name
	for _, k := range def.Keys {
		name += "_" + k.Name
	}
	return strings.ToValidUTF8(name[:min(len(name), parser.MaxName-len(suffix)-1)], "") + "_" + suffix
}

// runBuild runs the DDL in a second session, and cancels it as soon as it is in somebody's way.
func (r *round) runBuild(e *entry) error {
	builder, err := ext.ConnectWorker(r.ctx, r.host, login(r.name.Name), buildLockWait)
	if err != nil {
		return err
	}
	defer builder.Close()
	var done sync.WaitGroup
	ctx, cancel := context.WithCancel(r.ctx)
	pid := builder.PID()
	var objection error
	done.Go(func() {
		defer cancel()
		for objection == nil && r.host.Sleep(ctx, lockWait) {
			objection = r.supervise(e, pid)
		}
	})
	stop := sync.OnceFunc(func() { cancel(); done.Wait() })
	defer stop()
	_, err = builder.Exec(ctx, e.ddl)
	if stop(); err == nil {
		return nil
	}
	return cmp.Or(objection, err)
}

// supervise records the OID of an index that is being built, and returns why the build must stop, if it must.
func (r *round) supervise(e *entry, builder int32) (objection error) {
	err := r.do(func(s ext.Session, c catalog.Snapshot) error {
		waiting, err := s.System(`SELECT pid FROM pg_locks WHERE NOT granted AND locktype = 'relation' AND $1 = ANY (pg_blocking_pids(pid))`, builder)
		switch x := e.named(c); {
		case len(waiting) > 0:
			objection = errGaveWay
		case !creating(r.host):
			objection = errTurnedOff
		case err == nil && e.oid == 0 && x != nil:
			e.oid = x.OID
			return e.save(s)
		}
		return err
	})
	return cmp.Or(objection, err)
}

// abandon logs a build that has not finished, and removes what it has left.
func (r *round) abandon(e *entry, failure error) error {
	action, reason := "postponed", failure.Error()
	if errors.Is(failure, errGaveWay) || errors.Is(failure, errTurnedOff) || lockFailed(failure) {
		e.retryAt = r.host.Now().Add(postponeRounds * interval(r.host))
	} else {
		action = "failed"
		e.fail(r.host.Now())
		r.failed.Add(1)
	}
	if err := r.do(func(s ext.Session, _ catalog.Snapshot) error { return e.enter(s, building, action, reason) }); err != nil {
		return err
	}
	return r.review(e)
}

func lockFailed(err error) bool {
	return pgerr.Is(err, pgerr.LockNotAvailable) || pgerr.Is(err, pgerr.TRDeadlockDetected)
}
