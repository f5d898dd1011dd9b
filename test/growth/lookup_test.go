package growth

import (
	"io"
	"math"
	"slices"
	"strings"
	"testing"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/compat"
	"datapunk/internal/sliceutil"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/types"
	"datapunk/types/vector"
)

// variedSchema adds the kinds of objects and dependencies that baseSchema lacks.
const variedSchema = `
	CREATE EXTENSION citext; CREATE EXTENSION pg_stat_statements;
	CREATE ROLE team ROLE app; ALTER ROLE app SET work_mem = '8MB'; ALTER ROLE team IN DATABASE postgres SET work_mem = '9MB';
	ALTER DATABASE postgres SET work_mem = '7MB'; ALTER ROLE ALL SET work_mem = '6MB';
	CREATE SCHEMA other; CREATE TABLE other.target (id int GENERATED ALWAYS AS IDENTITY, v citext, twice int GENERATED ALWAYS AS (id * 2) STORED);
	CREATE FUNCTION other.routine(target) RETURNS int LANGUAGE sql BEGIN ATOMIC SELECT max(id) FROM target; END;
	CREATE FUNCTION other.lower(int) RETURNS int LANGUAGE sql RETURN 1;
	CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TYPE pair AS (a int, b mood); CREATE TYPE span AS RANGE (subtype = float8); CREATE TYPE shell;
	CREATE TYPE _pair AS ENUM (); CREATE TABLE typed OF pair; CREATE COLLATION bytewise (locale = 'C');
	CREATE SEQUENCE counter; CREATE DOMAIN positive AS int NOT NULL DEFAULT nextval('counter') CHECK (VALUE > 0);
	CREATE TABLE odd (a positive CHECK (a < nextval('counter')), gone int DEFAULT 1, b text COLLATE bytewise UNIQUE DEFERRABLE, c int DEFAULT routine(1),
		d int4range, EXCLUDE USING gist (d WITH &&), self int PRIMARY KEY REFERENCES odd, loose int REFERENCES target NOT ENFORCED);
	ALTER TABLE odd DROP gone; CREATE TABLE heir () INHERITS (odd);
	CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (10); CREATE TABLE rest PARTITION OF parted DEFAULT;
	ALTER TABLE parted ADD FOREIGN KEY (id) REFERENCES parent; ALTER TABLE child ADD FOREIGN KEY (target) REFERENCES parted;
	CREATE INDEX lowered ON target (lower(name)) INCLUDE (parent) WHERE id > 0;
	CREATE VIEW names AS SELECT name FROM target; CREATE MATERIALIZED VIEW stored AS TABLE names;
	CREATE RULE keep AS ON DELETE TO names DO INSTEAD DELETE FROM child;
	CREATE POLICY some_rows ON crowded USING (id IN (SELECT id FROM target) AND v > id);
	CREATE FUNCTION fired() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
	CREATE TRIGGER each_row BEFORE UPDATE OF id ON parted FOR EACH ROW EXECUTE FUNCTION fired();
	CREATE CONSTRAINT TRIGGER late AFTER INSERT ON odd FROM parent FOR EACH ROW EXECUTE FUNCTION fired();
	CREATE STATISTICS together ON name, parent FROM target; CREATE PUBLICATION feed FOR TABLE parent (id);
	ALTER EXTENSION citext ADD TABLE typed; ALTER EXTENSION citext ADD TYPE pair; ALTER FUNCTION routine DEPENDS ON EXTENSION citext;
	COMMENT ON TABLE target IS 'a'; COMMENT ON COLUMN target.parent IS 'b'; COMMENT ON INDEX lowered IS 'c'; COMMENT ON FUNCTION routine IS 'd';
	COMMENT ON CONSTRAINT target_pkey ON target IS 'e'; COMMENT ON TYPE pair IS 'f'; COMMENT ON COLUMN pair.b IS 'g'; COMMENT ON ROLE app IS 'h';
	CREATE TEMP TABLE target (id serial); INSERT INTO public.target (name) SELECT i FROM generate_series(1, 20) i; ANALYZE public.target`

// startNode starts a node on a directory, and connects as its superuser.
func startNode(t *testing.T, dir string, settings map[string]string) (*node.Node, *nodetest.Conn) {
	n, err := nodetest.StartNode(t, config.Options{Data: dir, Listen: "127.0.0.1:0", Log: io.Discard, Settings: settings})
	nodetest.Must(t, err)
	return n, nodetest.Connect(t, urlOf(n, "postgres"))
}

func urlOf(n *node.Node, database string) string {
	return "postgres://postgres@" + n.Addr() + "/" + database + "?sslmode=disable"
}

func hostOf(t *testing.T, n *node.Node) ext.Host {
	h, err := n.Host()
	nodetest.Must(t, err)
	return h
}

// Each direct lookup returns the rows that a scan of the whole table finds.
func TestLookupsMatchScans(t *testing.T) {
	testsize.Slow(t)
	n, conn := startNode(t, t.TempDir(), nil)
	defer func() { nodetest.Must(t, n.Stop()) }()
	conn.Run(baseSchema)
	conn.Run(variedSchema)
	latest, err := hostOf(t, n).Catalog("postgres")
	nodetest.Must(t, err)
	tables := system.New(system.Tables()...)
	for level := range compat.Count {
		snapshot := latest.At(level)
		for _, table := range system.Tables() {
			rel := snapshot.RelationNamed(types.PgCatalog, table.Name)
			for name := range table.Find {
				compareLookups(t, tables, snapshot, rel, []int16{rel.Number(name)})
			}
			if table.Find == nil {
				continue
			}
			for _, oid := range rel.Indexes {
				if keys := snapshot.Relation(oid).Index.Keys; len(keys) > 1 {
					compareLookups(t, tables, snapshot, rel, sliceutil.Map(keys, func(k desc.IndexKey) int16 { return k.Column }))
				}
			}
		}
	}

	conn.Run("SET search_path = public, pg_temp")
	for _, sql := range slices.Concat(informationByName, rails, django, []string{
		"SELECT oid FROM pg_proc WHERE proname IN ('routine', 'lower', 'citext_eq', '_pg_expandarray', 'dolt_branch')",
		"SELECT oid FROM pg_constraint WHERE confrelid IN (SELECT pg_partition_ancestors('low') UNION ALL VALUES ('parent'::regclass))",
		"SELECT oid FROM pg_constraint WHERE oid = ANY (ARRAY(SELECT oid FROM pg_constraint WHERE conrelid = 'odd'::regclass))",
	}) {
		sorted := "SELECT q::text FROM (" + sql + ") q ORDER BY 1"
		if scanned := conn.Run("SET LOCAL enable_indexscan = off; " + sorted); scanned == "" {
			t.Errorf("no rows: %s", sql)
		} else {
			conn.Want(sorted, strings.Split(scanned, "\n")...)
		}
	}
}

// compareLookups looks up each combination of values that some columns of a table have.
func compareLookups(t *testing.T, tables *system.Catalog, snapshot catalog.Snapshot, rel *desc.Relation, columns []int16) {
	encode := func(b *vector.Batch, row int, columns []int16) string {
		var form []byte
		for _, n := range columns {
			if v := b.Cols[n-1]; !v.Null(row) {
				form = vector.AppendDatum(form, v, row)
			}
			form = append(form, '|')
		}
		return string(form)
	}
	all := make([]int16, len(rel.Columns))
	for i := range all {
		all[i] = int16(i + 1)
	}
	whole := tables.Rows(snapshot, rel)
	want, example := map[string][]string{}, map[string]int{}
	for row := range whole.N {
		key := encode(whole, row, columns)
		want[key], example[key] = append(want[key], encode(whole, row, all)), row
	}
	for key, row := range example {
		keys := sliceutil.Map(columns, func(n int16) *vector.Vector { return vector.NewConst(whole.Cols[n-1], row) })
		batch, rows := tables.Find(snapshot, rel, nil, columns, keys)
		var got []string
		for _, row := range rows {
			if len(columns) == 1 || encode(batch, int(row), columns) == key {
				got = append(got, encode(batch, int(row), all))
			}
		}
		slices.Sort(got)
		if slices.Sort(want[key]); !slices.Equal(got, want[key]) {
			t.Errorf("level %s: %s by columns %v = %q:\n got %q\nwant %q", snapshot.Level(), rel.Name, columns, key, got, want[key])
			return
		}
	}
}

// A lookup by name alone does not depend on the number of schemas, even beyond those that TestGrowth has by default.
func TestNameLookupWithManySchemas(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "autovacuum=off")
	bytes := func() uint64 {
		lowest := uint64(math.MaxUint64)
		for range 5 {
			n.Run("CREATE TABLE unrelated (id int); DROP TABLE unrelated")
			before := allocated()
			n.Want("SELECT count(*) FROM pg_type WHERE typname IN ('int4', 'sql_identifier', 'pg_class')", "3")
			lowest = min(lowest, allocated().bytes-before.bytes)
		}
		return lowest
	}
	few := bytes()
	n.Run("DO $$ BEGIN FOR i IN 1..1100 LOOP EXECUTE format('CREATE SCHEMA s%s CREATE TABLE items ()', i); END LOOP; END $$")
	if many := bytes(); many > touchesOne*few {
		t.Errorf("%d bytes with many schemas, and %d with few", many, few)
	}
}
