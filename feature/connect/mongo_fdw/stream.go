package mongo_fdw

import (
	"context"
	"errors"
	"math"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// stream follows a change stream. No event marks the end of a transaction, so records are held until a later time shows.
type stream struct {
	*source // without the skipped collections
	changes *mongo.ChangeStream
	sharded bool

	start, until clusterTime
	done         clusterTime     // all events up to it have been read
	latest       clusterTime     // of the last event
	ready, held  []record.Record // up to done, and after it
	bytes        int             // of the events since the last batch
	partial      bool            // records after done were returned
	lag          int64
	missing      error // for a collection that is gone, in case no event says so
	drift        error // follows the ready records
}

const batchBytes = 4 << 20

func (wrapper) Changes(env *function.Env, r fdw.ChangeRequest) (_ fdw.Stream, err error) {
	s := &stream{until: math.MaxUint64}
	var undeclared []string
	if r.Until != "" {
		s.until, _, err = parsePosition(r.Until)
	}
	if r.Until != "" && !slices.ContainsFunc(r.Tables, func(t fdw.ChangeTable) bool { return !t.Skip }) { // the oplog may be gone
		s.done = s.until
	} else if err == nil {
		s.done, undeclared, err = parsePosition(r.Position)
	}
	if err == nil {
		s.source, err = openSource(env, r)
	}
	if err != nil {
		return nil, err
	}
	for _, name := range undeclared {
		s.collections[0].state.Undeclared[name], s.collections[0].stateChanged = true, true
	}
	s.start, s.collections = s.done, slices.DeleteFunc(s.collections, func(c *collection) bool { return c.foreign.Skip })
	if err := s.Call(env.Context, s.check); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// check verifies that the server and its collections are those of the position.
func (s *stream) check(ctx context.Context) error {
	if len(s.collections) == 0 && s.done < s.until {
		return errors.New("there is no collection to follow")
	}
	hello, err := s.database("admin").RunCommand(ctx, bson.M{"hello": 1}).Raw()
	if err != nil {
		return err
	}
	kind, _ := hello.Lookup("msg").StringValueOK()
	s.sharded = kind == "isdbgrid"
	if seconds, increment, ok := hello.Lookup("operationTime").TimestampOK(); ok && !s.sharded && timeOf(seconds, increment) < s.done {
		return s.lost("ends before")
	}
	for _, c := range s.collections {
		switch uuid, err := c.identify(ctx); {
		case pgerr.Is(err, pgerr.FdwTableNotFound):
			s.missing = c.dropped()
		case err != nil:
			return err
		case uuid == "" || uuid == c.state.UUID:
		case c.state.UUID != "":
			return fdw.Drift(c.foreign.Table, "collection \"%s\" was dropped or renamed, and another one has its name", c.source)
		default:
			c.state.UUID, c.stateChanged = uuid, true
		}
	}
	return nil
}

func (s *stream) lost(how string) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "the oplog of server \"%s\" %s the pipeline's position", s.Server.Name, how).
		WithHint("Copy all tables again with datapunk.resync_pipeline.")
}

func (c *collection) dropped() error {
	return fdw.Drift(c.foreign.Table, "collection \"%s\" was dropped or renamed", c.source)
}

func (*stream) Ack(context.Context, string) error { return nil }

func (s *stream) Close() {
	s.closeChanges()
	s.source.Close()
}

func (s *stream) closeChanges() {
	if s.changes != nil {
		s.release(s.changes.Close)
		s.changes = nil
	}
}

func (s *stream) Next(ctx context.Context, limit int) (fdw.StreamBatch, error) {
	before := s.done
	err := s.Call(ctx, func(ctx context.Context) error {
		const fatalError, historyLost = 280, 286
		err := s.fill(ctx, limit)
		if hasCode(err, fatalError, historyLost) {
			return s.lost("no longer has")
		}
		for i := 0; i < len(s.collections) && err == nil; i++ {
			err = s.collections[i].checkCollidingIDs(ctx)
		}
		return err
	})
	if err == nil && s.done == before {
		err = s.drift
	}
	if err != nil {
		return fdw.StreamBatch{}, err
	}
	return s.batch(s.done > before), nil
}

// batch returns the complete transactions, or else a part of the open one.
func (s *stream) batch(advanced bool) fdw.StreamBatch {
	b := fdw.StreamBatch{Lag: s.lag, LagUnit: "seconds", States: map[int]string{}}
	if s.bytes = 0; !advanced && (s.partial || s.held != nil) {
		b.Records, s.held, s.partial = s.held, nil, true
		return b
	}
	b.Records, s.ready, s.partial = s.ready, nil, false
	b.Position, b.End = s.done.String(), s.done >= s.until
	for _, c := range s.collections {
		if c.stateChanged {
			b.States[c.table.Index], c.stateChanged = c.state.String(), false
		}
	}
	return b
}

func (s *stream) fill(ctx context.Context, limit int) (err error) {
	deadline := s.Host.Now().Add(min(connector.IdleWait, s.Timeout/4))
	for more := true; more && s.drift == nil && s.done < s.until; {
		if s.changes == nil {
			if s.changes, err = s.watch(ctx, s.start); err != nil {
				return err
			}
		}
		if s.changes.TryNext(ctx) {
			err = s.handle(ctx, s.changes.Current)
		} else {
			err = s.caughtUp()
		}
		if err != nil {
			return err
		}
		buffered := s.changes != nil && s.changes.RemainingBatchLength() > 0
		more = len(s.ready)+len(s.held) < limit && s.bytes < batchBytes && (buffered || s.ready == nil && s.Host.Now().Before(deadline))
	}
	return nil
}

// advance notes that there are no further events up to a time.
func (s *stream) advance(to clusterTime) {
	if s.done = max(s.done, min(to, s.until)); s.done >= s.latest {
		s.ready, s.held = append(s.ready, s.held...), nil
	}
}

// caughtUp handles an empty reply, whose resume token says how far the server has read.
func (s *stream) caughtUp() error {
	if err := s.changes.Err(); err != nil {
		return err
	}
	token, _ := s.changes.ResumeToken().Lookup("_data").StringValueOK()
	at, ok := tokenTime(token)
	if !ok || s.changes.ID() == 0 {
		return errors.New("the change stream has ended, or has no resume token")
	}
	if s.sharded || at == s.start && at != s.latest { // another shard may have events at that time, or it has not come yet
		at--
	}
	s.advance(at)
	s.lag, s.drift = 0, s.missing
	return nil
}

func (s *stream) handle(ctx context.Context, event bson.Raw) error {
	text := func(path ...string) string {
		value, _ := event.Lookup(path...).StringValueOK()
		return value
	}
	seconds, increment, _ := event.Lookup("clusterTime").TimestampOK()
	at, operation := timeOf(seconds, increment), text("operationType")
	if s.advance(at - 1); at <= s.done && operation == "invalidate" {
		s.closeChanges()
		s.start = at + 1
	}
	if at <= s.done || at > s.until {
		return nil
	}
	s.latest, s.bytes, s.lag = at, s.bytes+len(event), max(s.Host.Now().Unix()-int64(seconds), 0)
	from, to := text("ns", "db")+"."+text("ns", "coll"), text("to", "db")+"."+text("to", "coll")
	for _, c := range s.collections {
		if c.source != from && c.source != to && operation != "invalidate" {
			continue
		}
		key, isChange := event.Lookup("documentKey").DocumentOK()
		if !isChange {
			s.drift = c.dropped()
			return nil
		}
		c.noteCollidingIDs(key.Lookup("_id"))
		document, exists := event.Lookup("fullDocument").DocumentOK()
		if !exists && s.sharded && operation == "update" { // the server has looked for the old shard key
			found, err := c.collection.FindOne(ctx, bson.M{"_id": bson.M{"$eq": key.Lookup("_id")}}).Raw()
			if err != nil && !errors.Is(err, mongo.ErrNoDocuments) {
				return err
			}
			document, exists, s.bytes = found, err == nil, s.bytes+len(found)
		}
		if exists {
			r := c.complete(c.decode(document, record.Upsert), event)
			if operation != "insert" {
				uncounted := c.decoder
				r.Old = uncounted.decode(key, record.Delete).Fields
			}
			s.held = append(s.held, r)
		} else if operation == "delete" {
			s.held = append(s.held, c.decode(key, record.Delete))
		}
	}
	return nil
}
