package execution

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

// TestBitmapIndex asks random conditions of a table with a bitmap index while it changes, and of its rows alone.
func TestBitmapIndex(t *testing.T) {
	testsize.Slow(t)
	c := servertest.NewQueryClient(t, config.Options{ScanParts: 4})
	c.Want("", "create table sale (id int primary key, shop int, paid bool, tag text, price numeric, wide int, note text)",
		"insert into sale select g, nullif(g * g % 11, 5), g % 3 = 0, 'tag number ' || nullif(g / 7 % 9, 0), g % 4 / 2.0, g * 7 % 5003, g::text from generate_series(1, 9000) g",
		"create index on sale using bitmap (shop, paid, wide)", "create index on sale using bitmap (tag, price)", "vacuum analyze sale")
	const explain = "explain (analyze, costs off, timing off) select count(*) from sale where shop = 3 or not paid"
	c.Want("bitmaps=1", explain)
	c.Want("bitmap|CREATE INDEX sale_tag_price_idx ON public.sale USING bitmap (tag, price)",
		"select amname, pg_get_indexdef(c.oid) from pg_class c join pg_am a on a.oid = relam where relname = 'sale_tag_price_idx'")
	c.Want("pruned=0  Rows", "set enable_bitmapscan = off", explain)
	c.Want("", "reset enable_bitmapscan")
	for text, sql := range map[string]string{"partial indexes": "(shop) where paid", "expressions": "((shop + 1))", "included columns": "(shop) include (paid)"} {
		c.Want("does not support "+text, "create index on sale using bitmap "+sql)
	}

	r := rand.New(rand.NewPCG(1, 1))
	var condition func(depth int) string
	condition = func(depth int) string {
		if depth > 0 && r.IntN(3) > 0 {
			return fmt.Sprintf([]string{"(%s and %s)", "(%s or %s)", "(%s or %s)", "not (%s and %s)"}[r.IntN(4)], condition(depth-1), condition(depth-1))
		}
		simple := []string{"shop = #", "shop <> #", "shop in (#, 1, null)", "shop is null", "paid", "not paid", "tag like '%#'", "tag is distinct from 'tag number #'",
			"price > 0.#", "wide < #00", "note like '%#'", "shop < wide", "later = #"}
		return strings.ReplaceAll(simple[r.IntN(len(simple))], "#", fmt.Sprint(r.IntN(10)))
	}
	c.Want("", "alter table sale add later int default 3", "create index on sale using bitmap (later)")
	for round := range 120 {
		if round%20 == 19 {
			c.Want("", fmt.Sprintf("update sale set shop = 2, later = 4, tag = null where id between %d and %[1]d + 9", r.IntN(9000)),
				fmt.Sprintf("delete from sale where id = %d", r.IntN(9000)))
		}
		sql := fmt.Sprintf("select %s from sale where %s and %s", []string{"count(*)", "sum(id), min(tag), sum(shop)"}[round%2], condition(2), condition(1))
		if got, want := c.Query("set datapunk.columnar = on", sql), c.Query("set datapunk.columnar = off", sql); got != want || strings.Contains(got, "ERROR") {
			t.Fatalf("%s: %s, not %s", sql, got, want)
		}
	}
	// A value that only deleted rows have raises no error.
	c.Want("0", "reset datapunk.columnar", "delete from sale where shop = 0", "select count(*) from sale where 100 / shop > 100")
}
