package mcp

import (
	"cmp"
	"context"
	"strconv"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"datapunk/types/safesql"
)

// effect is what a tool may do to the database.
type effect int

const (
	reads effect = iota
	adds
	changes
)

// addTool offers a tool that runs one statement. Its effect determines both its annotations and its kind of session.
func addTool[In any](s *server, name string, e effect, description string, build func(In) statement) {
	annotations := &sdk.ToolAnnotations{ReadOnlyHint: e == reads, IdempotentHint: e == reads, DestructiveHint: new(e == changes), OpenWorldHint: new(e == changes)}
	sdk.AddTool(s.Server, &sdk.Tool{Name: name, Description: description, Annotations: annotations},
		func(ctx context.Context, _ *sdk.CallToolRequest, in In) (*sdk.CallToolResult, *result, error) {
			r, err := s.run(ctx, build(in), e != reads)
			return nil, r, err
		})
}

type onBranch struct {
	Branch string `json:"branch,omitempty" jsonschema:"a branch to use instead of the configured database"`
}

// statement returns one whose empty arguments are null.
func (b onBranch) statement(sql string, args ...string) statement {
	st := statement{branch: b.Branch, sql: sql}
	for _, arg := range args {
		if arg == "" {
			st.params = append(st.params, nil)
		} else {
			st.params = append(st.params, &arg)
		}
	}
	return st
}

type sqlInput struct {
	SQL    string    `json:"sql" jsonschema:"the SQL text"`
	Params []*string `json:"params,omitempty" jsonschema:"the values of $1, $2 and so on, each as a string or null"`
	onBranch
}

func (in sqlInput) after(prefix string) statement {
	return statement{branch: in.Branch, sql: prefix + in.SQL, params: in.Params}
}

type listInput struct {
	Schema string `json:"schema,omitempty" jsonschema:"only this schema, which may be pg_catalog or datapunk (Datapunk's own views and functions)"`
	Name   string `json:"name,omitempty" jsonschema:"a pattern for ILIKE, such as %order%"`
	onBranch
}

// listObjects hides system schemas and the members of extensions, unless their schema is asked for.
const listObjects = `SELECT n.nspname AS schema, o.name, o.kind, o.estimated_rows, pg_catalog.obj_description(o.oid, o.catalog) AS comment
FROM (
	SELECT oid, tableoid, 'pg_class'::name, relnamespace, relname::text,
		CASE relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' WHEN 'f' THEN 'foreign table' WHEN 'S' THEN 'sequence' ELSE 'table' END,
		CASE WHEN relkind IN ('r', 'p', 'm') AND reltuples >= 0 THEN reltuples::bigint END
	FROM pg_catalog.pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND NOT relispartition
	UNION ALL
	SELECT oid, tableoid, 'pg_proc', pronamespace, proname || '(' || pg_catalog.oidvectortypes(proargtypes) || ')',
		CASE prokind WHEN 'p' THEN 'procedure' WHEN 'a' THEN 'aggregate' ELSE 'function' END, NULL
	FROM pg_catalog.pg_proc
	UNION ALL
	SELECT oid, tableoid, 'pg_type', typnamespace, typname::text, CASE typtype WHEN 'd' THEN 'domain' ELSE 'type' END, NULL
	FROM pg_catalog.pg_type t WHERE typtype IN ('d', 'e', 'r') OR typrelid IN (SELECT oid FROM pg_catalog.pg_class WHERE relkind = 'c')
) o (oid, class, catalog, namespace, name, kind, estimated_rows) JOIN pg_catalog.pg_namespace n ON n.oid = o.namespace
WHERE pg_catalog.has_schema_privilege(n.oid, 'USAGE') AND o.name ILIKE coalesce($2, '%') AND coalesce(n.oid = pg_catalog.quote_ident($1)::regnamespace,
	n.nspname !~ '^(pg_|information_schema$)' AND (o.class, o.oid) NOT IN (SELECT classid, objid FROM pg_catalog.pg_depend WHERE deptype = 'e'))
ORDER BY o.catalog, 1, 2`

type describeInput struct {
	Name string `json:"name" jsonschema:"such as orders, sales.orders or total(integer); if it is ambiguous, put the kind first: schema sales"`
	onBranch
}

type explainInput struct {
	sqlInput
	Analyze bool `json:"analyze,omitempty" jsonschema:"also run the statement, and show actual rows and times"`
}

const indexAdvice = `SELECT 'recommended' AS kind, relation::text, ddl, 'would save ' || round(benefit_ms) || ' ms of recent statements' AS reason, size_bytes
FROM pg_datapunk.index_recommendations
UNION ALL SELECT kind, relation::text, ddl, reason, size_bytes FROM pg_datapunk.index_advice`

type diffInput struct {
	From   string `json:"from,omitempty" jsonschema:"a branch, tag or commit; main by default"`
	To     string `json:"to" jsonschema:"a branch, tag or commit"`
	Table  string `json:"table,omitempty" jsonschema:"return the changed rows of this table"`
	Schema bool   `json:"schema,omitempty" jsonschema:"without table: return the changed definitions"`
}

func diff(in diffInput) statement {
	revisions := cmp.Or(in.From, "main") + "..." + in.To
	switch {
	case in.Table != "": // the columns depend on the arguments, which therefore cannot be parameters
		return statement{sql: safesql.Format("SELECT * FROM dolt_diff(%s, %s)", safesql.Literal(revisions), safesql.Literal(in.Table)).String()}
	case in.Schema:
		return onBranch{}.statement("SELECT * FROM pg_datapunk.dolt_schema_diff($1)", revisions)
	}
	return onBranch{}.statement(`SELECT s.*, rows_added, rows_deleted, rows_modified
		FROM pg_datapunk.dolt_diff_summary($1) s LEFT JOIN pg_datapunk.dolt_diff_stat($1) ON table_name = coalesce(nullif(to_table_name, ''), from_table_name)`, revisions)
}

func (s *server) addReadingTools() {
	addTool(s, "list_objects", reads, "Lists tables, views, sequences, functions and types, with their comments.", func(in listInput) statement {
		return in.statement(listObjects, in.Schema, in.Name)
	})
	addTool(s, "describe_object", reads, "Returns the SQL that defines an object, a row for each line. A table comes with its constraints, indexes and comments.",
		func(in describeInput) statement {
			return in.statement("SELECT pg_catalog.string_to_table(pg_datapunk.ddl($1), pg_catalog.chr(10)) AS definition", in.Name)
		})
	addTool(s, "query", reads, "Runs one SQL statement in a read-only session, and returns at most "+strconv.Itoa(s.MaxRows)+" rows.",
		func(in sqlInput) statement { return in.after("") })
	addTool(s, "explain", reads, "Returns the plan of one SQL statement. Pass it without EXPLAIN.", func(in explainInput) statement {
		if in.Analyze {
			return in.after("EXPLAIN (ANALYZE) ")
		}
		return in.after("EXPLAIN (ANALYZE false) ")
	})
	addTool(s, "index_advice", reads, "Recommends indexes for the recent workload, and lists those that are unused, redundant or missing, each with its DDL.",
		func(in onBranch) statement { return in.statement(indexAdvice) })
	addTool(s, "health", reads, "Returns the health checks of the server, with a remedy for each problem. It needs the role pg_read_all_stats.",
		func(struct{}) statement { return statement{sql: "SELECT * FROM pg_datapunk.health"} })
	addTool(s, "list_branches", reads, "Lists the branches of the database. A branch is a writable copy-on-write copy.",
		func(struct{}) statement {
			return statement{sql: "SELECT * FROM pg_datapunk.dolt_branches ORDER BY name"}
		})
	addTool(s, "diff_branch", reads, "Shows what one revision has changed since it diverged from another. By default, it counts the rows for each table.", diff)
}

type createInput struct {
	Name string `json:"name" jsonschema:"the name of the new branch"`
	From string `json:"from,omitempty" jsonschema:"a branch, tag or commit; the configured database by default"`
}

type dropInput struct {
	Name  string `json:"name" jsonschema:"the branch"`
	Force bool   `json:"force,omitempty" jsonschema:"drop it even if it has changes that were not merged"`
}

type mergeInput struct {
	Name string `json:"name" jsonschema:"the branch to merge"`
	Into string `json:"into,omitempty" jsonschema:"the receiving branch; the configured database by default"`
}

func (s *server) addWritingTools() {
	addTool(s, "execute", changes, "Runs SQL that may write, and commits it. Without params, it may have several statements, which form one transaction; "+
		"the last one's rows are returned. Try a risky change on a branch first.", func(in sqlInput) statement { return in.after("") })
	addTool(s, "create_branch", adds, "Creates a branch. Pass its name as the branch of other tools to use it.", func(in createInput) statement {
		return onBranch{}.statement("SELECT pg_datapunk.dolt_branch('--', $1, $2)", in.Name, cmp.Or(in.From, "WORKING"))
	})
	addTool(s, "drop_branch", changes, "Drops a branch.", func(in dropInput) statement {
		if in.Force {
			return onBranch{}.statement("SELECT pg_datapunk.dolt_branch('-D', '--', $1)", in.Name)
		}
		return onBranch{}.statement("SELECT pg_datapunk.dolt_branch('-d', '--', $1)", in.Name)
	})
	addTool(s, "merge_branch", changes, "Merges the rows and definitions of a branch. If conflicts is not 0, nothing has changed yet: query dolt_conflicts, "+
		"then execute dolt_conflicts_resolve and dolt_commit, or dolt_merge('--abort').", func(in mergeInput) statement {
		return onBranch{in.Into}.statement("SELECT * FROM pg_datapunk.dolt_merge('--', $1)", in.Name)
	})
}
