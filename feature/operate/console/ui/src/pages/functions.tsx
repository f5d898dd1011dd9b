import { useState } from "preact/hooks";
import { badge, code, flag, milliseconds, number, time } from "../components/cells";
import { Action } from "../components/form";
import { Report } from "../components/report";
import { ObjectActions } from "../object/actions";
import { builtin } from "../sql";

const logs = `SELECT time, name, level, message, status, extract(epoch FROM duration) * 1000 AS duration
  FROM pg_datapunk.function_logs WHERE $1 IN ('', name) ORDER BY time DESC LIMIT 500`;

function Secrets() {
  return (
    <Report
      title="Secrets"
      about="Every function gets them as environment variables."
      empty="There are no secrets."
      sql="SELECT name FROM pg_datapunk.function_secrets"
      columns={{ name: "Name" }}
      tools={
        <Action
          label="Set secret"
          about="It replaces a secret of the same name."
          fields={{ name: { label: "Name", required: true }, value: { label: "Value", type: "secret", required: true } }}
          sql={(values) => `SELECT ${builtin("set_function_secret", values)}`}
        />
      }
      actions={({ name }) => (
        <Action
          label="Remove"
          kind="danger"
          about={`Functions lose the variable ${name}.`}
          sql={() => `SELECT ${builtin("set_function_secret", { name })}`}
        />
      )}
    />
  );
}

export function FunctionsPage() {
  const [chosen, choose] = useState("");
  return (
    <>
      <Report
        title="Edge Functions"
        empty="There are no functions in this database. Deploy a project's with datapunk app deploy."
        every={5}
        sql="SELECT name, state, verify_jwt, deployed, requests, errors FROM pg_datapunk.edge_functions"
        columns={{
          name: "Function",
          state: ["State", badge],
          verify_jwt: ["Needs a token", flag],
          deployed: ["Deployed", time],
          requests: ["Requests", number],
          errors: ["Errors", number],
        }}
        actions={({ name }) => (
          <>
            <button type="button" onClick={() => choose(name === chosen ? "" : name)}>
              {name === chosen ? "All logs" : "Log"}
            </button>
            <ObjectActions kind="edge function" name={name} state="" onDrop={() => choose("")} />
          </>
        )}
      />
      <Report
        title={chosen ? `Log of ${chosen}` : "Logs"}
        about="The latest output and requests, since the leader started."
        empty="Nothing has been logged."
        every={2}
        sql={logs}
        params={[chosen]}
        columns={{
          time: ["Time", time],
          name: "Function",
          level: ["Level", badge],
          message: ["Message", code],
          status: "Status",
          duration: ["Duration", milliseconds],
        }}
      />
      <Secrets />
    </>
  );
}
