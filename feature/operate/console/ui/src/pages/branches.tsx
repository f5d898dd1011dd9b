import { useState } from "preact/hooks";
import { badge, code, flag, time } from "../components/cells";
import { Action } from "../components/form";
import { Grid } from "../components/grid";
import { Await, Card, Empty } from "../components/layout";
import { Report } from "../components/report";
import { useResult } from "../hooks";
import { literal } from "../sql";

const shownRows = 1000;

const call = (name: string, ...args: string[]) => `SELECT * FROM pg_datapunk.${name}(${args.map(literal).join(", ")})`;

function Rows({ title, sql }: { title: string; sql: string }) {
  const value = useResult({ sql: `${sql} LIMIT ${shownRows}`, mode: "catalog" });
  return (
    <Card title={title} about={`Up to ${shownRows} rows.`}>
      <Await value={value}>{(result) => (result.rows.length ? <Grid result={result} /> : <Empty>No rows.</Empty>)}</Await>
    </Card>
  );
}

/** The changes of a branch since its merge base with the current one. */
function Changes({ branch }: { branch: string }) {
  const [table, setTable] = useState("");
  const range = literal(`WORKING...${branch}`);
  return (
    <>
      <Report
        title={`Changes in ${branch}`}
        about="What a merge would apply."
        tools={<a href="#/branches">All branches</a>}
        empty="No table has changed."
        sql={`SELECT coalesce(nullif(to_table_name, ''), from_table_name) AS name, diff_type, data_change, schema_change
          FROM pg_datapunk.dolt_diff_summary(${range}, '')`}
        columns={{ name: "Table", diff_type: ["Change", badge], data_change: ["Rows", flag], schema_change: ["Definition", flag] }}
        actions={({ name }) => (
          <button type="button" onClick={() => setTable(name)}>
            Show rows
          </button>
        )}
      />
      {table && <Rows title={`Rows of ${table}`} sql={`SELECT * FROM dolt_diff(${range}, ${literal(table)})`} />}
      <Report
        title="Definitions"
        empty="No definition has changed."
        sql={`SELECT from_create_statement, to_create_statement FROM pg_datapunk.dolt_schema_diff(${range}, '')`}
        columns={{ from_create_statement: ["Before", code], to_create_statement: ["After", code] }}
      />
      <Log sql={`SELECT * FROM dolt_log(${literal(`WORKING..${branch}`)})`} />
    </>
  );
}

function Log({ sql }: { sql: string }) {
  return (
    <Report
      title="Commits"
      sql={sql}
      empty="There are no commits."
      columns={{ date: ["Time", time], message: "Message", committer: "Committer", commit_hash: ["Hash", code] }}
    />
  );
}

function Conflicts() {
  const [table, setTable] = useState("");
  return (
    <>
      <Report
        title="Conflicts"
        about="A merge with conflicts is applied by the next commit, once they are resolved."
        empty="There are no conflicts."
        sql={`SELECT "table" AS name, num_conflicts FROM pg_datapunk.dolt_conflicts`}
        columns={{ name: "Table", num_conflicts: "Rows" }}
        actions={({ name }) => (
          <>
            <button type="button" onClick={() => setTable(name)}>
              Show rows
            </button>
            <Action label="Keep ours" sql={() => call("dolt_conflicts_resolve", "--ours", name)} />
            <Action label="Take theirs" sql={() => call("dolt_conflicts_resolve", "--theirs", name)} />
          </>
        )}
      />
      {table && (
        <Rows
          title={`Conflicts in ${table}`}
          sql={`SELECT * FROM dolt_preview_merge_conflicts('WORKING', 'MERGE_HEAD', ${literal(table)})`}
        />
      )}
    </>
  );
}

export function BranchesPage({ argument }: { argument: string }) {
  if (argument) return <Changes branch={decodeURIComponent(argument)} />;
  return (
    <>
      <Report
        title="Branches"
        about="A branch is a copy-on-write copy of this database. Connect to it by its database name."
        empty="No branch is visible."
        sql="SELECT name, database, latest_commit_message, latest_commit_date, name = pg_datapunk.active_branch() AS current FROM pg_datapunk.dolt_branches"
        tools={
          <>
            <Action
              label="Commit"
              fields={{ message: { label: "Message", required: true } }}
              sql={({ message }) => call("dolt_commit", "-m", message)}
            />
            <Action
              label="Create branch"
              kind="primary"
              fields={{ name: { label: "Name", required: true }, start: { label: "From", value: "WORKING", required: true } }}
              sql={({ name, start }) => call("dolt_branch", "--", name, start)}
            />
          </>
        }
        columns={{
          name: ["Branch", (name, row) => (row.current === "t" ? name : <a href={`#/branches/${encodeURIComponent(name)}`}>{name}</a>)],
          current: ["Current", flag],
          database: "Database",
          latest_commit_message: "Last commit",
          latest_commit_date: ["Committed", time],
        }}
        actions={({ name, current }) =>
          current !== "t" && (
            <>
              <Action label="Merge" about={`Merges ${name} into the current branch.`} sql={() => call("dolt_merge", name)} />
              {name !== "main" && <Action label="Delete" kind="danger" sql={() => call("dolt_branch", "-D", name)} />}
            </>
          )
        }
      />
      <Conflicts />
      <Log sql="SELECT * FROM pg_datapunk.dolt_log" />
    </>
  );
}
