package pipelines

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"datapunk/server/nodetest"
)

type mongoPeer struct {
	t      *testing.T
	daemon *nodetest.Daemon
	client *mongo.Client
}

func startMongoDB(t *testing.T) peer {
	p := &mongoPeer{t: t, daemon: nodetest.StartDaemon(t, func(port, directory string) []string {
		return []string{"mongod", "--bind_ip", "127.0.0.1", "--port", port, "--dbpath", directory, "--replSet", "rs", "--nounixsocket", "--wiredTigerCacheSizeGB", "0.256"}
	})}
	p.connect(true)
	nodetest.Must(t, p.client.Database("admin").RunCommand(t.Context(), bson.M{"replSetInitiate": bson.M{}}).Err())
	p.connect(false)
	return p
}

func (p *mongoPeer) connect(direct bool) {
	client, err := mongo.Connect(options.Client().SetHosts([]string{p.daemon.Address}).SetDirect(direct))
	nodetest.Must(p.t, err)
	p.t.Cleanup(func() { _ = client.Disconnect(context.WithoutCancel(p.t.Context())) })
	nodetest.Must(p.t, client.Ping(p.t.Context(), nil))
	p.client = client
}

func (p *mongoPeer) crash() {
	p.daemon.Stop(syscall.SIGKILL)
	p.daemon.Start()
	p.connect(false)
}

func (p *mongoPeer) server() string {
	return "CREATE EXTENSION mongo_fdw; CREATE SERVER peer FOREIGN DATA WRAPPER mongo_fdw OPTIONS (address '127.0.0.1', port '" + p.daemon.Port + "')"
}

func (p *mongoPeer) command(ctx context.Context, r *run, t *table, format string) error {
	var command bson.D
	text := r.expand(fmt.Sprintf(format, t.name))
	nodetest.Must(p.t, bson.UnmarshalExtJSON([]byte(text), false, &command))
	err := p.client.Database(r.name).RunCommand(ctx, command).Err()
	r.log = append(r.log, fmt.Sprint(text, err != nil))
	return err
}

func (p *mongoPeer) createCollection(r *run, t *table) {
	nodetest.Must(p.t, p.command(p.t.Context(), r, t, `{"createIndexes": %q, "indexes": [{"name": "u", "key": {"u": 1}, "unique": `+fmt.Sprint(t.unique)+`}]}`))
}

func (p *mongoPeer) addTable(r *run) *table {
	t := &table{name: fmt.Sprint("t", len(r.tables)), columns: []string{"_id", "u", "n", "extra"}, unique: r.chance(2)}
	r.tables = append(r.tables, t)
	p.createCollection(r, t)
	return t
}

func (p *mongoPeer) create(r *run) (targets string) {
	for range 2 {
		t := p.addTable(r)
		targets += fmt.Sprintf(`CREATE FOREIGN TABLE #.%s (_id int, u int, n int) SERVER peer OPTIONS (database '@', collection '%[1]s');
			CREATE TABLE @.%[1]s (_id int PRIMARY KEY, u int %s, n int);`, t.name, map[bool]string{true: "UNIQUE"}[t.unique])
	}
	return targets
}

func (p *mongoPeer) write(r *run) {
	const insert = `{"insert": %q, "documents": [{"_id": ?, "u": ?, "n": ?}]}`
	update := func(list string) string { return `{"update": %q, "updates": [` + list + `]}` }
	write := func(ctx context.Context) (_ any, err error) {
		for n := r.IntN(3); n >= 0 && err == nil; n-- {
			err = p.command(ctx, r, pick(r, r.tables...), pick(r, insert, insert, insert, `{"delete": %q, "deletes": [{"q": {"_id": ?}, "limit": 1}]}`,
				update(`{"q": {"_id": ?}, "u": {"u": ?}, "upsert": true}`), update(`{"q": {"u": {"$gt": ?}}, "u": {"$set": {"extra": ?}}, "multi": true}`),
				update(`{"q": {"u": {"$gt": ?}}, "u": {"$unset": {"extra": 1, "n": 1}}}`),
				update(`{"q": {}, "u": {"$inc": {"u": 100}}, "multi": true}, {"q": {}, "u": [{"$set": {"u": {"$subtract": [111, "$u"]}}}], "multi": true}`)))
		}
		return nil, err
	}
	_ = p.client.UseSession(p.t.Context(), func(ctx context.Context) (err error) { // it may violate a key
		if r.chance(3) {
			_, err = mongo.SessionFromContext(ctx).WithTransaction(ctx, write)
		} else {
			_, err = write(ctx)
		}
		return err
	})
}

func (p *mongoPeer) alter(r *run) {
	switch t := pick(r, r.tables...); r.IntN(6) {
	case 0:
		nodetest.Must(p.t, p.command(p.t.Context(), r, t, `{"drop": %q}`))
		p.createCollection(r, t)
		r.drifts = true
	case 1:
		p.addTable(r)
	default:
		nodetest.Must(p.t, p.command(p.t.Context(), r, t, `{"createIndexes": %q, "indexes": [{"name": "n", "key": {"n": 1}}]}`))
	}
}

func (p *mongoPeer) rows(r *run, t *table) (lines []string) {
	var documents []bson.M
	cursor, err := p.client.Database(r.name).Collection(t.name).Find(p.t.Context(), bson.M{})
	nodetest.Must(p.t, err)
	nodetest.Must(p.t, cursor.All(p.t.Context(), &documents))
	for _, d := range documents {
		lines = append(lines, strings.ReplaceAll(fmt.Sprintf("%v|%v|%v|%v", d["_id"], d["u"], d["n"], d["extra"]), "<nil>", "NULL"))
	}
	return lines
}
