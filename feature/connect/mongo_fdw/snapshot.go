package mongo_fdw

import (
	"cmp"
	"context"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// snapshot reads documents as of its position or later. Every change is a whole document or a deletion, so applying one that the copy
// has already seen does no harm.
type snapshot struct {
	*source
	// session is causally consistent, so its cursors see every write up to the position, including those that a majority did not yet have.
	session  *mongo.Session
	position clusterTime
}

func (wrapper) Snapshot(env *function.Env, r fdw.ChangeRequest) (fdw.Snapshot, error) {
	from, err := openSource(env, r)
	if err != nil {
		return nil, err
	}
	s := &snapshot{source: from}
	if err := s.Call(env.Context, s.start); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *snapshot) start(ctx context.Context) (err error) {
	if s.session, err = s.driver.StartSession(); err != nil { // it expires on the server
		return err
	}
	for _, c := range s.collections { // this also gives the session the time of the latest write
		if c.state.UUID, err = c.identify(mongo.NewSessionContext(ctx, s.session)); err != nil {
			return err
		}
	}
	now := s.session.OperationTime()
	if now == nil {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "server \"%s\" has no change streams, since it is not a replica set", s.Server.Name)
	}
	s.position = timeOf(now.T, now.I)
	changes, err := s.watch(ctx, s.position) // a missing privilege should show before the copy
	if err == nil {
		s.release(changes.Close)
	}
	return err
}

func (s *snapshot) Position() string              { return s.position.String() }
func (s *snapshot) Table(index int) *record.Table { return s.collections[index].table }
func (s *snapshot) State(index int) string        { return s.collections[index].state.String() }

func (s *snapshot) Read(ctx context.Context, index, limit int) (out []record.Record, err error) {
	c := s.collections[index]
	err = s.Call(ctx, func(ctx context.Context) error {
		if c.cursor == nil {
			if err := c.find(mongo.NewSessionContext(ctx, s.session), query{Filter: bson.M{}}, 0); err != nil {
				return err
			}
		}
		for (out == nil || len(out) < limit && c.cursor.RemainingBatchLength() > 0) && c.cursor.Next(ctx) {
			out = append(out, withNulls(c.decode(c.cursor.Current, record.Upsert), c.loadedBefore))
			c.remember(out[len(out)-1])
			if id := c.cursor.Current.Lookup("_id"); id.Type == bson.TypeString { // one of two colliding IDs is
				c.noteCollidingIDs(id)
			}
		}
		return cmp.Or(c.cursor.Err(), c.checkCollidingIDs(ctx))
	})
	return out, err
}

func (s *snapshot) Close() {
	for _, c := range s.collections {
		if c.cursor != nil {
			s.release(c.cursor.Close)
		}
	}
	s.source.Close()
}
