package mongo_fdw

import (
	"context"
	"errors"
	"io"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readconcern"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// stream copies a collection and then follows its change stream from a point before the copy. Every record is a whole document or a
// deletion, so applying a change that the copy has already seen does no harm.
type stream struct {
	*scan   // its cursor is nil after the copy
	changes *mongo.ChangeStream
	token   string // where the change stream resumes
	// undeclared are the undeclared fields that were loaded, for which the target may have columns.
	undeclared map[string]bool
}

func (wrapper) Stream(env *function.Env, r fdw.StreamRequest) (fdw.Stream, error) {
	token, undeclared, err := parsePosition(r.Position)
	if err != nil {
		return nil, connector.BadPosition(r.Position, "the _data of a resume token")
	}
	from, err := open(env, r.Table, r.User)
	if err != nil {
		return nil, err
	}
	for _, c := range r.Table.Columns {
		from.columns = append(from.columns, columnOf(c))
	}
	from.stream = true
	from.collection = from.collection.Clone(options.Collection().SetReadConcern(readconcern.Majority()).SetReadPreference(readpref.Primary()))
	return &stream{scan: from, token: token, undeclared: undeclared}, nil
}

func (wrapper) DropStream(*function.Env, fdw.StreamRequest) error { return nil }

func (*stream) Ack(context.Context, string) error { return nil }

func (s *stream) Close() {
	if s.changes != nil {
		s.release(s.changes.Close)
	}
	s.scan.Close()
}

// startCopy takes a token and opens the cursor. They share a causally consistent session, so that the cursor sees every write that
// precedes the token, including those that a majority did not yet have.
func (s *stream) startCopy(ctx context.Context) error {
	session, err := s.driver.StartSession() // it expires on the server
	if err != nil {
		return err
	}
	ctx = mongo.NewSessionContext(ctx, session)
	if err := s.checkExists(ctx); err != nil { // also gives the session the time of the latest write
		return err
	}
	changes, err := s.collection.Watch(ctx, bson.A{}, options.ChangeStream().SetBatchSize(0).SetStartAtOperationTime(session.OperationTime()))
	if err != nil {
		return err
	}
	defer s.release(changes.Close)
	if err := s.takeToken(changes); err != nil {
		return err
	}
	return s.find(ctx, query{Filter: bson.M{}}, 0)
}

func (s *stream) takeToken(changes *mongo.ChangeStream) error {
	if s.token, _ = changes.ResumeToken().Lookup("_data").StringValueOK(); s.token == "" {
		return errors.New("the change stream has no resume token")
	}
	return nil
}

func (s *stream) Next(ctx context.Context, limit int) (b fdw.StreamBatch, err error) {
	if s.token == "" {
		if err := s.Call(ctx, s.startCopy); err != nil {
			return b, err
		}
	}
	if s.cursor != nil {
		if b.Records, err = s.Read(ctx, limit); err == io.EOF {
			s.cursor, b.Position, err = nil, s.position(), nil
		}
		for _, r := range b.Records {
			s.remember(r)
		}
		return b, err
	}
	err = s.Call(ctx, func(ctx context.Context) error {
		const fatalError, historyLost = 280, 286
		if b, err = s.readChanges(ctx, limit); hasCode(err, fatalError, historyLost) {
			return connector.Lost("the oplog of server \"%s\" no longer has the pipeline's position", s.Server.Name)
		}
		return err
	})
	return b, err
}

func (s *stream) readChanges(ctx context.Context, limit int) (b fdw.StreamBatch, err error) {
	if s.changes == nil {
		o := options.ChangeStream().SetResumeAfter(bson.M{"_data": s.token}).SetFullDocument(options.UpdateLookup).
			SetBatchSize(batchSize).SetMaxAwaitTime(min(connector.IdleWait, s.Timeout/4))
		// With the updated fields, an event could exceed the size limit of BSON.
		if s.changes, err = s.collection.Watch(ctx, bson.A{bson.M{"$unset": "updateDescription.updatedFields"}}, o); err != nil {
			s.changes = nil
			return b, err
		}
	}
	for more := true; more && s.changes.TryNext(ctx); more = len(b.Records) < limit && s.changes.RemainingBatchLength() > 0 {
		event := s.changes.Current
		key, isChange := event.Lookup("documentKey").DocumentOK()
		if !isChange && b.Records != nil { // commit the earlier changes, and then read this event again
			s.release(s.changes.Close)
			s.changes, b.Position = nil, s.position()
			return b, nil
		} else if !isChange {
			return b, connector.Lost("collection \"%s\" was dropped or renamed", s.source)
		}
		if document, exists := event.Lookup("fullDocument").DocumentOK(); exists {
			b.Records = append(b.Records, s.complete(s.decode(document, record.Upsert), event))
		} else if operation, _ := event.Lookup("operationType").StringValueOK(); operation == "delete" {
			b.Records = append(b.Records, s.decode(key, record.Delete))
		}
		seconds, _, _ := event.Lookup("clusterTime").TimestampOK()
		b.Lag = max(s.Host.Now().Unix()-int64(seconds), 0)
		if err := s.takeToken(s.changes); err != nil {
			return b, err
		}
	}
	if err = s.changes.Err(); err == nil {
		err = s.takeToken(s.changes)
	}
	b.Position, b.LagUnit = s.position(), "seconds"
	return b, err
}
