package protocol

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"datapunk/server/servertest"
)

// TestParametersKept runs statements again with other parameters while something still needs those
// of the runs before: deferred triggers, a cursor, the rows of a pipeline.
func TestParametersKept(t *testing.T) {
	ctx, conn := context.Background(), servertest.Connect(t, servertest.Start(t))
	exec := func(sql string, args ...any) {
		t.Helper()
		if _, err := conn.Exec(ctx, sql, args...); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	exec(`CREATE TABLE t (a int PRIMARY KEY, b text, c numeric)`)
	exec(`CREATE TABLE seen (n serial, what text)`)
	exec(`CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		INSERT INTO seen (what) VALUES (concat_ws(' ', TG_OP, OLD, NEW)); RETURN NULL; END $$`)
	exec(`CREATE CONSTRAINT TRIGGER late AFTER INSERT OR UPDATE OR DELETE ON t DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION note()`)
	long := func(i int) string { return strings.Repeat(fmt.Sprint(i), 40) }
	exec("BEGIN")
	exec("DECLARE c CURSOR FOR SELECT $1::text, $2::numeric", long(7), "7.5")
	var want []string
	for i := range 4 {
		exec("INSERT INTO t VALUES ($1, $2, $3)", i, long(i), fmt.Sprintf("%d.25", i))
		want = append(want, fmt.Sprintf("INSERT (%d,%s,%d.25)", i, long(i), i))
	}
	for i := range 4 {
		exec("UPDATE t SET b = $2 WHERE a = $1", i, long(i+4))
		want = append(want, fmt.Sprintf("UPDATE (%d,%s,%d.25) (%d,%s,%d.25)", i, long(i), i, i, long(i+4), i))
	}
	for i := range 2 {
		exec("DELETE FROM t WHERE a = $1", i)
		want = append(want, fmt.Sprintf("DELETE (%d,%s,%d.25)", i, long(i+4), i))
	}
	var text, number string
	if err := conn.QueryRow(ctx, "FETCH c").Scan(&text, &number); err != nil || text != long(7) || number != "7.5" {
		t.Errorf("the cursor gives %s, %s: %v", text, number, err)
	}
	exec("COMMIT")
	rows, _ := conn.Query(ctx, "SELECT what FROM seen ORDER BY n")
	got, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil || strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("%v, the triggers saw\n%s\nwant\n%s", err, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	batch := &pgx.Batch{}
	for i := range 5 {
		batch.Queue("SELECT $1::text, g FROM generate_series(1, 3) g", long(i))
	}
	results := conn.SendBatch(ctx, batch)
	defer results.Close()
	for i := range 5 {
		rows, _ := results.Query()
		got, err := pgx.CollectRows(rows, func(r pgx.CollectableRow) (s string, err error) { return s, r.Scan(&s, nil) })
		if want := fmt.Sprint([]string{long(i), long(i), long(i)}); err != nil || fmt.Sprint(got) != want {
			t.Errorf("the batch's query %d gives %v, want %s: %v", i, got, want, err)
		}
	}
}
