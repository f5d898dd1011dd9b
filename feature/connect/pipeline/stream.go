package pipeline

import (
	"context"
	"errors"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/feature/connect/apply"
	"datapunk/feature/connect/load"
	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/types"
)

const (
	// conflictWait is how long a transaction reads on for the change that resolves a unique conflict or satisfies a foreign key.
	conflictWait = 30 * time.Second
	// newTablesInterval is how often a remote schema is listed.
	newTablesInterval = 5 * time.Second
)

// streamSource follows foreign tables of a broker or a database.
type streamSource struct {
	*pipeline
	all       []*member
	members   []*member         // that are not suspended
	relations []*sourceRelation // of the members, when it was opened
	stream    fdw.Stream        // of a database, nil while a snapshot is due
	batch     fdw.StreamBatch
	// merges says whether a transaction takes the batches that are ready. A retry has to commit those before the one that fails.
	merges     bool
	finishTime time.Duration // of the last transaction that has scanned a table

	database     *database       // nil for a broker
	described    []*record.Table // of the members
	listed       time.Time       // when the remote schema last was
	requests     <-chan *verification
	unregister   func()
	verification *verification // being served, or nil
	snapshot     fdw.Snapshot  // being reached or read, or nil

	restart        *restart // that ends the worker, or nil
	suspendedNames []string // at the source
	missing        int      // how many members, the last, are only in the log and not in the next snapshot
	adopted        bool     // see adoptColumns
	retired        bool     // a member has been suspended since it was opened
}

func openStream(s ext.Session, p *pipeline) (_ source, err error) {
	x := &streamSource{pipeline: p, merges: p.failures == 0 && p.RateLimit == 0, unregister: func() {}}
	if x.all, err = p.members(s); err != nil {
		return nil, err
	}
	x.members = x.all
	if err := x.suspendOrResume(s); err != nil {
		return nil, err
	}
	if x.relations, err = sourceRelations(s, x.members); err != nil {
		return nil, err
	}
	if x.relations[0].changes == nil {
		return x, x.openBroker(s)
	}
	if x.database, err = changeSource(s, x.members); err != nil {
		return nil, err
	}
	if x.described, _, err = x.database.DescribeTables(s.Env(), x.changeRequest()); err != nil {
		return nil, err
	}
	x.requests, x.unregister = verifiersOf(s).register(s, p)
	return x, nil
}

func (x *streamSource) openBroker(s ext.Session) error {
	tables, err := streamTables(x.relations)
	if err != nil {
		return err
	}
	x.described = make([]*record.Table, len(tables))
	c, err := s.Catalog()
	if err != nil {
		return err
	}
	var targets []types.OID
	for _, m := range x.members {
		m.state.Copy = "" // a broker has no snapshot
		targets = append(targets, m.target)
	}
	r := x.relations[0]
	if multi, ok := r.streamer.(connector.MultiStreamer); ok {
		x.stream, err = multi.StreamTables(s.Env(), r.request, tables, apply.Dependencies(c, targets))
	} else {
		x.stream, err = r.streamer.Stream(s.Env(), r.request)
	}
	return err
}

func (x *streamSource) wait(ctx context.Context, limit int) (_ bool, err error) {
	if x.stream == nil {
		return true, nil
	}
	select {
	case x.verification = <-x.requests:
		x.closeStream()
		return true, nil
	default:
	}
	x.batch, err = x.stream.Next(ctx, limit)
	return len(x.batch.Records)+len(x.batch.States) > 0 || x.batch.Position != "", x.restarting(err)
}

func (x *streamSource) load(s ext.Session, l *load.Loader, limit int, more func() bool) (p progress, err error) {
	p.name = x.relations[0].name
	t, err := x.begin(s, l, more)
	if err != nil {
		return p, err
	}
	defer t.Close()
	switch err = t.adoptColumns(); {
	case err != nil:
	case x.stream != nil:
		err = x.follow(t, limit)
	case x.needsSnapshot():
		err = x.synchronize(t, limit)
	default:
		if err = x.openChanges(t, "", limit); err == nil {
			err = x.follow(t, limit)
		}
	}
	if err == nil {
		err = t.finish()
	}
	if e, ok := errors.AsType[*pgerr.Error](err); ok && x.database != nil && x.Stop && e.Hint == "" && (e.Code[:2] == "22" || e.Code[:2] == "23") {
		err = new(*e).WithHint("Adapt the target, and the pipeline continues. To set such rows aside and commit the rest of their transactions, " +
			"call datapunk.alter_pipeline with on_error => 'quarantine'.")
	}
	p.position, p.lag, p.lagUnit, p.recorded = x.batch.Position, x.batch.Lag, x.batch.LagUnit, err == nil
	return p, x.restarting(err)
}

// follow applies the current batch, and further ones up to a position at which the transaction may commit.
func (x *streamSource) follow(t *transaction, limit int) error {
	var related relatedRows
	for {
		goOn, err := t.apply(t.withoutRedundant(x.batch))
		if err != nil {
			return err
		}
		if x.batch.Position != "" {
			related.caughtUp = related.caughtUp || x.batch.Lag == 0 || len(x.batch.Records) == 0
			if goOn, err = x.continues(t, goOn); err == nil && !goOn && x.database == nil {
				goOn, err = related.awaited(t)
			}
			if err != nil || !goOn {
				return err
			}
		}
		if x.batch, err = x.stream.Next(t.s.Context(), limit); err != nil {
			return err
		}
	}
}

// withoutRedundant counts the records that a broker has marked as filtered, and removes them.
func (t *transaction) withoutRedundant(b fdw.StreamBatch) fdw.StreamBatch {
	b.Records = slices.DeleteFunc(b.Records, func(r record.Record) bool {
		if r.Err == connector.ErrRedundant {
			t.targets[r.Table.Index].Loader.Skip(1)
		}
		return r.Err == connector.ErrRedundant
	})
	return b
}

// relatedRows is a transaction's wait for rows that a broker delivers out of order.
type relatedRows struct {
	caughtUp  bool
	nextCheck time.Time // so that checks take at most a fifth of a backlog's time
}

// awaited reports whether a foreign key is violated that further messages may satisfy.
func (r *relatedRows) awaited(t *transaction) (bool, error) {
	start := t.s.Host().Now()
	if r.caughtUp && start.Sub(t.total.Started) >= conflictWait {
		return false, nil
	} else if start.Before(r.nextCheck) {
		return true, nil
	}
	dangling, err := t.Dangling()
	r.nextCheck = start.Add(5 * t.s.Host().Now().Sub(start))
	return dangling, err
}

// continues reports whether a transaction that could commit takes another batch.
func (x *streamSource) continues(t *transaction, inTime bool) (bool, error) {
	age := t.s.Host().Now().Sub(t.total.Started)
	prefetcher, _ := x.stream.(fdw.Prefetcher)
	switch {
	case len(x.batch.Records) == 0 || x.retired:
		return false, nil
	case x.merges && inTime && prefetcher != nil && prefetcher.Ready():
		return true, nil
	case x.merges && t.Scans() && age < 2*x.finishTime: // so that scans take at most a third of a backlog's time
		return true, nil
	}
	conflicts, err := t.Conflicts()
	return conflicts && age < conflictWait, err
}

func (x *streamSource) finish(ctx context.Context, p progress, err error) error {
	if v := x.verification; v != nil {
		x.verification = nil
		v.handOver(ctx, x, err)
	}
	if err != nil || x.stream == nil {
		return err
	}
	x.merges = x.merges || x.RateLimit == 0 && len(x.batch.Records) == 0
	return x.stream.Ack(ctx, p.position)
}

// maintain runs between transactions, and ends the worker if it has changed the pipeline.
func (x *streamSource) maintain(ctx context.Context, w *worker) error {
	if x.retired {
		return errChanged
	} else if x.database == nil || !x.AddsTables && len(x.members) == len(x.all) || w.host.Now().Sub(x.listed) < newTablesInterval {
		return nil
	}
	var changed bool
	err := w.conn.Do(ctx, func(s ext.Session) (err error) {
		if changed, err = x.mayResume(s); err == nil && !changed && x.AddsTables {
			if changed, err = x.forgetScratchTables(s); err == nil && !changed {
				changed, err = x.addNewTables(s)
			}
		}
		return err
	})
	if x.listed = w.host.Now(); err == nil && changed {
		return errChanged
	}
	return err
}

func (x *streamSource) closeStream() {
	if x.stream != nil {
		x.stream.Close()
	}
	x.stream = nil
}

func (x *streamSource) close() {
	x.closeStream()
	x.unregister()
	if v := x.verification; v != nil {
		v.reply(errChanged)
	}
}
