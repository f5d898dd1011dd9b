package execution

import (
	"strconv"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// Referential actions have the same effects and errors by sets as key by key. They run by sets, and so scan the referencing
// table once, unless their order can be observed.
func TestActionsBySets(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run(`CREATE TABLE account (id int PRIMARY KEY);
		CREATE TABLE event (id int PRIMARY KEY, account int REFERENCES account ON DELETE CASCADE);
		CREATE TABLE note (id int PRIMARY KEY, author int REFERENCES account ON DELETE SET NULL, editor int REFERENCES account ON DELETE SET NULL,
			owner int REFERENCES account ON DELETE CASCADE, event int REFERENCES event ON DELETE SET NULL CHECK (id > 0));
		CREATE TABLE log (n serial, id int);
		CREATE FUNCTION log() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log (id) VALUES (old.id); RETURN coalesce(new, old); END';
		INSERT INTO account SELECT generate_series(1, 100);
		INSERT INTO event SELECT g, 1 + g * 7 % 100 FROM generate_series(1, 300) g;
		INSERT INTO note SELECT g, 101 - g, 1 + g * 3 % 100, 1 + g * 11 % 100, 1 + g * 13 % 300 FROM generate_series(1, 100) g`)
	scans := func() int {
		count, _ := strconv.Atoi(n.Run("SELECT seq_scan FROM pg_stat_xact_user_tables WHERE relname = 'event'"))
		return count
	}
	const digest = `DELETE FROM account WHERE id <= 60;
		SELECT (SELECT sum(hashtext(e::text)) FROM event e), (SELECT sum(hashtext(x::text)) FROM note x), (SELECT string_agg(id::text, ' ' ORDER BY n) FROM log)`
	for change, bySets := range map[string]bool{
		"CREATE INDEX ON note (author) WHERE id > 5":                                     true,
		"CREATE TRIGGER log BEFORE UPDATE ON event FOR EACH ROW EXECUTE FUNCTION log()":  true,
		"CREATE TRIGGER log BEFORE DELETE ON event FOR EACH ROW EXECUTE FUNCTION log()":  false,
		"CREATE TRIGGER log BEFORE UPDATE ON note FOR EACH ROW EXECUTE FUNCTION log()":   false,
		"ALTER TABLE note ALTER author SET NOT NULL":                                     false,
		"ALTER TABLE note ADD CHECK (num_nulls(author, editor) < 2)":                     false,
		"ALTER TABLE note ADD CHECK (note IS NOT NULL)":                                  false,
		"ALTER TABLE note ADD CHECK (id > 70) NOT VALID":                                 false,
		"ALTER TABLE note ADD UNIQUE NULLS NOT DISTINCT (author)":                        false,
		"CREATE UNIQUE INDEX ON note (coalesce(author, 0))":                              false,
		"ALTER TABLE note ADD FOREIGN KEY (author) REFERENCES account ON DELETE CASCADE": false,
		"ALTER TABLE note ADD g int NOT NULL GENERATED ALWAYS AS (editor + 1) STORED":    false,
		"ALTER TABLE note ADD UNIQUE (author); CREATE TABLE held AS SELECT 50 a UNION ALL SELECT 20; ALTER TABLE held ADD FOREIGN KEY (a) REFERENCES note (author)": false,
	} {
		var results []string
		for _, disabled := range []string{"foreign-key-sets", ""} {
			n.Run("BEGIN; SET LOCAL datapunk.disabled_optimizations = '" + disabled + "';" + change)
			before := scans()
			result, err := n.Try(digest)
			if err != nil {
				result = err.Error()
			} else if count := scans() - before; disabled == "" && (count < 10) != bySets {
				t.Errorf("%s: %d scans", change, count)
			}
			results = append(results, result)
			n.Run("ROLLBACK")
		}
		if results[0] != results[1] {
			t.Errorf("%s: %q", change, results)
		}
	}
}
