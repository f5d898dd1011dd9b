package dbimport

import (
	"strings"
	"testing"
)

func TestScriptOfPostgres18(t *testing.T) {
	const table = `CREATE TABLE s.t (";" text GENERATED ALWAYS AS (f(')'))@ NOT NULL, b int GENERATED ALWAYS AS (1) STORED, CHECK ((b > 0)));`
	got := splitScript("\\restrict x\n--\n-- Name: t; Type: TABLE; Schema: s; Owner: o\n--\n" + strings.Replace(table, "@", "", 1) + "\n\\unrestrict x\n")
	if len(got) != 1 || got[0].object != "table s.t" || storeGenerated(got[0].sql) != strings.Replace(table, "@", " STORED", 1) {
		t.Errorf("got %q", got)
	}
}
