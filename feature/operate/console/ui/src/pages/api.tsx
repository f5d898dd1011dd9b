import { useState } from "preact/hooks";
import { exposedSchema, security, useSecurity } from "../application/exposure";
import { asRole, asUser, IdentityInput, identify, noChoice, signToken } from "../application/identity";
import { PrepareApp } from "../application/prepare";
import { badge, flag, number, tableLink, time } from "../components/cells";
import { binder, type Field, Input, searching } from "../components/field";
import { Action } from "../components/form";
import { Tabs } from "../components/input";
import { Await, Card, Problem, Scroll } from "../components/layout";
import { Report } from "../components/report";
import { useRows, useTask } from "../hooks";
import { useShown } from "../internal";
import { replacesSunset } from "../object/kinds";
import { builtin } from "../sql";
import { database } from "../state";
import { relationKind } from "../table/model";

export { PrepareApp };

const maxShown = 100_000;
const keyHint = "Copy this key now. It cannot be shown again.";
const byCredentials = "Key or token";
const initial = {
  ...noChoice,
  as: byCredentials,
  schema: "",
  key: "",
  token: "",
  method: "GET",
  path: "",
  headers: "",
  body: "",
  query: "{ __typename }",
  variables: "",
};

type Values = typeof initial;
type Protocol = "REST" | "GraphQL";

const exposedTables = `pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT relispartition AND ${exposedSchema}`;
const paths = `SELECT relname FROM ${exposedTables} AND nspname = $2 AND strpos(lower(relname COLLATE "default"), lower($1)) > 0 ORDER BY 1 LIMIT 30`;

const fields: Record<Protocol, Partial<Record<keyof Values, Field>>> = {
  REST: {
    headers: { label: "Headers", type: "lines", placeholder: "Prefer: return=representation" },
    body: { label: "Body", type: "lines" },
  },
  GraphQL: { query: { label: "Query", type: "lines" }, variables: { label: "Variables", type: "lines" } },
};

function requestOf(protocol: Protocol, values: Values): Request {
  const root = `/db/${encodeURIComponent(database.value)}`;
  const headers = new Headers({ "Content-Type": "application/json" });
  if (values.key) headers.set("apikey", values.key);
  if (values.token) headers.set("Authorization", `Bearer ${values.token}`);
  if (protocol === "GraphQL") {
    // Parsing the variables would round large numbers.
    const body = `{"query": ${JSON.stringify(values.query)}, "variables": ${values.variables.trim() || "{}"}}`;
    return new Request(`${root}/graphql/v1`, { method: "POST", headers, body });
  }
  if (values.schema) headers.set(values.method === "GET" ? "Accept-Profile" : "Content-Profile", values.schema);
  for (const line of values.headers.split("\n").filter((text) => text.trim())) {
    const [name = "", ...value] = line.split(":");
    headers.set(name.trim(), value.join(":"));
  }
  const path = values.path.replace(/^\/?(rest\/v1\/)?/, "").replaceAll("#", "%23");
  return new Request(`${root}/rest/v1/${path}`, { method: values.method, headers, body: (values.method !== "GET" && values.body) || null });
}

function Explorer() {
  const [protocol, setProtocol] = useState<Protocol>("REST");
  const [values, setValues] = useState(initial);
  const [answer, setAnswer] = useState<{ response: Response; text: string }>();
  const task = useTask();
  const bind = binder(values, setValues);
  const exposed = useRows<"name">({ sql: "SELECT name FROM pg_datapunk.api_schemas WHERE exposed ORDER BY NOT is_default, name" });
  const schemas = exposed.data?.map((row) => row.name) ?? [];
  const schema = values.schema || (schemas[0] ?? "");
  const send = async (signal: AbortSignal) => {
    const filtered = [...new URL(requestOf(protocol, values).url).searchParams.keys()].some(
      (key) => !/(^|\.)(select|order|limit|offset|columns)$/.test(key),
    );
    const unfiltered = protocol === "REST" && /^(DELETE|PATCH)$/.test(values.method) && !filtered;
    if (unfiltered && !confirm(`Without a filter, this ${values.method} can affect every row. Send it?`)) return;
    setAnswer(undefined);
    const token = values.as === byCredentials ? values.token : await signToken(await identify(values, signal), signal);
    const response = await fetch(requestOf(protocol, { ...values, token }), { signal, credentials: "omit" });
    setAnswer({ response, text: await response.text() });
  };
  return (
    <Card
      title="Try a request"
      about="It runs as the chosen user or role, or that of its token or key, and its changes are committed."
      tools={<Tabs<Protocol> label="Protocol" value={protocol} options={["REST", "GraphQL"]} onChange={setProtocol} />}
    >
      <form
        class="stack request"
        onSubmit={(event) => {
          event.preventDefault();
          task.start(send);
        }}
      >
        <div class="pairs">
          {protocol === "REST" && (
            <>
              <Input label="Method" options={["GET", "POST", "PATCH", "PUT", "DELETE"]} {...bind.method} />
              {schemas.length > 1 && <Input label="Profile" options={schemas} {...bind.schema} value={schema} />}
              <Input
                label="Path"
                placeholder="notes?select=id,body&limit=10"
                lookup={searching({ sql: paths, params: [schema] })}
                encode={encodeURIComponent}
                {...bind.path}
              />
            </>
          )}
        </div>
        <div class="pairs">
          <Input label="Send as" options={[byCredentials, asUser, asRole]} {...bind.as} />
          <IdentityInput bind={bind} />
          {values.as === byCredentials && <Input label="Token" type="password" {...bind.token} />}
          <Input
            label="API key"
            type="password"
            hint={values.as === byCredentials ? undefined : "Only if the API requires one."}
            {...bind.key}
          />
        </div>
        <div class="fields">
          {(Object.entries(fields[protocol]) as [keyof Values, Field][]).map(([key, field]) => (
            <Input key={key} {...field} value={values[key]} onChange={(value) => setValues({ ...values, [key]: value })} />
          ))}
        </div>
        <div class="row">
          <button type="submit" class="primary" disabled={task.busy}>
            Send
          </button>
          {answer && <span class={`badge ${answer.response.ok ? "good" : "bad"}`}>{answer.response.status}</span>}
        </div>
        <Problem error={task.error} />
        {answer && (
          <Scroll label="Response">
            <details>
              <summary>Response headers</summary>
              <pre>{[...answer.response.headers].map((header) => header.join(": ")).join("\n")}</pre>
            </details>
            <pre>{answer.text.length > maxShown ? `${answer.text.slice(0, maxShown)}…` : answer.text}</pre>
          </Scroll>
        )}
      </form>
    </Card>
  );
}

function Schemas() {
  return (
    <Report
      title="Exposed schemas"
      empty="Nothing is exposed in this database."
      sql="SELECT name, CASE WHEN exposed THEN 'active' ELSE 'paused' END AS state, is_default, sunset FROM pg_datapunk.api_schemas"
      columns={{ name: "Schema", state: ["State", badge], is_default: ["Default", flag], sunset: ["Sunset", time] }}
      tools={
        <Action
          label="Expose schema"
          about="Clients can then use all of its tables and functions that their role has privileges on."
          fields={{ schema_name: { label: "Schema", required: true } }}
          check={replacesSunset}
          sql={(values) => `SELECT ${builtin("expose_schema", values)}`}
        />
      }
      actions={({ name }) => <Action label="Hide" kind="danger" sql={() => `SELECT ${builtin("hide_schema", { schema_name: name })}`} />}
    />
  );
}

function ExposedTables() {
  const { relation } = useShown();
  return (
    <Await value={{ data: useSecurity() }}>
      {(state) => (
        <Report
          title="Exposed tables and views"
          about="Without row security, a client with a privilege on a table reaches all of its rows."
          empty={
            <p>
              There are none. <a href="#/tables/new">Create a table</a>
            </p>
          }
          sql={`SELECT * FROM (SELECT c.oid, relname AS name, nspname AS schema, lower(${relationKind}) AS kind, ${state} AS security
            FROM ${exposedTables} AND ${relation}) t ORDER BY security IS DISTINCT FROM 'open', schema, name`}
          columns={{ oid: null, name: ["Name", tableLink], schema: "Schema", kind: "Kind", security: ["Row security", security] }}
        />
      )}
    </Await>
  );
}

function Keys() {
  return (
    <Report
      title="Keys"
      about="With their usage in the last 90 days."
      empty="There are no API keys."
      every={10}
      sql={`SELECT name, role_name, qps, expires, sum(requests) AS requests, sum(errors) AS errors, sum(throttled) AS throttled
        FROM pg_datapunk.api_keys LEFT JOIN pg_datapunk.api_usage ON key = name GROUP BY 1, 2, 3, 4 ORDER BY 1`}
      columns={{
        name: "Name",
        role_name: "Role",
        expires: ["Expires", time],
        qps: ["Limit per second", number],
        requests: ["Requests", number],
        errors: ["Errors", number],
        throttled: ["Throttled", number],
      }}
      tools={
        <Action
          label="Create key"
          resultHint={keyHint}
          sql={(values) => `SELECT ${builtin("create_api_key", values)}`}
          fields={{
            name: { label: "Name", required: true },
            role_name: { label: "Role", required: true },
            qps: { label: "Requests per second", placeholder: "unlimited" },
            expires: { label: "Expires after", placeholder: "never, or an interval such as 90 days" },
          }}
        />
      }
      actions={({ name }) => (
        <>
          <Action
            label="Rotate"
            resultHint={keyHint}
            fields={{ grace: { label: "The old key stays valid for", value: "1 day" } }}
            sql={({ grace }) => `SELECT ${builtin("rotate_api_key", { name, grace })}`}
          />
          <Action label="Revoke" kind="danger" sql={() => `SELECT ${builtin("revoke_api_key", { name })}`} />
        </>
      )}
    />
  );
}

export function APIPage() {
  return (
    <>
      <PrepareApp />
      <Schemas />
      <Keys />
      <ExposedTables />
      <Explorer />
    </>
  );
}
