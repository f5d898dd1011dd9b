package node

import (
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/server/config"
	"datapunk/server/node/identity"
	"datapunk/types"
)

// TestUpgradeRepairsOldFaults gives a directory the faults that earlier releases could leave, and makes it look old.
func TestUpgradeRepairsOldFaults(t *testing.T) {
	testsize.Slow(t)
	ctx := t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var n *Node
	var conn *pgx.Conn
	o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: map[string]string{"datapunk.scrub_share": "0"}}
	start := func() {
		var err error
		n, err = Start(ctx, o)
		check(err)
		conn, err = pgx.Connect(ctx, "postgres://postgres@"+n.Addr()+"/postgres?sslmode=disable")
		check(err)
	}
	run := func(sql string) error { _, err := conn.Exec(ctx, sql); return err }
	value := func(query string) (text string) {
		t.Helper()
		check(conn.QueryRow(ctx, "SELECT coalesce(("+query+")::text, '')").Scan(&text))
		return text
	}
	start()
	defer func() { check(n.Stop()) }()
	check(run(`CREATE TABLE p (a int PRIMARY KEY) PARTITION BY LIST (a); CREATE TABLE p1 PARTITION OF p DEFAULT; INSERT INTO p VALUES (1), (2);
		CREATE TABLE detached (a int REFERENCES p); CREATE TABLE orphaned (a int REFERENCES p); INSERT INTO detached VALUES (1);
		CREATE TABLE whole (a int REFERENCES p) PARTITION BY LIST (a); CREATE TABLE attached PARTITION OF whole DEFAULT;
		CREATE TYPE digit AS ENUM ('1', '9'); CREATE FUNCTION number(digit) RETURNS int IMMUTABLE LANGUAGE sql RETURN $1::text::int;
		CREATE CAST (digit AS int) WITH FUNCTION number AS IMPLICIT; CREATE TABLE converted (a digit REFERENCES p);
		CREATE TABLE computed (x float8, at timestamptz, a float8 GENERATED ALWAYS AS (0) STORED, b float8 GENERATED ALWAYS AS (x ^ 2) STORED);
		CREATE TABLE zoned (x float8, at timestamptz, a timestamp GENERATED ALWAYS AS (NULL) STORED, b timestamp GENERATED ALWAYS AS (at AT TIME ZONE 'AAA3BBB') STORED);
		CREATE TABLE seconds (x float8, at time, a float8 GENERATED ALWAYS AS (NULL) STORED, b float8 GENERATED ALWAYS AS (date_part('second', at)) STORED);
		CREATE TABLE raised (x int, y int, a numeric GENERATED ALWAYS AS (NULL) STORED, b numeric GENERATED ALWAYS AS (x::numeric ^ 2.0) STORED);
		INSERT INTO computed VALUES (3, now()); INSERT INTO zoned VALUES (3, now()); INSERT INTO seconds VALUES (3, now()); INSERT INTO raised VALUES (3, 3);
		SET session_replication_role = replica; INSERT INTO orphaned VALUES (9); INSERT INTO whole VALUES (9); INSERT INTO converted VALUES ('9')`))

	oid := func(query string) (o uint32) { check(conn.QueryRow(ctx, query).Scan(&o)); return o }
	s := n.service.Load()
	session := s.db.NewSession()
	txn := session.Begin(kv.TxnOptions{})
	w, err := s.engine.Catalog.Begin(types.OID(oid("SELECT oid FROM pg_database WHERE datname = 'postgres'")), txn)
	check(err)
	unguard := func(r *desc.Relation) {
		r.ForeignKeys = slices.DeleteFunc(r.ForeignKeys, func(f desc.ForeignKey) bool { return f.Guard })
	}
	miscompute := func(r *desc.Relation) {
		r.Columns[2].Default, r.Columns[3].Default = r.Columns[3].Default, r.Columns[2].Default
	}
	for name, change := range map[string]func(*desc.Relation){"detached": unguard, "orphaned": unguard, "computed": miscompute, "zoned": miscompute,
		"seconds": miscompute, "raised": miscompute, "attached": func(r *desc.Relation) { r.ForeignKeys[0].NotValid = true }} {
		r := w.Snapshot().Relation(types.OID(oid("SELECT '" + name + "'::regclass::oid"))).Clone()
		change(r)
		check(w.Put(ctx, r))
	}
	_, err = txn.Commit(ctx)
	check(err)
	session.Close()
	check(identity.Update(ctx, s.db, func(state *identity.State) error { state.FirstVersion = 0; return nil }))
	check(n.Stop())

	start()
	for end := time.Now().Add(time.Minute); value("SELECT detail FROM datapunk.health WHERE detail LIKE '%has not ended'") != ""; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the check does not end")
		}
	}
	const invalid = "SELECT string_agg(DISTINCT conrelid::regclass::text, ' ') FROM pg_constraint WHERE NOT convalidated AND conparentid = 0"
	for query, want := range map[string]string{
		invalid: "converted orphaned whole",
		"SELECT count(*) FROM datapunk.health WHERE name = 'upgrade' AND detail LIKE '%now NOT VALID'": "3",
		"SELECT c.a = 9 AND z.a IS NOT NULL FROM computed c, zoned z":                                  "true",
		"SELECT s.a IS NOT NULL AND r.a = 9 FROM seconds s, raised r":                                  "true",
	} {
		if got := value(query); got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
	if run("DELETE FROM p WHERE a = 1") == nil {
		t.Error("a referenced row was deleted")
	}
	check(run(`INSERT INTO p VALUES (9); ALTER TABLE whole VALIDATE CONSTRAINT whole_a_fkey; ALTER TABLE orphaned VALIDATE CONSTRAINT orphaned_a_fkey;
		ALTER TABLE converted VALIDATE CONSTRAINT converted_a_fkey`))
	check(run("CALL datapunk.check()"))
	if got := value(invalid); got != "" {
		t.Errorf("still not valid: %s", got)
	}
}
