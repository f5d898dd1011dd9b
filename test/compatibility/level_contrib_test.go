package compatibility

import (
	"testing"

	"datapunk/internal/compat"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// A definition keeps the stemmers and the rules of unaccent that it was created with, whichever session writes the row.
func TestDictionariesAcrossLevels(t *testing.T) {
	testsize.Slow(t)
	url := servertest.Start(t)
	old, between, latest := servertest.Connect(t, url), atLevel(t, url, compat.PG17), atLevel(t, url, compat.PG18)
	const stems = "SELECT to_tsvector('english', 'added'), ts_headline('english', 'added', 'add'::tsquery), unaccent('nº')"
	const columns = ` (body text, v tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED,
		h text GENERATED ALWAYS AS (ts_headline('english', body, 'add'::tsquery)) STORED, u text DEFAULT unaccent('nº'))`
	servertest.Exec(t, old, "CREATE EXTENSION unaccent")
	servertest.Exec(t, between, "CREATE TABLE at17"+columns)
	servertest.Exec(t, latest, "CREATE TABLE at18"+columns, "CREATE FUNCTION plain(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT public.unaccent($1)'")
	servertest.WantOutput(t, between, stems, "'ad':1|added|nº")
	servertest.WantOutput(t, latest, stems, "'add':1|<b>added</b>|no")
	servertest.WantOutput(t, latest, "INSERT INTO at17 VALUES ('added') RETURNING v, h, u", "'ad':1|added|nº")
	servertest.WantOutput(t, old, "INSERT INTO at18 VALUES ('added') RETURNING v, h, u", "'add':1|<b>added</b>|no")
	servertest.WantOutput(t, old, "SELECT plain(body || 'º') FROM at18", "addedo")
}

// CREATEROLE that was given at level 18 is restricted at level 15 too, and so is what it passes on.
func TestCreateRoleAcrossLevels(t *testing.T) {
	testsize.Slow(t)
	url := servertest.Start(t)
	old, latest := servertest.Connect(t, url), atLevel(t, url, compat.PG18)
	servertest.Exec(t, old, "CREATE ROLE payroll", "CREATE ROLE helpdesk LOGIN CREATEROLE")
	servertest.Exec(t, latest, "ALTER ROLE helpdesk CREATEROLE")
	servertest.Exec(t, servertest.Connect(t, url+"&user=helpdesk"), "CREATE ROLE deputy LOGIN CREATEROLE", "ALTER ROLE deputy CREATEROLE", "CREATE ROLE team",
		"GRANT team TO deputy")
	for _, user := range []string{"helpdesk", "deputy"} {
		conn := servertest.Connect(t, url+"&user="+user)
		for _, sql := range []string{"GRANT payroll TO " + user, "ALTER ROLE payroll LOGIN", "DROP ROLE payroll", "CREATE ROLE x IN ROLE payroll",
			"ALTER GROUP payroll ADD USER " + user, "ALTER ROLE payroll SET search_path = x"} {
			servertest.WantOutput(t, conn, sql, "42501")
		}
	}
	servertest.Exec(t, old, "ALTER ROLE helpdesk CREATEROLE")
	servertest.Exec(t, servertest.Connect(t, url+"&user=helpdesk"), "GRANT payroll TO helpdesk")
}
