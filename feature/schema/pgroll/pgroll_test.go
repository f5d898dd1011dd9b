package pgroll

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	_ "datapunk/feature/schema/branch"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/internal/textutil"
	"datapunk/server/nodetest"
)

func startNode(t *testing.T, setup string) *nodetest.Node {
	simulation.Parallel(t)
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION pgroll;" + setup)
	return n
}

func startSQL(name, operations string) string {
	return `SELECT pgroll.start($json${"name": "` + name + `", "operations": [` + operations + `]}$json$)`
}

func begin(c *nodetest.Conn, name, operations string) {
	c.Run(startSQL(name, operations))
	c.Run("CALL pgroll.wait()")
}

func client(n *nodetest.Node, role, version string) *nodetest.Conn {
	c := n.As(role)
	c.Run("SET search_path = " + version)
	return c
}

// leftovers counts what migrations have left in the catalog.
const leftovers = `SELECT (SELECT count(*) FROM pg_attribute WHERE attname LIKE '\_pgroll%') + (SELECT count(*) FROM pg_class WHERE relname LIKE '\_pgroll%')
	+ (SELECT count(*) FROM pg_constraint WHERE conname LIKE '\_pgroll%') + (SELECT count(*) FROM pg_namespace WHERE nspname LIKE '\_pgroll%')
	+ (SELECT count(*) FROM pg_trigger WHERE tgname LIKE '_pgroll%')`

const renameAndRetype = `{"alter_column": {"table": "account", "column": "cents", "type": "numeric(12,2)", "up": "cents / 100.0", "down": "cents * 100"}},
	{"rename_column": {"table": "account", "from": "cents", "to": "balance"}}`

// writer increments, inserts and upserts through one version, and records what was acknowledged.
type writer struct {
	stop   atomic.Bool
	writes atomic.Int64
	done   sync.WaitGroup
	added  map[int]int // cents by account
}

func startWriter(t *testing.T, c *nodetest.Conn, column, cent string, seed uint64) *writer {
	w := &writer{added: map[int]int{}}
	random := rand.New(rand.NewPCG(seed, 1))
	w.done.Go(func() {
		for next := int(seed) * 1_000_000; !w.stop.Load(); next++ {
			id, sql := 1+random.IntN(1500), "UPDATE account SET %[1]s = %[1]s + %[2]s WHERE id = %[3]d"
			switch random.IntN(4) {
			case 0:
				id, sql = next, "INSERT INTO account (id, %s) VALUES (%[3]d, %[2]s) RETURNING id"
			case 1:
				id, sql = 1+id%5, "INSERT INTO account AS a (id, %s) VALUES (%[3]d, %[2]s) ON CONFLICT (id) DO UPDATE SET %[1]s = a.%[1]s + excluded.%[1]s"
			}
			if _, err := c.Try(fmt.Sprintf(sql, column, cent, id)); err != nil {
				t.Errorf("%s: %s", column, nodetest.Describe(err))
				w.writes.Add(1 << 40)
				return
			}
			w.added[id]++
			w.writes.Add(1)
		}
	})
	t.Cleanup(w.end)
	return w
}

func (w *writer) end() { w.stop.Store(true); w.done.Wait() }

// await returns after some more writes.
func (w *writer) await(n *nodetest.Node) {
	for goal := w.writes.Load() + 100; w.writes.Load() < min(goal, 1<<40); {
		n.Run("SELECT pg_sleep(0.01)")
	}
}

// TestTwoWriters renames and retypes a column while both versions write. One writer goes on during complete or rollback.
func TestTwoWriters(t *testing.T) {
	testsize.Slow(t)
	for _, ending := range []string{"complete", "rollback"} {
		t.Run(ending, func(t *testing.T) {
			n := startNode(t, `CREATE ROLE app LOGIN; CREATE TABLE account (id int PRIMARY KEY, cents int NOT NULL CHECK (cents >= 0));
				CREATE INDEX ON account (cents); INSERT INTO account SELECT i, i FROM generate_series(1, 1500) i; GRANT ALL ON account TO app; SET pgroll.batch_size = 100`)
			begin(n.Conn, "v1", "")
			n.Run("SELECT pgroll.complete()")
			old := startWriter(t, client(n, "app", "public_v1"), "cents", "1", 1)
			old.await(n)
			begin(n.Conn, "v2", renameAndRetype)
			young := startWriter(t, client(n, "app", "public_v2"), "balance", "0.01", 2)
			young.await(n)
			old.await(n)
			n.Want("SELECT count(*) FROM public_v1.account a FULL JOIN public_v2.account b USING (id) WHERE cents IS DISTINCT FROM balance * 100", "0")
			leaving, staying, cents := old, young, "(balance * 100)::int"
			if ending == "rollback" {
				leaving, staying, cents = young, old, "cents"
			}
			leaving.end()
			n.Run("SELECT pgroll." + ending + "()")
			staying.await(n)
			staying.end()

			want := map[int]int{}
			for id := 1; id <= 1500; id++ {
				want[id] = id
			}
			for _, w := range []*writer{old, young} {
				for id, cents := range w.added {
					want[id] += cents
				}
			}
			n.Want("SELECT count(*) FROM public.account FULL JOIN json_each_text('"+textutil.JSON(want)+"') ON key::int = id WHERE value::int IS DISTINCT FROM "+cents, "0")
			n.Want("SELECT conname FROM pg_constraint WHERE conrelid = 'account'::regclass ORDER BY 1", "account_cents_check", "account_pkey")
			n.Want("SELECT count(*) FROM pg_indexes WHERE indexname = 'account_cents_idx'", "1")
			n.Want(leftovers, "0")
		})
	}
}

func TestBackfillResumesAndFails(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testBackfillResumesAndFails)
}

func testBackfillResumesAndFails(t *testing.T) {
	n := startNode(t, `CREATE TABLE account (region text, id int, cents int, PRIMARY KEY (region, id)); CREATE TABLE heap (a text);
		INSERT INTO account SELECT 'r''' || i % 7, i, i FROM generate_series(1, 400) i; INSERT INTO heap SELECT generate_series(1, 100);
		CREATE TRIGGER quiet BEFORE UPDATE ON account FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
		SET pgroll.batch_size = 20; SET pgroll.batch_delay = '20ms'`)
	n.Run(startSQL("v2", renameAndRetype+`, {"alter_column": {"table": "heap", "column": "a", "type": "int"}}`))
	n.Fails("SELECT pgroll.complete()", "still backfilling")
	n.Fails("SELECT * FROM public_v2.account", "does not exist")
	n.Await("SELECT rows_backfilled > 0 FROM pgroll.status()", "t")
	n.Restart()
	n.Run("CALL pgroll.wait()")
	n.Want("SELECT state, rows_backfilled FROM pgroll.status()", "in progress|500")
	n.Want("SELECT sum(balance), (SELECT sum(a) FROM public_v2.heap) FROM public_v2.account", "802.00|5050")
	n.Run("SELECT pgroll.rollback(); SET pgroll.batch_size = 20")

	n.Run(startSQL("v2", `{"alter_column": {"table": "account", "column": "cents", "up": "1 / (cents - 300)"}}`))
	n.Fails("CALL pgroll.wait()", "division by zero")
	n.Run(startSQL("v2", `{"create_index": {"table": "account", "name": "i", "unique": true, "columns": [{"column": "region"}]}}`))
	n.Fails("CALL pgroll.wait()", "could not create unique index")
	n.Run("SET pgroll.batch_delay = '1min'")
	n.Run(startSQL("v2", renameAndRetype))
	n.Await("SELECT rows_backfilled FROM pgroll.status()", "20")
	n.Run("SELECT pgroll.rollback()")
	n.Want("SELECT state FROM pgroll.history ORDER BY id", "rolled back", "failed", "failed", "rolled back")
	n.Want(leftovers, "0")
}

func TestInBranch(t *testing.T) {
	n := startNode(t, "CREATE TABLE account (id int PRIMARY KEY, cents int); INSERT INTO account SELECT i, 1 FROM generate_series(1, 50) i")
	n.Run("SELECT dolt_branch('trial')")
	branch := nodetest.Connect(t, n.URL(n.Run("SELECT current_user"), "postgres%2Ftrial"))
	branch.Run("SET pgroll.batch_size = 10;" + startSQL("v2", renameAndRetype))
	branch.Want("SELECT pgroll.complete(); SELECT sum(balance) FROM account", "0.50")
	n.Want("SELECT sum(cents), (SELECT count(*) FROM pgroll.history) FROM account", "50|0")

	n.Run("SELECT dolt_branch('rows')")
	nodetest.Connect(t, n.URL(n.Run("SELECT current_user"), "postgres%2Frows")).Run("UPDATE account SET cents = 2")
	begin(n.Conn, "v2", renameAndRetype)
	n.Fails("SELECT dolt_merge('rows')", "while a migration of table public.account is active")
	nodetest.Connect(t, n.URL(n.Run("SELECT current_user"), "postgres%2Frows")).Fails("SELECT dolt_merge('main')", "is active")
	n.Run("SELECT pgroll.rollback()")
	n.Run("SELECT dolt_merge('rows')")
	begin(n.Conn, "v2", renameAndRetype)
	n.Want("SELECT pgroll.complete(); SELECT sum(balance) FROM account", "1.00")
}

func TestWaitsBrieflyForLocks(t *testing.T) {
	testsize.Slow(t)
	n := startNode(t, "CREATE ROLE app LOGIN SUPERUSER; CREATE TABLE account (id int PRIMARY KEY, cents int)")
	long := n.As("app")
	long.Run("BEGIN; SELECT * FROM account")
	n.Fails("SET pgroll.retry_timeout = 100;"+startSQL("v2", renameAndRetype), "could not get its locks")
	started, migrator := make(chan error), n.As("app")
	go func() { _, err := migrator.Try(startSQL("v2", renameAndRetype)); started <- err }()
	n.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	n.Run("INSERT INTO account VALUES (1, 150)") // behind an ALTER TABLE it would wait for the long transaction
	long.Run("COMMIT")
	nodetest.Must(t, <-started)
	n.Want("SELECT balance FROM public_v2.account", "1.50")
}

func TestPrivilegesAndDependents(t *testing.T) {
	testsize.Slow(t)
	n := startNode(t, `CREATE ROLE dev LOGIN; CREATE ROLE app LOGIN; CREATE ROLE stranger LOGIN; GRANT CREATE ON SCHEMA public TO dev;
		DO $$BEGIN EXECUTE format('GRANT CREATE ON DATABASE %I TO dev', current_database()); END$$; CREATE TABLE secret (s text)`)
	dev := n.As("dev")
	dev.Run(`CREATE TABLE note (id int GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY, author varchar(9) NOT NULL DEFAULT current_user, body text);
		CREATE TABLE reply (note int REFERENCES note); COMMENT ON COLUMN note.author IS 'who';
		ALTER TABLE note ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON note USING (author = current_user); GRANT ALL ON note TO app;
		CREATE VIEW authors AS SELECT author FROM note; CREATE VIEW above AS SELECT * FROM authors;
		CREATE FUNCTION fold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.author := lower(NEW.author); RETURN NEW; END';
		CREATE TRIGGER fold BEFORE INSERT OR UPDATE ON note FOR EACH ROW WHEN (NEW.author <> '') EXECUTE FUNCTION fold();
		INSERT INTO note (body) VALUES ('of dev'); INSERT INTO reply VALUES (1)`)
	const change = `{"alter_column": {"table": "note", "column": "author", "type": "text", "name": "writer"}},
		{"alter_column": {"table": "note", "column": "id", "type": "bigint"}},
		{"add_column": {"table": "note", "up": "length(body)", "column": {"name": "size", "type": "int", "default": "-1"}}},
		{"sql": {"onComplete": true, "up": "CREATE TABLE who AS SELECT current_user::text"}},
		{"sql": {"onComplete": true, "up": "CREATE OR REPLACE FUNCTION fold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.writer := lower(NEW.writer); RETURN NEW; END'"}}`
	n.As("app").Fails(startSQL("v2", change), "permission denied")
	dev.Fails(startSQL("v2", `{"drop_table": {"name": "secret"}}`), "must be owner")
	dev.Fails(startSQL("v2", `{"add_column": {"table": "note", "up": "(SELECT s FROM secret)", "column": {"name": "s", "type": "text"}}}`), "permission denied")
	begin(dev, "v2", change)

	app, old := client(n, "app", "public_v2"), n.As("app")
	app.Want("INSERT INTO note (body) VALUES ('new') RETURNING *", "2|app|new|-1")
	app.Want("INSERT INTO note (writer, size) VALUES ('APP', 7) RETURNING writer", "app")
	old.Run("INSERT INTO note (body) VALUES ('old'); UPDATE note SET author = 'app'")
	app.Want("SELECT id, size FROM note ORDER BY 1", "2|-1", "3|7", "4|3")
	old.Want("UPDATE public_v2.note SET id = 9 WHERE id = 3 RETURNING id", "9")
	old.Want("SELECT max(id) FROM note", "9")
	app.Fails("INSERT INTO note (writer) VALUES ('dev')", "row-level security")
	app.Fails("SELECT * FROM secret", "permission denied")
	n.As("stranger").Fails("SELECT * FROM public_v2.note", "permission denied")
	app.Fails("SELECT pgroll.rollback()", "must be owner")
	app.Want("SELECT state, migration FROM pgroll.history", "in progress|NULL")

	n.Run("CREATE INDEX late ON note (author); SELECT pgroll.complete()")
	n.Want("TABLE who", "dev")
	app.Want("INSERT INTO note (writer, body) VALUES ('APP', 'x') RETURNING id > 4, writer, size", "t|app|-1")
	app.Want("SELECT count(*) FROM note", "4")
	n.Want("SELECT DISTINCT pg_typeof(author) FROM above", "text")
	n.Want("SELECT pg_get_indexdef('late'::regclass)", "CREATE INDEX late ON public.note USING btree (writer)")
	n.Want("SELECT col_description(attrelid, attnum), attnotnull FROM pg_attribute WHERE attrelid = 'note'::regclass AND attname = 'writer'", "who|t")
	n.Fails("INSERT INTO reply VALUES (77)", "reply_note_fkey")
	n.Want(leftovers, "0")
}

// TestOperations applies each operation, rolls it back, and applies it for good.
func TestOperations(t *testing.T) {
	testsize.Slow(t)
	n := startNode(t, "")
	const definition = `SELECT string_agg(d, '; ' ORDER BY d) FROM pg_class c, LATERAL (
		SELECT concat_ws(' ', relname || '.' || attname, format_type(atttypid, atttypmod), CASE WHEN attnotnull THEN '!' END,
			(SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adrelid = c.oid AND adnum = attnum), col_description(c.oid, attnum))
		FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped
		UNION ALL SELECT conname || ' ' || pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = c.oid
		UNION ALL SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid = c.oid) d(d)
		WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p')`
	for i, c := range []struct{ operations, write, has, lacks string }{
		{`{"create_table": {"name": "a", "columns": [{"name": "id", "type": "serial", "pk": true}, {"name": "o\"dd", "type": "text", "nullable": true, "comment": "it's"}]}},
			{"create_table": {"name": "b", "columns": [{"name": "id", "type": "int", "generated": {"identity": {}}}, {"name": "x", "type": "int", "default": "1"},
				{"name": "y", "type": "int", "nullable": true, "references": {"name": "to_a", "table": "a", "column": "id", "on_delete": "cascade"}}],
				"constraints": [{"name": "b_key", "type": "primary_key", "columns": ["id"]}, {"name": "xy", "type": "check", "check": "x <> y"}]}}`,
			"INSERT INTO a DEFAULT VALUES; INSERT INTO b (x, y) VALUES (5, 1)", `a.o"dd text it''s`, "?"},
		{`{"add_column": {"table": "a", "column": {"name": "token", "type": "uuid", "default": "gen_random_uuid()", "unique": true}}},
			{"add_column": {"table": "a", "column": {"name": "n", "type": "int", "default": "3", "check": {"name": "n_ok", "constraint": "n > 0"}}}},
			{"create_index": {"table": "a", "name": "by_n", "predicate": "n < 9", "columns": [{"column": "n", "sort": "desc"}]}}`,
			"INSERT INTO a DEFAULT VALUES", "by_n ON public.a USING btree (n DESC) WHERE (n < 9)", "?"},
		{`{"alter_column": {"table": "a", "column": "o\"dd", "nullable": false, "default": "'d'", "comment": null, "up": "coalesce(\"o\"\"dd\", id::text)", "unique": {"name": "u"}}}`,
			`INSERT INTO a ("o""dd") VALUES (random())`, `a.o"dd text ! ''d''::text;`, "it''s"},
		{`{"alter_column": {"table": "a", "column": "id", "type": "bigint"}}, {"alter_column": {"table": "b", "column": "y", "type": "bigint"}}`,
			`INSERT INTO a ("o""dd") VALUES (random())`, "to_a FOREIGN KEY (y) REFERENCES a(id) ON DELETE CASCADE", "a.id integer"},
		{`{"drop_constraint": {"table": "a", "name": "n_ok", "up": "n", "down": "SELECT greatest(n, 1)"}}`, "UPDATE a SET n = -1", "by_n", "n_ok"},
		{`{"drop_multicolumn_constraint": {"table": "b", "name": "xy", "down": {"x": "CASE WHEN x = y THEN 0 ELSE x END", "y": "y"}}}`, "UPDATE b SET x = y", "to_a", "xy"},
		{`{"create_constraint": {"table": "b", "name": "apart", "type": "check", "check": "x > y", "columns": ["x", "y"], "up": {"x": "greatest(x, y + 1)"}}},
			{"rename_constraint": {"table": "b", "from": "to_a", "to": "parent"}}`, "UPDATE b SET x = 9", "apart CHECK ((x > y))", "to_a"},
		{`{"drop_index": {"name": "by_n"}}, {"drop_column": {"table": "a", "column": "o\"dd", "down": "id::text"}},
			{"set_replica_identity": {"table": "a", "identity": {"type": "full"}}}`, "INSERT INTO a DEFAULT VALUES", "a.n", "by_n"},
		{`{"drop_table": {"name": "b"}}, {"rename_table": {"from": "a", "to": "b"}}, {"create_table": {"name": "a", "columns": [{"name": "z", "type": "date"}]}}`,
			"INSERT INTO a VALUES (now()); UPDATE b SET n = 1", "a.z date", "b.x"},
		{`{"sql": {"up": "CREATE TABLE p (k int, v int) PARTITION BY HASH (k); CREATE TABLE p0 PARTITION OF p FOR VALUES WITH (MODULUS 1, REMAINDER 0); CREATE INDEX pv ON p (v)", "down": "DROP TABLE p"}}`,
			"INSERT INTO p VALUES (1, 1)", "p.v integer", "?"},
		{`{"alter_column": {"table": "p", "column": "v", "type": "text", "nullable": false}}`, "INSERT INTO p VALUES (2, '2')", "p0.v text !", "v integer"},
	} {
		before, name := n.Run(definition), fmt.Sprint("m", i)
		for _, ending := range []string{"rollback", "complete"} {
			n.Want(definition, before)
			begin(n.Conn, name, c.operations)
			n.Run("SET search_path = public_" + name + ";" + c.write + "; RESET search_path")
			n.Run("SELECT pgroll." + ending + "()")
			n.Want(leftovers, "0")
		}
		n.Want("SELECT CASE WHEN strpos(d, '"+c.has+"') = 0 OR strpos(d, '"+c.lacks+"') > 0 THEN d END FROM ("+definition+") d(d)", "NULL")
		n.Want(`SELECT string_agg(nspname, ',') = pgroll.latest_schema() FROM pg_namespace WHERE nspname LIKE 'public\_%'`, "t")
	}
	for operations, message := range map[string]string{
		`{"fly": {}}`: "0A000", `{}`: "one key", `{"drop_table": {"nam": "a"}}`: "unknown field", `{"drop_table": null}`: "does not exist",
		`{"drop_table": {"name": "a\u0000"}}`:                                               "null character",
		`{"alter_column": {"table": "a", "column": "z", "type": "int, DROP z"}}`:            "invalid type",
		`{"alter_column": {"table": "a", "column": "z", "up": "z); DROP TABLE a; --"}}`:     "invalid expression",
		`{"alter_column": {"table": "a", "column": "z", "up": "missing"}}`:                  "does not exist",
		`{"alter_column": {"table": "p", "column": "k", "type": "bigint"}}`:                 "partition key",
		`{"add_column": {"table": "a", "column": {"name": "q", "type": "int"}}}`:            "needs up or a default",
		`{"sql": {"up": "SELECT"}}, {"rename_table": {"from": "a", "to": "c"}}`:             "must be alone",
		`{"create_index": {"table": "a", "name": "b", "columns": [{"column": "z"}]}}`:       "already exists",
		`{"create_constraint": {"table": "a", "name": "k", "type": "?", "columns": ["z"]}}`: "unknown type",
	} {
		n.Fails(startSQL("bad", operations), message)
	}
	n.Fails(startSQL("m0", ""), "already been applied")
}

// BenchmarkMigration retypes a column of 100,000 rows, and reports the longest statement of a concurrent writer.
func BenchmarkMigration(b *testing.B) {
	n := nodetest.Start(b)
	n.Run(`CREATE EXTENSION pgroll; CREATE ROLE app LOGIN SUPERUSER; CREATE TABLE account (id int PRIMARY KEY, cents int NOT NULL);
		INSERT INTO account SELECT i, i FROM generate_series(1, 100000) i`)
	var stop atomic.Bool
	var writing sync.WaitGroup
	var longest time.Duration
	app := n.As("app")
	writing.Go(func() {
		for i := 0; !stop.Load(); i++ {
			began := time.Now()
			if _, err := app.Try(fmt.Sprint("UPDATE account SET cents = cents + 1 WHERE id = ", i*7919%100000)); err != nil {
				b.Error(err)
			}
			longest = max(longest, time.Since(began))
			time.Sleep(time.Millisecond)
		}
	})
	for i := 0; b.Loop(); i++ {
		begin(n.Conn, fmt.Sprint("v", i), `{"alter_column": {"table": "account", "column": "cents", "type": "bigint"}}`)
		n.Run("SELECT pgroll.complete()")
	}
	stop.Store(true)
	writing.Wait()
	b.ReportMetric(float64(longest.Milliseconds()), "ms/longest-write")
}
