// Another role's queries run with the viewer's rights, so the viewer has to accept them first, and again after each change.
import { Card, Notice } from "../components/layout";
import { database, login } from "../state";
import { persisted, useStore } from "../store";
import type { Panel } from "./panel";
import type { Parameter } from "./settings";

/**
 * An expression on a row d of datapunk.dashboards: a digest of what the viewer has not written, or null. It covers the queries, the
 * parameters' stored values, and the routines, views and policies of an owner who is no superuser, since the queries may use those.
 */
export const digest = `(SELECT encode(sha256(convert_to(jsonb_build_array(jsonb_agg(p -> 'query' ORDER BY p ->> 'query'), d.settings -> 'parameters',
    (SELECT array_agg(code ORDER BY code) FROM pg_roles r, LATERAL (
      SELECT pg_get_functiondef(oid) AS code FROM pg_proc WHERE proowner = r.oid AND prokind IN ('f', 'p')
      UNION ALL SELECT relname || pg_get_viewdef(oid) FROM pg_class WHERE relowner = r.oid AND relkind = 'v'
      UNION ALL SELECT relname || pg_get_expr(polqual, polrelid) FROM pg_policy JOIN pg_class c ON c.oid = polrelid WHERE relowner = r.oid) owned
    WHERE rolname = d.owner AND NOT rolsuper AND rolname <> current_user))::text, 'UTF8')), 'hex')
  FROM jsonb_array_elements(d.panels) p WHERE d.owner <> current_user OR (p -> 'inherited')::boolean HAVING count(*) > 0)`;

const maxAccepted = 200;
const accepted = persisted<[dashboard: string, digest: string][]>("accepted", []);

export function useAcceptance(dashboard: { owner: string; name: string; digest: string }) {
  const key = JSON.stringify([login.value?.user, database.value, dashboard.owner, dashboard.name]);
  const list = useStore(accepted);
  const earlier = list.find(([other]) => other === key)?.[1];
  return {
    needed: !!dashboard.digest && earlier !== dashboard.digest,
    changed: !!earlier,
    accept: () => accepted.set([[key, dashboard.digest], ...list.filter(([other]) => other !== key).slice(0, maxAccepted)]),
  };
}

interface ReviewProps {
  owner: string;
  panels: Panel[];
  parameters: Parameter[];
  superuser: boolean;
  changed: boolean;
  accept: () => void;
}

export function Review({ owner, panels, parameters, superuser, changed, accept }: ReviewProps) {
  const user = login.value?.user;
  const author = owner === user ? "An earlier owner" : owner;
  const foreign = panels.filter((panel) => owner !== user || panel.inherited);
  const warning = {
    severity: "WARNING",
    message: "You are a superuser.",
    detail: `A read-only query can still read the server's files, end sessions and reach other servers, also through the functions, views and row policies of the tables that it names. Unless you trust ${owner === user ? "its author" : owner}, open it as a role with fewer privileges.`,
  };
  return (
    <Card
      title="Review the queries"
      about={`${author} wrote them. They have not run. If you accept, they and the functions that they call run read-only, with your privileges.`}
    >
      {changed && (
        <Notice
          message={{
            severity: "WARNING",
            message: "Its queries, its parameters, or its owner's functions, views or policies have changed since you accepted it.",
          }}
        />
      )}
      {superuser && <Notice message={warning} />}
      <div class="stack padded">
        {[...new Set(foreign.map((panel) => panel.query))].map((query) => (
          <div key={query} class="field">
            {foreign.flatMap((panel) => (panel.query === query ? panel.name : [])).join(", ")}
            <pre>{query}</pre>
          </div>
        ))}
        {parameters.length > 0 && (
          <div class="field">
            Parameters
            <pre>{parameters.map(({ name, value }) => `${name} = ${value ? JSON.stringify(value) : "null"}`).join("\n")}</pre>
          </div>
        )}
        <div class="row">
          <button type="button" class="primary" onClick={accept}>
            Accept and run
          </button>
        </div>
      </div>
    </Card>
  );
}
