package mongo_fdw_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	_ "datapunk/feature/connect/mongo_fdw"
	_ "datapunk/feature/connect/pipeline"
	"datapunk/server/nodetest"
)

type fixture struct {
	*nodetest.Node
	t      *testing.T
	server *nodetest.Daemon
	client *mongo.Client
}

func start(t *testing.T, flags ...string) *fixture {
	t.Parallel()
	f := &fixture{t: t, server: nodetest.StartDaemon(t, func(port, directory string) []string {
		return append([]string{"mongod", "--bind_ip", "127.0.0.1", "--port", port, "--dbpath", directory, "--replSet", "rs", "--nounixsocket",
			"--wiredTigerCacheSizeGB", "0.256", "--oplogSize", "50"}, flags...)
	})}
	f.connect(true)
	nodetest.Must(t, f.client.Database("admin").RunCommand(t.Context(), bson.M{"replSetInitiate": bson.M{}}).Err())
	f.connect(false)
	f.Node = nodetest.Start(t)
	f.Run(`CREATE EXTENSION mongo_fdw; SET timezone = UTC;
		CREATE SERVER m FOREIGN DATA WRAPPER mongo_fdw OPTIONS (address '127.0.0.1', port '` + f.server.Port + `')`)
	return f
}

func (f *fixture) connect(direct bool, more ...*options.ClientOptions) {
	client, err := mongo.Connect(append(more, options.Client().SetHosts([]string{f.server.Address}).SetDirect(direct))...)
	nodetest.Must(f.t, err)
	f.t.Cleanup(func() { _ = client.Disconnect(context.WithoutCancel(f.t.Context())) })
	f.client = client
}

func (f *fixture) command(text string) {
	f.t.Helper()
	var command bson.D
	nodetest.Must(f.t, bson.UnmarshalExtJSON([]byte(text), false, &command))
	nodetest.Must(f.t, f.client.Database("test").RunCommand(f.t.Context(), command).Err())
}

func (f *fixture) insert(collection string, documents ...string) {
	f.command(fmt.Sprintf(`{"insert": %q, "documents": [%s]}`, collection, strings.Join(documents, ",")))
}

func TestSelect(t *testing.T) {
	f := start(t)
	f.insert("c", `{"_id": {"$oid": "0123456789abcdef01234567"}, "n": 9007199254740993, "at": {"$date": "2020-01-02T03:04:05.678Z"},
		"a": {"b": [1, {"$numberDecimal": "2.50"}]}, "u": {"$uuid": "00000000-0000-4000-8000-000000000001"}, "xmin": {"$minKey": 1}}`,
		`{"_id": "z", "n": 1.5, "at": {"$date": {"$numberLong": "-62198755200000"}}}`)
	f.Run("IMPORT FOREIGN SCHEMA test FROM SERVER m INTO public")
	f.Want("TABLE c ORDER BY 1", `0123456789abcdef01234567|{"b": [1, {"$numberDecimal": "2.50"}]}|2020-01-02 03:04:05.678+00|`+
		`9007199254740993|00000000-0000-4000-8000-000000000001|{"$minKey": 1}`, "z|NULL|0002-01-01 00:00:00+00 BC|1.5|NULL|NULL")
	f.Run(`ALTER TABLE c ADD "a.b" numeric[], ADD first int OPTIONS (field 'a.b.0'), ADD __doc jsonb, ADD whole int8 OPTIONS (field 'n')`)
	f.Want(`SELECT "a.b", __doc->'n' FROM c WHERE first = 1`, "{1,2.50}|9007199254740993")
	f.Want("SELECT whole FROM c WHERE _id = '0123456789abcdef01234567'", "9007199254740993")
	f.Fails("SELECT whole FROM c", "22P02")
	for query, part := range map[string]string{"LIMIT 1": `"projection":{"_id":1,"n":1},"limit":1`, "WHERE first = 1": "Not Pushed Down: first"} {
		if plan := f.Run("EXPLAIN VERBOSE SELECT n FROM c " + query); !strings.Contains(plan, part) {
			t.Errorf("plan lacks %s:\n%s", part, plan)
		}
	}
	f.command(`{"profile": 2}`)
	f.Run("SELECT n FROM c LIMIT 1; SELECT n FROM c WHERE _id = 'z'")
	f.command(`{"profile": 0}`)
	f.Want(`CREATE FOREIGN TABLE "system.profile" (op text, "command.limit" int, "docsExamined" int) SERVER m;
		SELECT * FROM "system.profile" WHERE op = 'query'`, "query|1|1", "query|NULL|1")
	f.Fails("CREATE FOREIGN TABLE missing () SERVER m; TABLE missing", "HV00R")
	f.command(`{"createUser": "u", "pwd": "secret", "roles": ["read"]}`)
	f.Run("CREATE USER MAPPING FOR PUBLIC SERVER m OPTIONS (username 'u', password 'secret')")
	f.Fails("TABLE c", "Authentication")
	f.Want("ALTER SERVER m OPTIONS (authentication_database 'test', replica_set 'rs'); SELECT count(*) FROM c", "2")
	f.Want("ALTER SERVER m OPTIONS (SET address '"+nodetest.StalledAddress(t)+",127.0.0.1'); SELECT count(*) FROM c", "2")
	f.Fails("CREATE ROLE app; ALTER SERVER m OWNER TO app; TABLE c", "42501")
}

// Filters over a field of mixed types return what they do over a local copy.
func TestPushdown(t *testing.T) {
	f := start(t)
	f.command(`{"create": "c", "collation": {"locale": "en", "strength": 1}}`)
	for v := range strings.FieldsSeq(`1 2 1.0 0.1 "1" "a" "B" "2020-01-01" true null [1] {"x":1} {"$numberDouble":"NaN"} {"$numberDecimal":"0.10"}
		{"$numberDecimal":"NaN"} {"$date":"2020-01-01T00:00:00Z"} {"$oid":"0123456789abcdef01234567"} {"$maxKey":1}`) {
		f.insert("c", `{"v": `+v+`}`)
	}
	for typeName, values := range map[string]string{"int": "1", "float8": "0.1 NaN", "numeric": "0.1", "bool": "true", "timestamptz": "2020-01-01",
		`text COLLATE "C"`: "1 a [1] 0123456789abcdef01234567"} {
		f.Run("BEGIN; CREATE FOREIGN TABLE c (_id text, v " + typeName + ") SERVER m OPTIONS (on_error 'ignore'); CREATE TABLE copied AS TABLE c")
		for value := range strings.FieldsSeq(values) {
			for op := range strings.FieldsSeq("= < <= > >=") {
				where := fmt.Sprintf(" WHERE v %s '%s' ORDER BY _id", op, value)
				f.Want("SELECT v FROM c"+where, f.Run("SELECT v FROM copied"+where))
			}
		}
		f.Run("ROLLBACK")
	}
	f.command(`{"create": "w", "viewOn": "c", "collation": {"locale": "en"}}`)
	f.Want("CREATE FOREIGN TABLE w (v text) SERVER m; SELECT v FROM w WHERE v = 'a'", "a")
}

func TestPipeline(t *testing.T) {
	f := start(t)
	var documents []string
	for i := range 5000 {
		documents = append(documents, fmt.Sprintf(`{"_id": %d, "n": 0}`, i))
	}
	f.insert("c", documents...)
	f.Run(`ALTER SERVER m OPTIONS (timeout '3s'); CREATE FOREIGN TABLE c (_id int, n int) SERVER m; CREATE TABLE t (LIKE c, PRIMARY KEY (_id));
		SELECT datapunk.create_pipeline('p', 'c', 't', rate_limit => 5000, new_columns => 'add')`)
	for range 50 {
		f.command(`{"update": "c", "updates": [{"q": {"_id": {"$in": [0, 4999]}}, "u": {"$inc": {"n": 1}}, "multi": true}]}`)
	}
	const totals = "SELECT count(*), count(n), sum(n) FROM t"
	f.Await(totals, "5000|5000|100")
	f.server.Signal(syscall.SIGSTOP)
	f.Fails("SET statement_timeout = 50; TABLE c", "57014")
	f.AwaitFailure("did not answer")
	f.server.Stop(syscall.SIGKILL)
	f.server.Start()
	f.connect(false)
	f.Restart()
	f.command(`{"update": "c", "updates": [{"q": {"_id": 0}, "u": {"extra": "x"}}]}`)
	f.Await("SELECT extra FROM t WHERE n IS NULL", "x")
	f.command(`{"update": "c", "updates": [{"q": {"_id": 0}, "u": {"$unset": {"extra": 1}}}]}`)
	f.Await("SELECT count(extra) FROM t", "0")
	f.command(`{"update": "c", "updates": [{"q": {"_id": 0}, "u": {"extra": "y"}}]}`)
	f.Await("SELECT extra FROM t WHERE _id = 0", "y")
	f.Run("ALTER TABLE t ADD own text; UPDATE t SET own = 'kept' WHERE _id = 0")
	f.Restart()
	f.command(`{"update": "c", "updates": [{"q": {"_id": 0}, "u": {"other": 1}}]}`)
	f.Await("SELECT extra, own FROM t WHERE _id = 0", "NULL|kept")
	f.Run("SELECT datapunk.pause_pipeline('p')")
	f.command(`{"delete": "c", "deletes": [{"q": {"_id": 1}, "limit": 1}]}`)
	f.command(`{"drop": "c"}`)
	f.Run("SELECT datapunk.resume_pipeline('p')")
	f.AwaitFailure("dropped or renamed")
	f.Want(totals, "4999|4998|50")
}

func TestTLS(t *testing.T) {
	t.Parallel()
	server, client := nodetest.NewCertificate(t, "server"), nodetest.NewCertificate(t, "client")
	d := nodetest.StartDaemon(t, func(port, directory string) []string {
		return []string{"mongod", "--bind_ip", "127.0.0.1", "--port", port, "--dbpath", directory, "--nounixsocket", "--auth",
			"--tlsMode", "requireTLS", "--tlsCertificateKeyFile", server.File, "--tlsCAFile", client.File}
	})
	pair, err := tls.LoadX509KeyPair(client.File, client.File)
	nodetest.Must(t, err)
	config := &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}}
	admin, err := mongo.Connect(options.Client().SetHosts([]string{d.Address}).SetTLSConfig(config))
	nodetest.Must(t, err)
	user := bson.D{{Key: "createUser", Value: "CN=client"}, {Key: "roles", Value: bson.A{bson.M{"role": "root", "db": "admin"}}}}
	nodetest.Must(t, admin.Database("$external").RunCommand(t.Context(), user).Err())
	nodetest.Must(t, admin.Disconnect(t.Context()))
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION mongo_fdw; CREATE SERVER s FOREIGN DATA WRAPPER mongo_fdw OPTIONS (address '` + d.Address + `');
		CREATE USER MAPPING FOR PUBLIC SERVER s; CREATE FOREIGN TABLE f (_id text) SERVER s OPTIONS (database 'admin', collection 'system.users')`)
	n.ConfigureTLS(server, client, "TABLE f")
	n.Fails("TABLE f", "Unauthorized")
	n.Want("ALTER SERVER s OPTIONS (authentication_database '$external'); TABLE f", "$external.CN=client")
}

func TestShardKeyUpdate(t *testing.T) {
	f := start(t, "--configsvr", "--setParameter", "periodicNoopIntervalSecs=1")
	f.server = nodetest.StartDaemon(t, func(port, _ string) []string {
		return []string{"mongos", "--bind_ip", "127.0.0.1", "--port", port, "--nounixsocket", "--configdb", "rs/" + f.server.Address}
	})
	f.connect(false)
	for _, command := range []bson.D{{{Key: "transitionFromDedicatedConfigServer", Value: 1}},
		{{Key: "shardCollection", Value: "test.c"}, {Key: "key", Value: bson.M{"region": 1}}}} {
		nodetest.Must(t, f.client.Database("admin").RunCommand(t.Context(), command).Err())
	}
	f.insert("c", `{"_id": 1, "region": 1}`)
	f.Run(`ALTER SERVER m OPTIONS (SET port '` + f.server.Port + `'); CREATE FOREIGN TABLE c (_id int, region int) SERVER m;
		CREATE TABLE t (_id int PRIMARY KEY, region int); SELECT datapunk.create_pipeline('p', 'c', 't')`)
	f.Await("TABLE t", "1|1")
	_, err := f.client.Database("test").Collection("c").UpdateOne(t.Context(), bson.M{"region": 1}, bson.M{"$set": bson.M{"region": 2}})
	nodetest.Must(t, err)
	f.insert("c", `{"_id": 2, "region": 3}`)
	f.Await("SELECT count(*) FROM t", "2")
	f.Want("TABLE t ORDER BY 1", "1|2", "2|3")
}
