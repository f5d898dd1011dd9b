package mongo_fdw

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// batchSize is the number of documents in a reply. The server also limits it to 16 MB.
const batchSize = 4096

// query is the part of a scan that the server does.
type query struct {
	Filter     bson.M `bson:"filter"`
	Projection bson.D `bson:"projection,omitempty"`
	Limit      int64  `bson:"limit,omitempty"`
}

func plan(env *function.Env, r fdw.Request) (q query, notes []fdw.Property) {
	q = query{Filter: bson.M{}, Projection: projection(r)}
	var filters []bson.M
	notes = connector.ExplainConditions(r, func(c fdw.Condition) string {
		filter, reason := translate(env, r.Table, c)
		if filter != nil {
			filters = append(filters, filter)
		}
		return reason
	})
	if filters != nil {
		q.Filter["$and"] = filters
	}
	if len(r.Conditions) == 0 && connector.Text(r.Table.Options, "on_error") != "ignore" { // no document is dropped later
		q.Limit = r.Limit
	}
	return q, notes
}

// projection returns the top-level fields that a scan needs, or nil for all.
func projection(r fdw.Request) bson.D {
	fields := bson.D{{Key: "_id", Value: 1}}
	for _, i := range r.Columns {
		path := columnOf(r.Table.Columns[i]).path
		if path == nil || !addressable(path[:1]) {
			return nil
		}
		if field := (bson.E{Key: path[0], Value: 1}); !slices.Contains(fields, field) {
			fields = append(fields, field)
		}
	}
	return fields
}

func (wrapper) Pushdown() (conditions, limit bool) { return true, true }

func (wrapper) ExplainScan(env *function.Env, r fdw.Request) []fdw.Property {
	q, notes := plan(env, r)
	text, _ := bson.MarshalExtJSON(q, false, false) // it has only BSON values
	return append(notes, fdw.Property{Name: "Remote Query", Value: string(text)})
}

// scan reads a cursor.
type scan struct {
	*client
	decoder
	collection *mongo.Collection
	cursor     *mongo.Cursor
}

func open(env *function.Env, t *fdw.Table, user types.OID) (*scan, error) {
	remote, err := spec.OpenTable(env, t, user)
	if err != nil {
		return nil, err
	}
	c, err := connect(env.Context, remote)
	if err != nil {
		return nil, err
	}
	database, name := namespace(t)
	return &scan{client: c, decoder: decoder{source: database + "." + name}, collection: c.driver.Database(database).Collection(name)}, nil
}

// checkExists fails if the collection is missing, which MongoDB would treat as empty.
func (s *scan) checkExists(ctx context.Context) error {
	found, err := collections(ctx, s.collection.Database(), bson.M{"name": s.collection.Name()})
	if err == nil && len(found) == 0 {
		return pgerr.Newf(pgerr.FdwTableNotFound, "collection \"%s\" does not exist on server \"%s\"", s.source, s.Server.Name)
	}
	return err
}

// collections lists those that the user may read.
func collections(ctx context.Context, database *mongo.Database, filter bson.M) ([]string, error) {
	return database.ListCollectionNames(ctx, filter, options.ListCollections().SetAuthorizedCollections(true))
}

func (wrapper) Scan(env *function.Env, r fdw.Request) (fdw.Rows, error) {
	s, err := open(env, r.Table, r.User)
	if err != nil {
		return nil, err
	}
	for _, i := range r.Columns {
		s.columns = append(s.columns, columnOf(r.Table.Columns[i]))
	}
	q, _ := plan(env, r)
	if err := s.Call(env.Context, func(ctx context.Context) error { return s.find(ctx, q, r.Limit) }); err != nil {
		s.Close()
		return nil, err
	}
	return connector.Rows(env, r, s), nil
}

// find opens the cursor. The first reply has no more documents than the statement probably needs.
func (s *scan) find(ctx context.Context, q query, needed int64) (err error) {
	const optionNotSupportedOnView = 167
	if err := s.checkExists(ctx); err != nil {
		return err
	}
	o := options.Find().SetBatchSize(int32(min(cmp.Or(needed, batchSize), batchSize)))
	if q.Projection != nil {
		o.SetProjection(q.Projection)
	}
	if q.Limit > 0 {
		o.SetLimit(q.Limit)
	}
	s.cursor, err = s.collection.Find(ctx, q.Filter, o, options.Find().SetCollation(&options.Collation{Locale: "simple"}))
	if hasCode(err, optionNotSupportedOnView) { // a view with a collation of its own cannot compare bytewise
		s.cursor, err = s.collection.Find(ctx, bson.M{}, o)
	}
	if err == nil {
		s.cursor.SetBatchSize(batchSize)
	}
	return err
}

func hasCode(err error, codes ...int) bool {
	e, ok := errors.AsType[mongo.ServerError](err)
	return ok && slices.ContainsFunc(codes, e.HasErrorCode)
}

func (s *scan) Read(ctx context.Context, limit int) (out []record.Record, err error) {
	err = s.Call(ctx, func(ctx context.Context) error {
		for (out == nil || len(out) < limit && s.cursor.RemainingBatchLength() > 0) && s.cursor.Next(ctx) {
			out = append(out, s.decode(s.cursor.Current, record.Upsert))
		}
		return s.cursor.Err()
	})
	if err == nil && out == nil {
		err = io.EOF
	}
	return out, err
}

func (s *scan) Close() {
	if s.cursor != nil {
		s.release(s.cursor.Close)
	}
	s.client.Close()
}
