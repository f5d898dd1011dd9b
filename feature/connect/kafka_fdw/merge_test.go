package kafka_fdw_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"datapunk/feature/connect/kafka_fdw"
	_ "datapunk/feature/connect/sink"
	"datapunk/internal/testsize"
)

// startFamily has one pipeline load the tables parent and child.
func startFamily(t *testing.T, options string) *fixture {
	f := start(t, kfake.SeedTopics(2, "x.s.parent", "x.s.child"), kfake.SeedTopics(1, "x.transaction"))
	f.Run(fmt.Sprintf(`CREATE TABLE parent (id int PRIMARY KEY, v int, own serial);
		CREATE TABLE child (id int PRIMARY KEY, v int REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE);
		CREATE FOREIGN TABLE parents (id int, v int) SERVER k OPTIONS (topic 'x.s.parent', %s);
		CREATE FOREIGN TABLE children (id int, v int) SERVER k OPTIONS (topic 'x.s.child', %[1]s);
		SELECT datapunk.create_pipeline('p', 'parents', 'parent'), datapunk.add_pipeline_table('p', 'children', 'child')`, options))
	return f
}

// change is an event of Debezium for PostgreSQL. The ID chooses the partition.
type change struct {
	table, op         string
	id, v, lsn, other int
	xid, order        int
}

func (c change) message() *kgo.Record {
	transaction := "null"
	if c.xid > 0 {
		transaction = fmt.Sprintf(`{"id": "%d:%d", "total_order": %[2]d, "data_collection_order": %d}`, c.xid, c.lsn, c.order)
	}
	m := keyed(fmt.Sprintf(`{"id": %d}`, c.id), fmt.Sprintf(`{"op": %q, "after": {"id": %d, "v": %d}, "transaction": %s,
		"source": {"connector": "postgresql", "schema": "s", "table": %q, "sequence": "[null,\"%d\"]"}}`, c.op, c.id, c.v, transaction, c.table, c.lsn))
	if m.Topic, m.Partition = "x.s."+c.table, int32(c.id%2); c.other > 0 {
		name := map[string]string{"d": kafka_fdw.NewKeyHeader, "c": kafka_fdw.OldKeyHeader}[c.op]
		m.Headers = []kgo.RecordHeader{{Key: name, Value: fmt.Appendf(nil, `{"id":%d}`, c.other)}}
	}
	if c.op == "" {
		m.Value = nil
	}
	return m
}

func (f *fixture) emit(changes ...change) {
	for _, c := range changes {
		f.produce(c.message())
	}
}

func end(xid, parents, children int) *kgo.Record {
	return &kgo.Record{Topic: "x.transaction", Value: fmt.Appendf(nil, `{"status": "END", "id": "%d:9", "data_collections": [
		{"data_collection": "s.parent", "event_count": %d}, {"data_collection": "s.child", "event_count": %d},
		{"data_collection": "s.other", "event_count": 1}]}`, xid, parents, children)}
}

func settled(m *kgo.Record) *kgo.Record {
	m.Timestamp = time.Now().Add(-time.Hour)
	return m
}

const lag = "SELECT lag, last_error FROM datapunk.pipelines"

const acceptIncomplete = "ALTER FOREIGN TABLE parents OPTIONS (on_incomplete 'continue')"

func TestLateEvent(t *testing.T) {
	f := startFamily(t, "envelope 'debezium', transaction_topic 'x.transaction'")
	first, second := change{table: "parent", op: "c", id: 1, lsn: 1, xid: 1, order: 1}, change{table: "parent", op: "c", id: 2, lsn: 2, xid: 1, order: 2}
	f.produce(first.message(), settled(end(1, 2, 0)))
	f.AwaitFailure("transaction 1 lacks events")
	f.Want("TABLE parent")
	f.emit(second)
	f.Await(ledger, "2|0|0")
	f.Restart()
	f.emit(first, second) // as a restarted connector does
	f.Await(ledger, "4|0|0")
	f.produce(settled(end(1, 2, 0)), change{table: "parent", op: "d", id: 1, lsn: 3, xid: 2, order: 1}.message(), end(2, 1, 0))
	f.Await("SELECT id FROM parent", "2")
}

func TestCascadeNeedsOrder(t *testing.T) {
	for name, transactions := range map[string]string{"unordered": "", "ordered": ", transaction_topic 'x.transaction'"} {
		t.Run(name, func(t *testing.T) {
			f := startFamily(t, "envelope 'debezium'"+transactions)
			f.emit(change{table: "parent", op: "c", id: 1}, change{table: "child", op: "c", id: 1, v: 1})
			f.Await(ledger, "2|0|0")
			deletion := change{table: "parent", op: "d", id: 1, lsn: 3, xid: 1, order: 1}.message()
			deletion.Value = []byte(strings.Replace(string(deletion.Value), "postgresql", "mysql", 1))
			if f.produce(deletion, end(1, 1, 0)); transactions == "" {
				f.AwaitFailure(`action of foreign key "child_v_fkey"`)
				f.Want("TABLE child", "1|1")
				f.Run("ALTER FOREIGN TABLE parents OPTIONS (on_cascade 'continue')")
			}
			f.Await("SELECT count(*) FROM child", "0")
		})
	}
}

// binlog returns the event as the connector for MySQL sends it.
func (c change) binlog() *kgo.Record {
	m := c.message()
	m.Value = []byte(strings.Replace(string(m.Value), `"postgresql"`, fmt.Sprintf(`"mysql", "file": "log.1", "pos": %d`, c.lsn), 1))
	return m
}

func TestCascadeThroughOtherColumnNeedsOrder(t *testing.T) {
	testsize.Slow(t)
	f := startFamily(t, "envelope 'debezium'")
	f.Run("ALTER TABLE parent ADD UNIQUE (v); ALTER TABLE child DROP CONSTRAINT child_v_fkey, ADD FOREIGN KEY (v) REFERENCES parent (v) ON UPDATE CASCADE")
	f.produce(change{table: "parent", op: "c", id: 1, v: 7, lsn: 1}.binlog(), change{table: "parent", op: "u", id: 1, v: 7, lsn: 2}.binlog(),
		change{table: "child", op: "c", id: 1, v: 7, lsn: 5}.binlog())
	f.Await(ledger, "3|0|0")
	f.produce(change{table: "parent", op: "u", id: 1, v: 8, lsn: 3}.binlog()) // another parent may have got 7 since
	f.AwaitFailure(`action of foreign key "child_v_fkey"`)
	f.Want("TABLE child", "1|7")
	f.Run("ALTER FOREIGN TABLE parents OPTIONS (on_cascade 'continue')")
	f.Await("TABLE child", "1|8")
}

func TestLateChildOfDeletionWithoutAction(t *testing.T) {
	testsize.Slow(t)
	f := startFamily(t, "envelope 'debezium'")
	f.Run("ALTER TABLE child DROP CONSTRAINT child_v_fkey, ADD FOREIGN KEY (v) REFERENCES parent ON UPDATE CASCADE")
	f.produce(change{table: "parent", op: "c", id: 1, lsn: 1}.binlog(), change{table: "parent", op: "d", id: 3, lsn: 3}.binlog())
	f.Await(ledger, "2|0|0")
	f.Restart()
	f.produce(change{table: "child", op: "c", id: 1, v: 1, lsn: 2}.binlog())
	f.Await("TABLE child", "1|1")
}

// Parent 1 is deleted with its child 1, and comes back with the child 3. Either table's backlog would give other children.
func TestBacklogOfAddedTable(t *testing.T) {
	testsize.Slow(t)
	for added, c := range map[string]struct{ target, setup, applied string }{
		"parents":  {"parent", "INSERT INTO parent VALUES (1)", "SELECT count(*) = 2 FROM child"},
		"children": {"child", "SELECT", "SELECT count(*) = 1 FROM parent WHERE v = 2"},
	} {
		t.Run(added, func(t *testing.T) {
			f := startFamily(t, "envelope 'debezium', transaction_topic 'x.transaction'")
			f.Run("SELECT datapunk.remove_pipeline_table('p', '" + added + "');" + c.setup)
			for i, e := range []change{{table: "parent", op: "c", id: 1}, {table: "child", op: "c", id: 1, v: 1}, {table: "parent", op: "d", id: 1},
				{table: "parent", op: "c", id: 1, v: 2}, {table: "child", op: "c", id: 3, v: 1}} {
				e.lsn, e.xid, e.order = i+1, i+1, 1
				counts := map[string]int{e.table: 1}
				f.produce(e.binlog(), end(e.xid, counts["parent"], counts["child"]))
			}
			f.Await(c.applied, "t")
			f.Run("SELECT datapunk.add_pipeline_table('p', '" + added + "', '" + c.target + "')")
			f.AwaitFailure(`out of order, because of the action of foreign key "child_v_fkey"`)
			f.Run("TRUNCATE parent, child; SELECT datapunk.replay_pipeline('p')")
			f.Await("TABLE child", "3|1")
		})
	}
}

func TestOrderByBinaryLog(t *testing.T) {
	testsize.Slow(t)
	f := start(t)
	for i, at := range [][3]int{{999999, 90, 0}, {999999, 100, 9}, {999999, 100, 10}, {1000000, 4, 0}} {
		m := keyed(fmt.Sprintf(`{"id": %d}`, i), fmt.Sprintf(`{"op": "c", "after": {},
			"source": {"connector": "mysql", "file": "a.b-bin.%d", "pos": %d, "row": %d}}`, at[0], at[1], at[2]))
		m.Partition, m.Timestamp = int32(1-i%2), time.Now().Add(-time.Duration(i)*time.Minute)
		f.produce(m)
	}
	f.Run(`ALTER FOREIGN TABLE source OPTIONS (envelope 'debezium'); ALTER TABLE t ADD PRIMARY KEY (id), ADD n serial;
		SELECT datapunk.create_pipeline('p', 'source', 't')`)
	f.Await("SELECT id FROM t ORDER BY n", "0", "1", "2", "3")
}

func TestKeyUpdates(t *testing.T) {
	testsize.Slow(t)
	f := startFamily(t, "envelope 'debezium'")
	f.emit(change{table: "parent", op: "c", id: 2, v: 2, other: 1}) // it overtakes the other partition
	f.Await(lag, "1|NULL")
	f.Restart()
	f.emit(change{table: "parent", op: "c", id: 1}, change{table: "parent", op: "d", id: 1, other: 2}, change{table: "parent", id: 1})
	f.Await("TABLE parent", "2|2|1")
	f.emit(change{table: "parent", op: "d", id: 2, other: 4, lsn: 5}, change{table: "parent", id: 2}, change{table: "parent", op: "c", id: 4, other: 2, lsn: 5})
	f.Await(ledger, "7|4|0")
	f.Want("TABLE parent", "4|0|1")
	f.produce(settled(change{table: "parent", op: "d", id: 4, other: 5}.message())) // the other half was compacted
	f.AwaitFailure("lacks its other half")
	f.Want("TABLE parent", "4|0|1")
	f.Run(acceptIncomplete)
	f.Await("SELECT count(*) FROM parent", "0")
}

func TestChildrenBeforeParents(t *testing.T) {
	testsize.Slow(t)
	f := startFamily(t, "format 'json'")
	f.Run("CREATE SEQUENCE arrived; ALTER TABLE child ADD n int DEFAULT nextval('arrived')")
	f.produce(&kgo.Record{Topic: "x.s.child", Value: []byte(`{"id": 1, "v": 7}`)})
	f.Await("SELECT is_called FROM arrived", "t")
	f.produce(&kgo.Record{Topic: "x.s.parent", Value: []byte(`{"id": 7}`)})
	f.Await(ledger, "2|0|0")
	f.Want(lag, "0|NULL")
	f.Want("SELECT DISTINCT state FROM datapunk.pipeline_tables", "following")
	f.Run("SELECT datapunk.remove_pipeline_table('p', 'parents')")
	f.produce(&kgo.Record{Topic: "x.s.child", Value: []byte(`{"id": 2}`)})
	f.Await(status, "running|3|0|0")
	f.Run("SELECT datapunk.replay_pipeline('p', 'typo=0:1')")
	f.AwaitFailure("invalid position")
}

func TestTruncation(t *testing.T) {
	testsize.Slow(t)
	f := startFamily(t, "envelope 'debezium'")
	f.emit(change{table: "parent", op: "c", id: 1, lsn: 1}, change{table: "parent", op: "t", lsn: 3})
	f.Await(ledger, "2|0|0")
	f.Restart()
	f.emit(change{table: "parent", op: "c", id: 3, lsn: 2}, change{table: "parent", op: "c", id: 5, lsn: 4}, change{table: "parent", op: "c", id: 7, lsn: 6})
	f.Await("SELECT id FROM parent ORDER BY 1", "5", "7")
	f.emit(change{table: "parent", op: "t", lsn: 5})
	f.AwaitFailure("arrived after later changes")
	f.Run("SELECT datapunk.replay_pipeline('p')")
	f.Await("SELECT id FROM parent", "7")
}

// TestSourceTransactions delivers the partitions at random speeds. Transaction n inserts two parents, and points two children at them.
func TestSourceTransactions(t *testing.T) {
	testsize.Slow(t)
	f := startFamily(t, "envelope 'debezium', transaction_topic 'x.transaction'")
	f.Run(`CREATE FUNCTION whole() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			ASSERT (SELECT 2 * count(*) + 1 FROM parent) = (SELECT sum(v) FROM child); RETURN NULL; END $$;
		CREATE CONSTRAINT TRIGGER whole AFTER INSERT ON parent DEFERRABLE FOR EACH ROW EXECUTE FUNCTION whole();
		SELECT datapunk.alter_pipeline('p', rate_limit => 60)`) // batches of 7
	var queues [5][]*kgo.Record
	for n := 1; n <= 20; n++ {
		for i := range 2 {
			queues[i] = append(queues[i], change{table: "parent", op: "c", id: 2*n + i, lsn: 4*n + i, xid: n, order: i + 1}.message())
			queues[2+i] = append(queues[2+i], change{table: "child", op: "u", id: i, v: 2*n + i, lsn: 4*n + 2 + i, xid: n, order: i + 1}.message())
		}
		queues[4] = append(queues[4], &kgo.Record{Topic: "x.transaction", Value: []byte(`{"status": "BEGIN", "id": "1"}`)}, end(n, 2, 2), end(100+n, 0, 0))
	}
	for random, left := rand.New(rand.NewPCG(1, 2)), 140; left > 0; {
		if q := &queues[random.IntN(len(queues))]; len(*q) > 0 {
			f.produce((*q)[0])
			*q, left = (*q)[1:], left-1
		}
	}
	f.Await(ledger, "80|0|0")
	f.emit(change{table: "child", op: "d", id: 0, lsn: 200, xid: 31, order: 1})
	f.Await(lag, "1|NULL")
	f.Restart()
	f.Want("SELECT count(*) FROM child", "2")
	f.produce(settled(end(30, 1, 0)), end(31, 0, 1), end(31, 0, 1)) // one whose event has expired, and a repetition
	f.AwaitFailure("transaction 30 lacks events")
	f.Want("SELECT count(*) FROM child", "2")
	f.Run(acceptIncomplete)
	f.Await("SELECT state, lag FROM datapunk.pipelines", "running|0")
	f.Want("TABLE child", "1|41")
}

func TestSinkRoundTrip(t *testing.T) {
	testsize.Slow(t)
	for _, format := range []string{"debezium-json", "debezium-json-schema"} {
		t.Run(format, func(t *testing.T) {
			f := start(t)
			const columns = "id numeric, b bytea, j jsonb, d date, at timestamptz, i interval, f float8[], s text[], bs bytea[], v varbit, m money"
			const insert = `INSERT INTO origin SELECT g, '\x00ff', '"a"', '0044-03-15 BC', 'infinity', '1 mon', '{{NaN},{1.5}}', '{"a,b",NULL}', '{ab}', '0101', 1
				FROM generate_series(%d, %d) g;`
			f.Run("CREATE TABLE origin (" + columns + ", PRIMARY KEY (id));" + fmt.Sprintf(insert, 1, 20))
			f.Run("SELECT datapunk.create_sink('s', source => 'origin', url => 'kafka:///events', server => 'k', format => '" + format + "')")
			f.follow(columns, "envelope 'debezium'", "id")
			converge := func() {
				t.Helper()
				const digest = "SELECT string_agg(x::text, ' ' ORDER BY id) FROM "
				f.Await(digest+"r x", strings.TrimSpace(f.Run(digest+"origin x")))
			}
			converge()
			f.Run("TRUNCATE origin;" + fmt.Sprintf(insert, 1000, 1019))
			converge()
			f.Run(`CREATE TABLE notes (id numeric REFERENCES r ON UPDATE CASCADE ON DELETE CASCADE); INSERT INTO notes SELECT id FROM r;
				UPDATE origin SET id = id + 100; UPDATE origin SET id = id - 99, j = 'null'; DELETE FROM origin WHERE id > 1010`)
			converge()
			f.Want("SELECT count(*), min(id), (SELECT count(*) FROM r_errors) FROM notes", "10|1001|0")
		})
	}
}
