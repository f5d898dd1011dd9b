package compatibility

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestAlterRowTypeUnderKey(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
	check := func(setup, alter string, refused bool) {
		t.Helper()
		if n.Run("BEGIN; " + setup); refused {
			n.Fails(alter, "a composite type")
		} else {
			n.Run(alter)
		}
		n.Run("ROLLBACK")
	}
	const function = "CREATE FUNCTION f(int) RETURNS r IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; CREATE TABLE t (i int); "
	for create, alter := range map[string]string{
		"CREATE TYPE r AS (a text); ":                               "ALTER TYPE r ADD ATTRIBUTE b text",
		"CREATE TABLE r (a text); ":                                 "ALTER TABLE r ADD b text",
		"CREATE TABLE p (a text); CREATE TABLE r () INHERITS (p); ": "ALTER TABLE p ADD b text",
		"CREATE VIEW r AS SELECT '' AS a; ":                         "CREATE OR REPLACE VIEW r AS SELECT '' AS a, ''::text",
	} {
		for key, needs := range map[string]struct{ equality, order bool }{
			"CREATE TABLE t (k r); CREATE INDEX ON t (k)":           {},
			"CREATE TABLE t (k r PRIMARY KEY)":                      {equality: true},
			"CREATE TABLE t (k r, EXCLUDE (k WITH =))":              {equality: true},
			"CREATE TYPE o AS (l r[]); CREATE TABLE t (k o UNIQUE)": {equality: true},
			function + "CREATE UNIQUE INDEX ON t (f(i))":            {equality: true},
			"CREATE TABLE t (k r) PARTITION BY LIST (k)":            {equality: true},
			"CREATE TABLE t (k r) PARTITION BY RANGE (k)":           {equality: true, order: true},
		} {
			check(create+key, alter+` COLLATE "C"`, false)
			check(create+key, alter+` COLLATE "en-x-icu"`, needs.order)
			check(create+key, alter+" COLLATE ci", needs.equality)
		}
	}
	check("CREATE TYPE r AS (a text); "+function+"CREATE UNIQUE INDEX ON t (f(i))", "ALTER TYPE r ALTER ATTRIBUTE a TYPE text COLLATE ci", true)
	check("CREATE TYPE p AS (a text); CREATE TABLE r OF p; CREATE TABLE t (k r UNIQUE)", "ALTER TYPE p ADD ATTRIBUTE b text COLLATE ci CASCADE", true)
	check("CREATE TABLE r (a text); CREATE UNIQUE INDEX ON r ((r))", "ALTER TABLE r ADD b text COLLATE ci", true)
}

// PostgreSQL fails to convert such a field.
func TestRecordFieldOfUnknownType(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	nodetest.Start(t).Run("DO $$ DECLARE r record := row('a'); BEGIN ASSERT r.f1 = 'a'; END $$")
}
