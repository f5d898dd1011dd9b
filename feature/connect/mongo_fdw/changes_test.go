package mongo_fdw_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"datapunk/server/nodetest"
)

func (f *fixture) verified() {
	f.t.Helper()
	f.Want("SELECT * FROM datapunk.verify_pipeline('p') WHERE NOT equal")
}

func (f *fixture) whilePaused(commands ...string) {
	f.Run("SELECT datapunk.pause_pipeline('p')")
	f.Await("SELECT state FROM datapunk.jobs", "paused")
	for _, command := range commands {
		f.command(command)
	}
	f.Run("SELECT datapunk.resume_pipeline('p')")
}

func TestCollections(t *testing.T) {
	f := start(t)
	f.insert("a", `{"_id": -1, "u": 1}`, `{"_id": -2, "u": 2}`)
	f.insert("b", `{"_id": -1}`)
	f.command(`{"create": "skipped", "viewOn": "a", "pipeline": []}`)
	f.Run(`CREATE SCHEMA src; IMPORT FOREIGN SCHEMA test FROM SERVER m INTO src; CREATE TABLE a (_id int8 PRIMARY KEY, u int8 UNIQUE);
		SELECT datapunk.create_schema_pipeline('p', 'src', 'public', 'ignore'); SELECT datapunk.alter_pipeline('p', new_columns => 'add')`)
	f.verified()
	session, err := f.client.StartSession()
	nodetest.Must(t, err)
	var documents []bson.M
	for i := range 6000 { // more than a reply
		documents = append(documents, bson.M{"_id": i})
	}
	_, err = session.WithTransaction(t.Context(), func(ctx context.Context) (any, error) {
		if _, err := f.client.Database("test").Collection("a").InsertMany(ctx, documents); err != nil {
			return nil, err
		}
		return f.client.Database("test").Collection("b").InsertOne(ctx, bson.M{"_id": 0, "extra": "x"})
	})
	nodetest.Must(t, err)
	f.Await("SELECT count(*) FROM b", "2")
	f.Want("SELECT count(*), count(DISTINCT x) FROM (SELECT xmin::text x, _id FROM a UNION ALL SELECT xmin::text, _id FROM b) q WHERE _id >= 0", "6001|1")

	f.whilePaused(`{"update": "a", "updates": [{"q": {"_id": -1}, "u": {"$set": {"u": 3}}}, {"q": {"_id": -2}, "u": {"$set": {"u": 1}}},
		{"q": {"_id": -1}, "u": {"$set": {"u": 2}}}]}`)
	f.Await("SELECT u FROM a WHERE _id < 0 ORDER BY _id", "1", "2")

	f.command(`{"aggregate": "b", "pipeline": [{"$match": {"_id": 0}}, {"$unset": "extra"}, {"$out": "b"}], "cursor": {}}`)
	f.insert("a", `{"_id": -3}`)
	f.AwaitFailure(`"test.b" was dropped or renamed`)
	f.Run("SELECT datapunk.resync_pipeline('p', 'b')")
	f.verified()
	f.Want("TABLE b", "0|NULL")

	other := f.client.Database("other").Collection("c")
	nodetest.Must(t, other.Database().CreateCollection(t.Context(), "c"))
	f.Run(`CREATE FOREIGN TABLE src.c (__doc jsonb) SERVER m OPTIONS (database 'other'); CREATE TABLE c (id text PRIMARY KEY);
		SELECT datapunk.alter_pipeline('p', new_columns => 'ignore');
		SELECT datapunk.add_pipeline_table('p', 'src.c', 'c', $$SELECT __doc->>'_id' AS id FROM batch$$, 'true')`)
	f.verified()
	_, err = other.InsertMany(t.Context(), documents[:2])
	nodetest.Must(t, err)
	_, err = other.DeleteOne(t.Context(), documents[0])
	nodetest.Must(t, err)
	f.Await("TABLE c", "1")
}

func TestKeysOfDifferentTypes(t *testing.T) {
	f := start(t)
	const id = `"0123456789abcdef01234567"`
	f.insert("c", `{"_id": {"$oid": `+id+`}, "n": 1}`, `{"_id": "fedcba9876543210fedcba98", "n": 2}`)
	f.Run("CREATE FOREIGN TABLE c (_id text, n int) SERVER m; CREATE TABLE t (LIKE c, PRIMARY KEY (_id)); SELECT datapunk.create_pipeline('p', 'c', 't')")
	f.verified()
	f.insert("c", `{"_id": `+id+`, "n": 3}`)
	f.AwaitFailure("differs only in its type")
	f.Run("SELECT datapunk.drop_pipeline('p'); SELECT datapunk.create_pipeline('p', 'c', 't')")
	f.AwaitFailure("differs only in its type")
	f.Want("SELECT n FROM t ORDER BY n", "1", "2")
	f.Run("ALTER TABLE c ALTER _id TYPE jsonb; ALTER TABLE t ALTER _id TYPE jsonb USING to_jsonb(_id); SELECT datapunk.resync_pipeline('p')")
	f.Await("SELECT n FROM t ORDER BY n", "1", "2", "3")
}

// A user who may read only one collection resumes from a position of an earlier version.
func TestResumeTokenWithFewPrivileges(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	nodetest.Must(t, os.WriteFile(key, []byte("sharedkey"), 0o600))
	f := start(t, "--keyFile", key)
	root := bson.D{{Key: "createUser", Value: "root"}, {Key: "pwd", Value: "secret"}, {Key: "roles", Value: bson.A{"root"}}}
	nodetest.Must(t, f.client.Database("admin").RunCommand(t.Context(), root).Err())
	f.connect(false, options.Client().SetAuth(options.Credential{Username: "root", Password: "secret"}))
	f.command(`{"createRole": "r", "roles": [], "privileges": [{"resource": {"db": "test", "collection": "c"}, "actions": ["find", "changeStream"]}]}`)
	f.command(`{"createUser": "u", "pwd": "secret", "roles": ["r"]}`)
	f.insert("c", `{"_id": 1}`)
	f.Run(`ALTER SERVER m OPTIONS (authentication_database 'test'); CREATE USER MAPPING FOR PUBLIC SERVER m OPTIONS (username 'u', password 'secret');
		CREATE FOREIGN TABLE c (_id int) SERVER m; CREATE TABLE t (_id int PRIMARY KEY, extra text); SELECT datapunk.create_pipeline('p', 'c', 't')`)
	f.verified()
	changes, err := f.client.Database("test").Collection("c").Watch(t.Context(), mongo.Pipeline{})
	nodetest.Must(t, err)
	f.command(`{"update": "c", "updates": [{"q": {"_id": 1}, "u": {"other": null}}]}`)
	f.insert("c", `{"_id": 2}`)
	f.verified()
	f.Run("UPDATE t SET extra = 'old'; DELETE FROM t WHERE _id = 2; SELECT datapunk.replay_pipeline('p', '" +
		changes.ResumeToken().Lookup("_data").StringValue() + ` ["extra"]')`)
	f.Await("TABLE t ORDER BY 1", "1|NULL", "2|NULL")
	f.Run("SELECT datapunk.replay_pipeline('p', '4000000000:1')")
	f.AwaitFailure("ends before")
}

func TestRouter(t *testing.T) {
	f := start(t, "--configsvr", "--setParameter", "periodicNoopIntervalSecs=1")
	f.server = nodetest.StartDaemon(t, func(port, _ string) []string {
		return []string{"mongos", "--bind_ip", "127.0.0.1", "--port", port, "--nounixsocket", "--configdb", "rs/" + f.server.Address}
	})
	f.connect(false)
	for _, command := range []bson.D{{{Key: "transitionFromDedicatedConfigServer", Value: 1}},
		{{Key: "shardCollection", Value: "test.c"}, {Key: "key", Value: bson.M{"n": 1}}}} {
		nodetest.Must(t, f.client.Database("admin").RunCommand(t.Context(), command).Err())
	}
	f.insert("c", `{"_id": 1, "n": 1}`)
	f.Run("ALTER SERVER m OPTIONS (SET port '" + f.server.Port + `'); CREATE FOREIGN TABLE c (_id int, n int) SERVER m;
		CREATE TABLE t (LIKE c, PRIMARY KEY (_id)); SELECT datapunk.create_pipeline('p', 'c', 't')`)
	f.verified()
	f.insert("c", `{"_id": 2, "n": 2}`)
	f.command(`{"delete": "c", "deletes": [{"q": {"_id": 1}, "limit": 0}]}`)
	f.Await("TABLE t", "2|2")
}

func TestTargetWithAnotherKey(t *testing.T) {
	f := start(t)
	set := func(fields string) {
		f.command(`{"update": "c", "updates": [{"q": {"_id": 1}, "u": {"$set": ` + fields + `}}]}`)
	}
	f.insert("c", `{"_id": 1, "code": "a", "n": 1}`)
	f.Run(`CREATE FOREIGN TABLE c (_id int, code text, n int) SERVER m; CREATE TABLE t (code text PRIMARY KEY, n int);
		SELECT datapunk.create_pipeline('p', 'c', 't', 'SELECT code, n FROM batch')`)
	f.verified()
	set(`{"n": 2}`)
	f.Await("TABLE t", "a|2")
	set(`{"code": "b"}`)
	f.AwaitFailure("needs the primary key of its source")
	f.Want("TABLE t", "a|2")

	f.Run(`SELECT datapunk.drop_pipeline('p'); TRUNCATE t; CREATE FOREIGN TABLE whole (__doc jsonb) SERVER m OPTIONS (collection 'c');
		SELECT datapunk.create_pipeline('p', 'whole', 't', $$SELECT __doc->>'code' AS code FROM batch$$)`)
	f.Await("SELECT code FROM t", "b")
	set(`{"code": "c"}`)
	f.AwaitFailure("needs the primary key of its source")
	f.Run(`TRUNCATE t; SELECT datapunk.alter_pipeline('p', transform => $$SELECT __doc->>'_id' AS code FROM batch$$)`)
	f.Await("SELECT code FROM t", "1")
	f.Run(`SELECT datapunk.alter_pipeline('p', transform => $$SELECT __doc->>'code' AS code FROM batch$$)`)
	f.command(`{"delete": "c", "deletes": [{"q": {"_id": 1}, "limit": 0}]}`)
	f.AwaitFailure("needs the primary key of its source")
}
