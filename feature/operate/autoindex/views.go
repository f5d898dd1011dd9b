package autoindex

import (
	"math"
	"strings"

	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/feature/internal/extsql"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/parser"
	"datapunk/types"
)

const maxShownStatements = 10

var (
	relationColumn = ext.Column{Name: "relation", Type: types.Text, Comment: "The table, with its schema."}
	indexColumn    = ext.Column{Name: "index", Type: types.Text, Comment: "The name of the index."}
	ddlColumn      = ext.Column{Name: "ddl", Type: types.Text, Comment: "The statement that creates the index."}
)

var recommendationsView = ext.View{OID: 15720, Name: "index_recommendations", Grantee: ext.Public, Rows: recommendations,
	Comment: "Indexes that would speed up this node's recent statements: a role's own, or all for pg_read_all_stats. Each scan runs the analysis.",
	Columns: []ext.Column{relationColumn, ddlColumn,
		{Name: "benefit_ms", Type: types.Float8, Comment: "The estimated time that it would have saved."},
		{Name: "write_cost_ms", Type: types.Float8, Comment: "The estimated time that it would have added to writes."},
		{Name: "size_bytes", Type: types.Int8, Comment: "Its estimated size."},
		{Name: "score", Type: types.Float8, Comment: "The benefit, less the write cost and a millisecond for each megabyte."},
		{Name: "statements", Type: types.TextArray, Comment: "Up to ten that it helps, without constants."},
	}}

func recommendations(s ext.Session, _ func(string) bool) (rows []ext.Row, _ error) {
	c, err := s.Catalog()
	if err != nil || s.Host() == nil {
		return nil, err
	}
	n, err := nodeOf(s.Host())
	if err != nil {
		return nil, err
	}
	r := request{database: s.Database(), budget: math.MaxInt64, lacksTrigrams: new(false)}
	if !privilege.Inherits(c, s.User().OID, system.ReadAllStats) {
		r.role = s.User().OID
	}
	chosen, err := n.recommend(s.Context(), r)
	if *r.lacksTrigrams {
		s.Notice(&pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: "trigram indexes for pattern searches were not considered",
			Hint: "Run CREATE EXTENSION pg_trgm."})
	}
	for _, x := range chosen {
		if table := c.Relation(x.table.OID); table != nil && (r.role == 0 || privilege.ReadsAll(c, r.role, table)) {
			name := ext.QualifiedName(c, table)
			rows = append(rows, ext.Row{name, x.ddl(name), rounded(x.benefit), rounded(x.writeCost), x.bytes, rounded(x.score()), statementArray(x.helped)})
		}
	}
	return rows, err
}

func rounded(ms float64) float64 { return math.Round(ms*1000) / 1000 }

func statementArray(queries []*query) string {
	var elements []string
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	for i := 0; i < len(queries) && len(elements) < maxShownStatements; i++ {
		elements = sliceutil.AppendUnique(elements, `"`+escape.Replace(withoutConstants(queries[i].text))+`"`)
	}
	return "{" + strings.Join(elements, ",") + "}"
}

func withoutConstants(sql string) string {
	if _, err := parser.Parse(sql); err != nil {
		return "<expression in a routine>"
	}
	text, _ := parser.Likeness(sql, true)
	return text
}

var logView = ext.View{OID: 15724, Name: "auto_index_log", Grantee: ext.ReadAllStats,
	Rows:    stored(`SELECT logged_at, action, relation, index, ddl, reason FROM datapunk_auto_index.log ORDER BY id`),
	Comment: "The last 1,000 actions of automatic indexing in this database.",
	Columns: []ext.Column{
		{Name: "logged_at", Type: types.Timestamptz, Comment: "When it happened."},
		{Name: "action", Type: types.Text, Comment: "created, kept, avoided, dropped, released, postponed or failed."},
		relationColumn, indexColumn, ddlColumn,
		{Name: "reason", Type: types.Text, Comment: "The estimate, measurement or error behind it."},
	}}

var indexesView = ext.View{OID: 15728, Name: "auto_indexes", Grantee: ext.ReadAllStats,
	Rows: stored(`SELECT (pg_identify_object('pg_catalog.pg_class'::regclass, relid, 0)).identity, name, ddl, state, pg_relation_size(indexrelid)
		FROM datapunk_auto_index.indexes WHERE state <> 'retired' AND relid IN (SELECT oid FROM pg_class) ORDER BY 1, 2`),
	Comment: "The indexes that automatic indexing manages in this database, as of its last round.",
	Columns: []ext.Column{relationColumn, indexColumn, ddlColumn,
		{Name: "state", Type: types.Text, Comment: "building, verifying or kept."},
		{Name: "size_bytes", Type: types.Int8, Comment: "Its size on disk."},
	}}

// stored returns the Rows function of a view over the extension's tables, which may not exist.
func stored(sql string) func(ext.Session, func(string) bool) ([]ext.Row, error) {
	return func(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
		return extsql.Stored(s, extension, sql)
	}
}

var metrics = ext.MetricSet{Name: "datapunk_auto_index",
	Metrics: []ext.Metric{
		ext.Counter.Named("created_total", "Indexes built automatically."),
		ext.Counter.Named("dropped_total", "Automatic indexes that were dropped again."),
		ext.Counter.Named("failed_total", "Automatic builds that failed."),
		ext.Gauge.Named("statements", "Statements that are sampled for recommendations.")},
	Rows: func(s ext.Session) ([]ext.Row, error) {
		n, err := nodeOf(s.Host())
		if err != nil {
			return nil, err
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		return []ext.Row{{n.created.Load(), n.dropped.Load(), n.failed.Load(), len(n.statements)}}, nil
	}}
