package schedulefuzz

// grammar has the alternatives of each placeholder. @key, @unused, @number and @draw are values, which differ from one run to the next.
// Conditions on v add 0, so that no index changes the order in which rows are locked. Volatile subqueries of IN are WITH queries,
// since PostgreSQL may run others more than once.
var grammar = map[string][]string{
	"@statement": {"@update", "@update", "@update", "@insert", "@insert", "@merge", "@delete", "@select", "@lock", "@call", "@ddl", "@reload",
		"@unread"},
	"@unread": {
		"WITH done AS (@effect) SELECT 1 FROM (SELECT count(*) FROM done) unread",
		"SELECT 1 FROM (SELECT max(id) FROM (@effect) done) unread",
	},
	"@effect": {"SELECT id FROM t WHERE id >= @key ORDER BY id FOR @strength @policy", "SELECT id, bump(id) FROM t WHERE id = @key"},
	"@update": {
		"UPDATE t SET v = @value WHERE @rows @returning",
		"UPDATE t SET v = v + 1 WHERE @row @returning",
		"UPDATE t SET u = (u + 1 + @number % 7) % 8 WHERE @row @returning",
		"UPDATE t SET id = @key, v = v + 1 WHERE id = @key AND id <> $1 @returning",
		"UPDATE t SET v = t.v + o.v FROM other o WHERE o.id = t.id AND t.id = @key @returning",
		"UPDATE other SET v = v + 1 WHERE id = @key",
		"WITH changed AS (UPDATE t SET v = v + 1 WHERE id >= @key AND v + 0 < (SELECT max(v) FROM t) RETURNING id, v) INSERT INTO log TABLE changed",
	},
	"@insert": {
		"INSERT INTO t VALUES (@key, @number, @number) @conflict @returning",
		"INSERT INTO t VALUES (@key, @number, @scalar)",
		"INSERT INTO t SELECT id, u, @scalar FROM other WHERE id >= @key ORDER BY id @conflict",
		"INSERT INTO t SELECT id, u, counted() FROM other WHERE id >= @key ORDER BY id",
		"WITH first AS (INSERT INTO t VALUES (@key, @number, 0) RETURNING v) INSERT INTO t SELECT @key, @number, v FROM first",
		"INSERT INTO t SELECT @key, @number, put(@key)",
	},
	"@conflict": {"", "ON CONFLICT DO NOTHING", "ON CONFLICT (id) DO UPDATE SET v = t.v + excluded.v",
		"ON CONFLICT (id) DO UPDATE SET v = @scalar WHERE t.v < @number"},
	"@merge":   {"MERGE INTO t USING @source s (id, v) ON t.id = s.id @matched WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.v, s.v)"},
	"@source":  {"(VALUES (@key, @number))", "(SELECT id, v FROM other WHERE id = @key)"},
	"@matched": {"", "WHEN MATCHED THEN UPDATE SET v = t.v + s.v", "WHEN MATCHED AND t.v > s.v THEN DELETE WHEN MATCHED THEN UPDATE SET v = t.v + 2"},
	"@delete":  {"DELETE FROM t WHERE @rows @returning"},
	"@select": {"SELECT id, u, v FROM t WHERE @rows", "SELECT id FROM t WHERE v = @number", "SELECT id FROM t WHERE u = @number",
		"SELECT (SELECT sum(v) FROM t), (SELECT count(*) FROM log WHERE v >= @number)"},
	"@lock":     {"SELECT id, v, total() FROM t WHERE @rows ORDER BY id FOR @strength @policy"},
	"@strength": {"UPDATE", "NO KEY UPDATE", "SHARE"},
	"@policy":   {"", "", "NOWAIT", "SKIP LOCKED"},
	"@call":     {"SELECT put(@key), total()", "SELECT bump(@key), total()", "SELECT audit(@key)"},
	"@reload":   {"TRUNCATE t CASCADE", "TRUNCATE t CASCADE; @insert", "TRUNCATE t CASCADE; @merge; @insert"},
	"@ddl": {"@definition", "DROP INDEX IF EXISTS by_v", "ALTER TABLE t DROP IF EXISTS w, ADD w int DEFAULT 7", "ALTER TABLE t DROP IF EXISTS w",
		"ALTER TABLE t ALTER v TYPE int USING v + 1", "LOCK t IN SHARE MODE"},
	"@definition": {
		"CREATE INDEX IF NOT EXISTS by_v ON t (v)",
		"CREATE INDEX IF NOT EXISTS partial ON t ((u + v)) WHERE v % 3 = 0",
		"CREATE OR REPLACE TRIGGER logged AFTER INSERT OR UPDATE OR DELETE ON t FOR EACH ROW EXECUTE FUNCTION logged()",
		"CREATE OR REPLACE TRIGGER adjusted BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION adjusted()",
		"CREATE OR REPLACE TRIGGER checked AFTER UPDATE ON t FOR EACH ROW EXECUTE FUNCTION checked()",
	},
	"@action":    {"", "ON DELETE CASCADE ON UPDATE CASCADE", "ON DELETE SET NULL"},
	"@returning": {"", "RETURNING t.id, t.u, t.v"},
	"@value":     {"v + 1", "@number", "v + @scalar", "v + (SELECT count(*) FROM other o WHERE o.id = t.id)"},
	"@scalar":    {"@number", "(SELECT @draw)", "(SELECT count(*) FROM t)", "total() % 5"},
	"@rows":      {"@row", "id >= @key", "id >= 0 AND @filter"},
	"@row": {"id = @key", "id = @key AND @filter", "id = (SELECT @draw)", "id IN (WITH drawn AS (SELECT @draw) TABLE drawn)", "id = ANY (ARRAY(SELECT @draw))",
		"id = (SELECT min(id) FROM t WHERE v + 0 >= @number)", "id = (SELECT id FROM t WHERE id >= @key ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)",
		"id IN (WITH next AS MATERIALIZED (SELECT id FROM t WHERE id >= @key ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) TABLE next)"},
	"@filter": {"v + 0 < @number", "v % 2 = 0", "v + 0 <= (SELECT max(v) FROM t)", "v + 0 <> ALL (ARRAY(SELECT @draw))", "v + 0 NOT IN (SELECT v + 1 FROM other)",
		"EXISTS (SELECT FROM other o WHERE o.v = t.v OFFSET 0)", "v + 0 <= total()"},
}

// routines creates what all schedules share.
const routines = `DROP SCHEMA IF EXISTS schedule CASCADE; CREATE SCHEMA schedule; CREATE EXTENSION amcheck;
CREATE SEQUENCE draw0; CREATE SEQUENCE draw1; CREATE SEQUENCE draw2;
CREATE FUNCTION total() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT coalesce(sum(v), 0) FROM t); END';
CREATE FUNCTION counted() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM t); END';
CREATE FUNCTION bump(k int) RETURNS int LANGUAGE plpgsql AS $$DECLARE n int; BEGIN
	UPDATE t SET v = v + 1 WHERE id = k RETURNING v INTO n;
	RETURN coalesce(n, 0) + total();
END$$;
CREATE FUNCTION put(k int) RETURNS int LANGUAGE plpgsql AS $$BEGIN
	INSERT INTO t VALUES (k, k, 1);
	RETURN 1;
EXCEPTION WHEN unique_violation THEN
	RETURN 0;
END$$;
CREATE FUNCTION drift(k int) RETURNS int STABLE LANGUAGE plpgsql AS $$DECLARE n int := total(); BEGIN
	PERFORM bump(k);
	RETURN total() - n;
END$$;
CREATE FUNCTION audit(k int) RETURNS int LANGUAGE plpgsql AS $$DECLARE n int := drift(k); BEGIN
	RETURN 1000 * n + bump(k) - total();
END$$;
CREATE FUNCTION logged() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
	INSERT INTO log VALUES (coalesce(new.id, old.id), coalesce(new.v, 0) - coalesce(old.v, 0));
	RETURN NULL;
END$$;
CREATE FUNCTION adjusted() RETURNS trigger STABLE LANGUAGE plpgsql AS 'BEGIN new.v := new.v + total() % 2; RETURN new; END';
CREATE FUNCTION checked() RETURNS trigger STABLE LANGUAGE plpgsql AS 'BEGIN ASSERT total() % 7 <> 4; RETURN NULL; END'`

var finalQueries = []string{"TABLE t", "TABLE other", "TABLE log", "TABLE child",
	"SET enable_seqscan = off; SELECT id FROM t WHERE u >= 0 UNION ALL SELECT id FROM t WHERE v >= 0"}

const checkIndexes = `SELECT bt_index_parent_check(oid::regclass, true) FROM pg_class WHERE relkind = 'i' AND relnamespace = 'schedule'::regnamespace`
