import type { Row } from "../api";
import { bytes, code, milliseconds, number } from "../components/cells";
import { Action } from "../components/form";
import { Await, Card, Empty, Notice, Problem, Tiles } from "../components/layout";
import { List } from "../components/report";
import { useRows } from "../hooks";
import { Plan } from "../query/plan";
import { openInEditor } from "../query/session";
import { database } from "../state";

/** Identifies a row of top_statements in a link. */
export const statementKey = "encode(sha256(convert_to(json_build_array(datname, rolname, query)::text, 'UTF8')), 'hex')";

type Statement = "datname" | "rolname" | "query" | "calls" | "total_ms" | "mean_ms" | "rows";

/** The server plans it, since EXPLAIN in this session would call the functions of another role with this one's rights. */
function Advice({ datname, rolname, query }: Row<Statement>) {
  const { data, error } = useRows<"plan" | "ddl" | "benefit_ms" | "size_bytes">({
    sql: "SELECT * FROM pg_datapunk.explain_statement($1, $2)",
    params: [rolname, query],
    database: datname,
    mode: "node",
  });
  if (error)
    return (
      <Card title="Plan" about="A statement may need its constants or settings. Open it in the editor, put values in, and choose Explain.">
        <Problem error={error} />
      </Card>
    );
  return (
    <>
      <List
        title="Indexes that would help"
        about="Each also slows down writes a little. Tuning weighs that for all statements."
        value={{ data: data?.filter(({ ddl }) => ddl) }}
        empty="No further index would speed it up."
        columns={{ ddl: ["Index", code], benefit_ms: ["Would have saved", milliseconds], size_bytes: ["Size", bytes] }}
        actions={({ ddl }) => datname === database.value && <Action label="Create index" kind="primary" sql={() => ddl} />}
      />
      <Card title="Plan" about="As it would run now, for any values of its parameters.">
        <Await value={{ data }}>{([first]) => first && <Plan json={first.plan} />}</Await>
      </Card>
    </>
  );
}

function Details(s: Row<Statement>) {
  const tools =
    s.datname === database.value ? (
      <button type="button" onClick={() => openInEditor(s.query)}>
        Open in editor
      </button>
    ) : (
      <Notice message={{ message: `Choose the database ${s.datname} to open it or to create an index.` }} />
    );
  return (
    <>
      <Card title="Statement" about={`Of ${s.rolname} in ${s.datname}, on this node in the last week.`} tools={tools}>
        <div class="padded">
          <pre>{s.query}</pre>
        </div>
      </Card>
      <Tiles values={{ Calls: number(s.calls), Mean: milliseconds(s.mean_ms), Total: milliseconds(s.total_ms), Rows: number(s.rows) }} />
      <Advice {...s} />
    </>
  );
}

export function StatementPage({ hash }: { hash: string }) {
  const sql = `SELECT *, total_ms / nullif(calls, 0) AS mean_ms FROM pg_datapunk.top_statements('7 days') WHERE ${statementKey} = $1`;
  return (
    <Await value={useRows<Statement>({ sql, params: [hash], mode: "node" })}>
      {([found]) => (found ? <Details {...found} /> : <Empty>This node has no record of that statement.</Empty>)}
    </Await>
  );
}
