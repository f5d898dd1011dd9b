package rest_test

import (
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestWritesChangeOnlySelectedRows(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := start(t)
	n.Run("ALTER TABLE books ADD apikey text; UPDATE books SET apikey = id; UPDATE book_tags SET book = 2")
	key := n.Run("SELECT datapunk.create_api_key('k', 'anon')")
	for query, ids := range map[string]string{
		"select=id,authors!inner(name)&authors.name=eq.Ann":            "{1,2}",
		"select=id,...authors!inner(name)&authors.name=eq.Bo":          "{}",
		"select=authors!inner(bios!inner())&authors.bios.born=lt.1900": "{}",
		"select=tags!inner()":                         "{2}",
		"select=id,authors()&authors=is.null":         "{3}",
		"select=tags()&or=(id.eq.1,tags.not.is.null)": "{1,2}",
		"apikey=eq.3":                                 "{3}",
	} {
		n.Run("UPDATE books SET price = 1")
		check(t, n.Address, "PATCH /books?"+query+" | Apikey: "+key+` | {"price":0} => 204`)
		n.Want("SELECT ARRAY(SELECT id FROM books WHERE price = 0 ORDER BY 1)", ids)
	}
	const ofAnn = "select=id,authors!inner(id)&authors.name=eq.Ann"
	check(t, n.Address, `PUT /books?id=eq.3&`+ofAnn+` | {"id":3,"author":1} => 405`)
	check(t, n.Address, `PATCH /books?id=eq.2&`+ofAnn+` | Prefer: return=representation | {"author":2} => 200 | [{"id":2,"authors":null}]`)
	check(t, n.Address, `DELETE /books?`+ofAnn+` | Prefer: return=representation => 200 | [{"id":1,"authors":{"id":1}}]`)
	n.Want("SELECT id FROM books ORDER BY 1", "2", "3", "4")
}

func TestWritesNeedAFilter(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := start(t)
	const clear = `PATCH /books | {"price":0} => `
	check(t, n.Address, clear+"400 | UPDATE requires a WHERE clause")
	check(t, n.Address, "DELETE /book_tags => 400 | 21000")
	check(t, n.Address, "DELETE /books?select=authors(id)&authors.name=eq.Ann => 400 | 21000")
	n.Run("CREATE ROLE authenticator; ALTER ROLE authenticator SET safeupdate.enabled = off")
	check(t, n.Address, clear+"204")
}

func TestPgrstOptions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := start(t)
	n.Run("CREATE ROLE authenticator; ALTER ROLE authenticator SET pgrst.db_max_rows = 1; ALTER ROLE authenticator SET pgrst.db_aggregates_enabled = false")
	check(t, n.Address, `GET /books?select=id&order=id => 200 | [{"id":1}]`)
	check(t, n.Address, `GET /books?select=id.sum() => 400 | PGRST123`)
}

func TestRecordKeepsFieldNames(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := start(t)
	n.Run(`CREATE FUNCTION one() RETURNS record LANGUAGE sql STABLE AS 'SELECT 3 AS open, 4 AS done';
		CREATE FUNCTION many() RETURNS SETOF record LANGUAGE sql STABLE AS 'TABLE bios'`)
	check(t, n.Address, `GET /rpc/one => 200 | {"open":3,"done":4}`)
	check(t, n.Address, `GET /rpc/many => 200 | [{"author":1,"born":1970}]`)
}

func TestFanOut(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.api_fanout_timeout=1")
	n.Run(read(t, "schema.sql") + "CREATE FUNCTION nap(books) RETURNS int RETURN (SELECT 1 FROM pg_sleep(5))")
	check(t, n.Address, "GET /authors?select="+strings.Repeat("books(authors(", 6)+"id"+strings.Repeat("))", 6)+" => 400 | multiply rows")
	check(t, n.Address, "GET /books?id=eq.1&select=authors(books(nap)) => 400 | api_fanout_timeout")
	check(t, n.Address, "GET /authors?select=books(tags(name),authors(bios(born))) => 200")
}

func TestMemoryBudget(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "datapunk.memory=256", "datapunk.rest_max_response_mb=1024", "datapunk.http_max_body=1GB")
	n.Run(read(t, "schema.sql") + "CREATE FUNCTION kb(n int) RETURNS SETOF text STABLE LANGUAGE sql AS $$ SELECT repeat('x', 1000) FROM generate_series(1, n) $$")
	check(t, n.Address, "GET /rpc/kb?n=70000 => 503 | 53200")
	check(t, n.Address, "POST /rpc/size | Content-Type: application/octet-stream | "+strings.Repeat("x", 33<<20)+" => 503 | 53200")
	check(t, n.Address, "POST /tags | Content-Type: text/csv | "+strings.Repeat("n", 1000)+strings.Repeat("\n1", 100000)+" => 503 | 53200")
	check(t, n.Address, "GET /rpc/kb?n=20000 => 200") // all was released
}

func TestPutWithInnerEmbedding(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := start(t)
	check(t, n.Address, `PUT /books?id=eq.1&select=id,authors!inner(id) | Prefer: return=representation | {"id":1,"title":"t"} => 200 | [{"id":1,"authors":{"id":1}}]`)
}

func TestLargeEmbeddingIsRefusedEarly(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := start(t)
	n.Run(`CREATE TABLE notes (id int PRIMARY KEY, author int REFERENCES authors); INSERT INTO notes SELECT generate_series(1, 20000), 1;
		CREATE SEQUENCE calls; GRANT ALL ON notes, calls TO anon;
		CREATE FUNCTION body(notes) RETURNS text RETURN repeat('x', 500) || nextval('calls')`)
	check(t, n.Address, `PATCH /authors?id=eq.1&select=notes(body) | Prefer: return=representation | {"name":"A"} => 413`)
	n.Want("SELECT (last_value < 20000)::int FROM calls", "1")
}
