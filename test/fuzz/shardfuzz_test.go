package fuzz

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

var bulkCount = flag.Int("transactions", 40, "how many random transactions TestBulkFuzz runs")

// distributeAll distributes the tables of the current schema that can be, by the first column of the primary key or else of the table.
const distributeAll = `DO $$DECLARE t record; done int := 0; BEGIN
FOR t IN SELECT c.oid, a.attname FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid
	WHERE c.relnamespace = current_schema::regnamespace AND c.relkind IN ('r', 'p') AND NOT c.relispartition
	AND a.attnum = coalesce((SELECT conkey[1] FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'), 1)
LOOP
	BEGIN
		PERFORM create_distributed_table(t.oid::regclass, t.attname);
		done := done + 1;
	EXCEPTION WHEN feature_not_supported THEN
	END;
END LOOP;
ASSERT done > 0;
END$$`

// fuzzSides returns the reference and the node to test for each seed. With -sharded the reference is a node with plain tables, and
// the other a cluster with distributed ones, which for every second seed runs all that it can as fragments.
func fuzzSides(t *testing.T) (reference string, tested func(seed uint64) string) {
	if !*servertest.Sharded {
		return servertest.ScratchPostgres(t), fuzzNodes(t)
	}
	a, _, _ := servertest.StartCluster(t, nil, "CREATE EXTENSION citus")
	t.Cleanup(func() { t.Logf("%d fragments", a.Node.Shared()) })
	return fuzzNodes(t)(0), func(seed uint64) string {
		return a.URL() + "&datapunk.distribute=" + []string{"auto", "always"}[seed%2]
	}
}

const bulkSchema = `CREATE TABLE item (k int PRIMARY KEY, n int CHECK (n < 1e6));
	CREATE TABLE part (k int REFERENCES item ON DELETE CASCADE, id int, n int, PRIMARY KEY (k, id));
	CREATE TABLE note (k int, n int); CREATE INDEX ON part (n);`

const bulkReset = `DELETE FROM item; DELETE FROM note;
	INSERT INTO item SELECT g, g % 7 FROM generate_series(1, 120) g;
	INSERT INTO part SELECT g, id, g % 5 FROM generate_series(1, 90) g, generate_series(1, 2) id`

const bulkContents = `SELECT (SELECT md5(string_agg(x::text, '' ORDER BY x)) FROM item x),
	(SELECT md5(string_agg(x::text, '' ORDER BY x)) FROM part x),
	(SELECT md5(string_agg(x::text, '' ORDER BY x)) FROM note x)`

// In bulkStatements, ? stands for a condition on k, and # for a small number.
var bulkStatements = []string{
	"UPDATE item SET n = n + # WHERE ?",
	"UPDATE item SET n = n * 2 + #",
	"UPDATE part SET n = n + # WHERE ?",
	"UPDATE part p SET n = p.n + i.n FROM item i WHERE i.k = p.k AND id <= #",
	"UPDATE item i SET n = n + (SELECT count(*) FROM part WHERE k = i.k) WHERE ?",
	"UPDATE item SET n = n + (SELECT count(*) FROM note) % 9 WHERE ?",
	"UPDATE item SET n = CASE k WHEN 11 * # THEN 1e6 ELSE n + 1 END -- may fail",
	"UPDATE note SET n = n + # WHERE ?",
	"DELETE FROM part WHERE id = # AND ?",
	"DELETE FROM item WHERE k % 11 = # AND ?",
	"DELETE FROM note WHERE n % 4 = #",
	"INSERT INTO note SELECT k, n FROM item WHERE ?",
	"INSERT INTO note SELECT n % 50, count(*) FROM part GROUP BY 1",
	"INSERT INTO part SELECT k, 2 + #, n FROM item WHERE ? -- may fail",
	"INSERT INTO part SELECT k, #, n FROM item WHERE ? ON CONFLICT (k, id) DO UPDATE SET n = part.n + excluded.n",
	"MERGE INTO item i USING (SELECT k, count(*) FROM part WHERE ? GROUP BY k) s ON s.k = i.k " +
		"WHEN MATCHED THEN UPDATE SET n = n + count",
	"WITH gone AS (DELETE FROM part WHERE id = # AND ? RETURNING k, n) INSERT INTO note TABLE gone",
	"SELECT count(*), sum(i.n), sum(p.n) FROM item i LEFT JOIN part p USING (k) WHERE ?",
	"SELECT sum(n) FROM (SELECT n FROM item WHERE ? FOR UPDATE) s",
	"SAVEPOINT s",
	"ROLLBACK TO s",
}

// bulkTxn is a transaction, and another that holds a row's lock until the first waits for it.
type bulkTxn struct {
	statements    []string
	hold, release string
}

func randomBulkTxn(r *rand.Rand) (x bulkTxn) {
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	x.hold = fmt.Sprintf(pick("UPDATE item SET n = n + 100 WHERE k = %d", "SELECT FROM item WHERE k = %d FOR UPDATE",
		"UPDATE part SET n = n + 100 WHERE k = %d AND id = 1"), 1+r.IntN(90))
	x.release = pick("COMMIT", "ROLLBACK")
	level := pick("READ COMMITTED", "READ COMMITTED", "REPEATABLE READ")
	x.statements = []string{"BEGIN ISOLATION LEVEL " + level + "; SAVEPOINT s"}
	for range 2 + r.IntN(5) {
		sql := strings.ReplaceAll(pick(bulkStatements...), "?", pick("true", "true", "k % 4 <> #", "k > 10 * #"))
		if strings.HasSuffix(sql, "-- may fail") {
			x.release = "ROLLBACK" // the order of rows decides whether a statement waits before it fails
		}
		x.statements = append(x.statements, strings.ReplaceAll(sql, "#", fmt.Sprint(1+r.IntN(3))))
	}
	x.statements = append(x.statements, bulkContents, "COMMIT", bulkContents)
	return x
}

// run returns the outcome of each statement, and whether one has waited. A failed one is rolled back to the savepoint.
func (x bulkTxn) run(db, holder *servertest.Client) (outcomes []string, waited bool) {
	holder.Do(bulkReset, "BEGIN; "+x.hold)
	for _, sql := range x.statements {
		done := make(chan string, 1)
		go func() {
			results, err := db.Conn.Exec(db.Context(), sql).ReadAll()
			if err != nil {
				_, also := db.Try("ROLLBACK TO s")
				done <- fmt.Sprint(servertest.SQLState(err), " ", also)
				return
			}
			done <- fmt.Sprintf("%s %s", results[0].CommandTag, results[0].Rows)
		}()
		for !waited && len(done) == 0 {
			if waited = holder.Do("SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted)") == "t"; waited {
				holder.Do(x.release)
			}
		}
		outcomes = append(outcomes, <-done)
	}
	holder.Do("ROLLBACK")
	return outcomes, waited
}

// TestBulkFuzz compares transactions of several bulk statements with lock waits on distributed and on plain tables.
func TestBulkFuzz(t *testing.T) {
	testsize.Slow(t)
	a, b, _ := servertest.StartCluster(t, map[string]string{"autovacuum": "off", "datapunk.election_timeout": "5s"},
		"CREATE EXTENSION citus; CREATE SCHEMA plain;"+bulkSchema, "SET search_path = plain;"+bulkSchema)
	plain, plainHolder, holder := a.Writer(), a.Writer(), a.Writer()
	plain.Do("SET search_path = plain")
	plainHolder.Do("SET search_path = plain")
	holder.Do("SELECT create_distributed_table(x, 'k') FROM unnest('{item,part,note}'::regclass[]) x")
	coordinators, waits := []*servertest.Client{a.Writer(), b.Coordinator()}, 0
	for seed := *servertest.Seed; seed < *servertest.Seed+uint64(*bulkCount); seed++ {
		r := rand.New(rand.NewPCG(seed, 0))
		x, db := randomBulkTxn(r), coordinators[r.IntN(2)]
		db.Do("SET datapunk.distribute = " + []string{"always", "always", "always", "off"}[r.IntN(4)])
		switches := servertest.RandomSwitches(seed)().SQL()
		db.Do(switches)
		want, _ := x.run(plain, plainHolder)
		got, waited := x.run(db, holder)
		if waited {
			waits++
		}
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("seed %d, %s, beside %s; %s:\n%s\ngot %s, want %s", seed, switches, x.hold, x.release,
					strings.Join(x.statements[:i+1], ";\n"), got[i], want[i])
				break
			}
		}
	}
	if t.Logf("%d transactions, %d with a lock wait", *bulkCount, waits); waits < *bulkCount/10 {
		t.Error("too few transactions have waited")
	}
}
