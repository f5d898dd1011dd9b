package compile

import (
	"strings"
	"testing"
	"unicode/utf8"

	"datapunk/catalog/desc"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/sql/parser"
)

// FuzzQuery checks that a query is either rejected or translated to one valid SQL statement.
func FuzzQuery(f *testing.F) {
	for _, seed := range []string{
		"MATCH p = (a:V {n: $n})-[e:E|F*1..3]-(`b\"`) WHERE 1 < a.n <= 0x1F OPTIONAL MATCH (a)<--(c) RETURN DISTINCT *, count(c) ORDER BY a SKIP 1",
		"UNWIND [x IN range(1, 2) WHERE x IN [1] | {k: '\\u00e9\\''}] AS y WITH y {.*, .k} AS z RETURN z[1..], reduce(s = 0, i IN z | s ^ -i)::float",
		"CALL s.f(1) YIELD f CALL { RETURN 1 AS o } RETURN CASE f WHEN .5e-1 THEN EXISTS { ()-->() } END UNION RETURN coalesce(all(i IN [] WHERE i))",
		"MATCH p = shortestPath((a)-[*]->(b)) MERGE (a)-[:E]->(b) ON CREATE SET a.x = 1, b += {} REMOVE a.y DETACH DELETE b // end",
	} {
		f.Add(seed)
	}
	table := func(name string) *desc.Relation { r := &desc.Relation{}; r.Name = name; return r }
	g := &Graph{Name: "g", Vertices: []*desc.Relation{table(VertexRoot), table("V")}, Edges: []*desc.Relation{table(EdgeRoot), table("E")}}
	f.Fuzz(func(t *testing.T, query string) {
		var sql string
		if !utf8.ValidString(query) || strings.Contains(query, "\x00") || len(query) > 500 || raise.Try(func() {
			b := NewBlock(g, func(name string) bool { return name == "age_range" }, "", nil)
			b.Query(cypher.Parse(query))
			sql = b.Select(Values(b.Scope)...)
		}) != nil {
			return
		}
		if list, err := parser.Parse(sql); err != nil || len(list) != 1 {
			t.Errorf("%s\n%s\n%v", query, sql, err)
		}
	})
}
