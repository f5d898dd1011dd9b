package mongo_fdw

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readconcern"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// source is a connection for the collections of a pipeline.
type source struct {
	*client
	collections []*collection
}

// collection is one that a pipeline follows.
type collection struct {
	scan
	foreign      fdw.ChangeTable
	state        state
	loadedBefore []string // the undeclared fields of the stored state
	stateChanged bool
	collidingIDs bson.A // see noteCollidingIDs
}

// state is stored as fdw.ChangeTable.State.
type state struct {
	// UUID exposes a collection that was replaced without an event, as by a restore. It is empty if the user may not see it.
	UUID string `json:"uuid,omitempty"`
	// Undeclared are the undeclared fields that were loaded, for which the target may have columns.
	Undeclared map[string]bool `json:"undeclared,omitempty"`
}

func (s state) String() string {
	return textutil.JSON(s)
}

func openSource(env *function.Env, r fdw.ChangeRequest) (_ *source, err error) {
	var remote *connector.Remote
	for _, t := range r.Tables {
		if remote, err = spec.OpenTable(env, t.Table, r.User); err != nil {
			return nil, err
		}
	}
	s := &source{}
	if s.client, err = connect(env.Context, remote); err != nil {
		return nil, err
	}
	for i, t := range r.Tables {
		database, name := namespace(t.Table)
		c := &collection{foreign: t, state: state{Undeclared: map[string]bool{}}}
		c.client, c.source, c.collection = s.client, database+"."+name, s.database(database).Collection(name)
		for _, declared := range t.Columns {
			c.columns = append(c.columns, columnOf(declared))
		}
		c.table = &record.Table{Index: i, Schema: database, Name: name, Key: keyFields(c.columns), Replays: true}
		if err := json.Unmarshal([]byte(cmp.Or(t.State, "{}")), &c.state); err != nil {
			s.Close()
			return nil, err
		}
		c.loadedBefore = slices.Sorted(maps.Keys(c.state.Undeclared))
		s.collections = append(s.collections, c)
	}
	return s, nil
}

func (s *source) database(name string) *mongo.Database {
	return s.driver.Database(name, options.Database().SetReadConcern(readconcern.Majority()).SetReadPreference(readpref.Primary()))
}

func (wrapper) DescribeTables(env *function.Env, r fdw.ChangeRequest) (tables []*record.Table, others []string, _ error) {
	s, err := openSource(env, r)
	if err != nil {
		return nil, nil, err
	}
	defer s.Close()
	database := s.collections[0].collection.Database()
	err = s.Call(env.Context, func(ctx context.Context) (err error) {
		others, err = collections(ctx, database, bson.M{"type": "collection"})
		return err
	})
	for _, c := range s.collections {
		tables = append(tables, c.table)
		others = slices.DeleteFunc(others, func(name string) bool {
			return strings.HasPrefix(name, "system.") || database.Name()+"."+name == c.source
		})
	}
	slices.Sort(others)
	return tables, others, err
}

// ReadSchema implements connector.SchemaReader.
func (wrapper) ReadSchema(env *function.Env, r fdw.ChangeRequest) (relations []connector.Relation, _ error) {
	s, err := openSource(env, r)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	for i := 0; err == nil && i < len(s.collections); i++ {
		c := s.collections[i].collection
		err = s.Call(env.Context, func(ctx context.Context) error {
			views, err := collections(ctx, c.Database(), bson.M{"name": c.Name(), "type": "view"})
			relations = append(relations, connector.Relation{View: len(views) > 0})
			return err
		})
	}
	return relations, err
}

// Release has nothing to do, since the server keeps its oplog regardless of readers.
func (wrapper) Release(*function.Env, fdw.ChangeRequest) error { return nil }

// identify returns the collection's UUID, if the user may see it. It fails if change streams omit the collection.
func (c *collection) identify(ctx context.Context) (uuid string, _ error) {
	database, name := c.collection.Database(), c.collection.Name()
	found, err := collections(ctx, database, bson.M{"name": name, "type": "collection"})
	if err != nil {
		return "", err
	} else if len(found) == 0 || strings.HasPrefix(name, "system.") || slices.Contains([]string{"admin", "config", "local"}, database.Name()) {
		return "", cmp.Or[error](c.checkExists(ctx),
			pgerr.Newf(pgerr.FeatureNotSupported, "cannot follow \"%s\", which is a view, a time series or a system collection", c.source))
	}
	const unauthorized = 13
	list, err := database.ListCollectionSpecifications(ctx, bson.M{"name": name})
	if len(list) == 1 && list[0].UUID != nil {
		return hex.EncodeToString(list[0].UUID.Data), nil
	} else if hasCode(err, unauthorized) {
		return "", nil
	}
	return "", err
}

// awaitTime is how long the server waits for events. It delays the last transaction, whose end only an empty reply shows.
const awaitTime = 200 * time.Millisecond

// watch opens a change stream on the narrowest scope that has all collections, since a wider one needs more privileges.
func (s *source) watch(ctx context.Context, start clusterTime) (*mongo.ChangeStream, error) {
	first := s.collections[0]
	watch, wanted := first.collection.Watch, bson.A{bson.M{"operationType": "invalidate"}}
	if slices.ContainsFunc(s.collections, func(c *collection) bool { return c.table.Schema != first.table.Schema }) {
		watch = s.driver.Watch
	} else if slices.ContainsFunc(s.collections, func(c *collection) bool { return c.source != first.source }) {
		watch = first.collection.Database().Watch
	}
	for _, c := range s.collections {
		wanted = append(wanted, bson.M{"ns.db": c.table.Schema, "ns.coll": c.table.Name}, bson.M{"to.db": c.table.Schema, "to.coll": c.table.Name})
	}
	// With the updated fields, an event could exceed the size limit of BSON.
	stages := bson.A{bson.M{"$match": bson.M{"$or": wanted}}, bson.M{"$unset": "updateDescription.updatedFields"}}
	changes, err := watch(ctx, stages, options.ChangeStream().SetStartAtOperationTime(start.timestamp()).SetFullDocument(options.UpdateLookup).
		SetBatchSize(batchSize).SetMaxAwaitTime(min(awaitTime, s.Timeout/4)))
	if err != nil {
		return nil, err
	}
	return changes, nil
}
