package sqlfuzz

import "fmt"

// Lasting now and then writes statements that are not undone, and never fail. Later ones then meet rows that are not committed, or
// deleted and not cleaned up, indexes that were made beside such rows, and segments that are behind.
func (w *Ways) Lasting() []string {
	if !w.chance(12) {
		return nil
	}
	t := pick(&w.Generator, w.kept)
	some := fmt.Sprintf(" WHERE id %% %d = %d", 5+w.r.IntN(30), w.r.IntN(5))
	if w.chance(30) {
		from := w.r.IntN(t.rows + 1)
		some = fmt.Sprintf(" WHERE id BETWEEN %d AND %d", from, from+t.rows/10)
	}
	switch n := w.r.IntN(100); {
	case w.chance(15):
		return []string{w.compress(pick(&w.Generator, t.leaves), pick(&w.Generator, []string{"on", "on", "off"}))}
	case n < 25:
		return []string{w.block()}
	case n < 50:
		return []string{"UPDATE " + t.name + " SET " + pick(&w.Generator, []string{"b = b + 1", "a = 7 - a", "b = NULL, f = NOT f", "t = v, n = n / 2", "r = ARRAY[a, c]",
			"d = date '" + day(w.r.IntN(99)) + "'", "c = greatest(c, 5)", "b = b"}) + some}
	case n < 60:
		return []string{"DELETE FROM " + t.name + some}
	case n < 70:
		from := t.rows + 1
		t.rows += 1 + t.rows/20
		return []string{"INSERT INTO " + t.name + " " + w.rows(from, t.rows)}
	case n < 78: // keys come again
		return []string{"CREATE TEMP TABLE gone AS SELECT * FROM " + t.name + some, "DELETE FROM " + t.name + some,
			"INSERT INTO " + t.name + " SELECT id, a, b + 2, c, t, v, d, n, f, r FROM gone", "DROP TABLE gone"}
	case n < 81:
		return []string{"TRUNCATE " + t.name, "INSERT INTO " + t.name + " " + w.rows(1, t.rows)}
	case n < 88:
		return []string{"CREATE INDEX ON " + t.name + " " + pick(&w.Generator, indexes)}
	case n < 92:
		return []string{"ALTER TABLE " + t.name + " ALTER n TYPE numeric(9,2) USING n + 0.25"}
	case n < 95 || w.open > 0:
		return []string{"ANALYZE " + t.name}
	}
	return []string{pick(&w.Generator, []string{"VACUUM ", "VACUUM ", "VACUUM FULL ", "REINDEX TABLE "}) + t.name}
}

// block begins or ends a transaction block or a savepoint.
func (w *Ways) block() string {
	switch n := w.r.IntN(100); {
	case w.open == 0:
		w.open = 1
		return pick(&w.Generator, []string{"BEGIN", "BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ", "BEGIN ISOLATION LEVEL SERIALIZABLE"})
	case n < 35:
		w.open++
		return "SAVEPOINT s"
	case n < 60 && w.open > 1:
		return "ROLLBACK TO s"
	}
	w.open = 0
	return pick(&w.Generator, []string{"COMMIT", "COMMIT", "ROLLBACK"})
}
