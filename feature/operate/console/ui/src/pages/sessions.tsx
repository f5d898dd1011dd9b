import type { Row } from "../api";
import { badge, code, milliseconds } from "../components/cells";
import { Action } from "../components/form";
import { List } from "../components/report";
import { useRows } from "../hooks";
import { literal } from "../sql";

type Session = Row<"pid" | "started" | "usename" | "datname" | "client" | "state" | "wait" | "age" | "query" | "blockers">;

const sessions = `SELECT pid, backend_start AS started, usename, datname, concat_ws(' ', application_name, host(client_addr)) AS client, state, query,
    nullif(wait_event_type, 'Client') || ': ' || wait_event AS wait, array_to_string(pg_blocking_pids(pid), ' ') AS blockers,
    extract(epoch FROM clock_timestamp() - xact_start) * 1000 AS age
  FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND datname IS NOT NULL ORDER BY xact_start NULLS LAST, pid`;

/** Returns a spanning forest of the wait-for graph in preorder. Sessions that wait for nobody come first. */
function blockingTree(all: Session[]): (Session & { depth: string })[] {
  const waiters = new Map(all.map((s): [string, Session[]] => [s.pid, []]));
  for (const s of all) for (const pid of s.blockers.split(" ")) waiters.get(pid)?.push(s);
  const seen = new Set<Session>();
  const claim = (s: Session) => !seen.has(s) && seen.add(s);
  const visit = (s: Session, depth: number): (Session & { depth: string })[] => [
    { ...s, depth: String(depth) },
    ...(waiters.get(s.pid) ?? []).filter(claim).flatMap((waiter) => visit(waiter, depth + 1)),
  ];
  const roots = [...all.filter((s) => !s.blockers && waiters.get(s.pid)?.length), ...all.filter((s) => s.blockers)];
  return roots.flatMap((s) => (claim(s) ? visit(s, 0) : []));
}

function actions({ pid, started, state }: Row<"pid" | "started" | "state">) {
  // The number may be another session's by the time of the confirmation. A role that cannot see the start has only the number.
  const signal = (name: string) => () =>
    `SELECT ${name}(pid) FROM pg_stat_activity\nWHERE pid = ${Number(pid)}${started && ` AND backend_start = ${literal(started)}`}`;
  return (
    <>
      {state === "active" && <Action label="Cancel query" title={`Cancel the query of session ${pid}`} sql={signal("pg_cancel_backend")} />}
      <Action
        label="End session"
        kind="danger"
        title={`End session ${pid}`}
        about="Its transaction is rolled back, and its client is disconnected."
        sql={signal("pg_terminate_backend")}
      />
    </>
  );
}

function treeNode(pid: string, { depth, blockers }: Row<"depth" | "blockers">) {
  return (
    <div class={`nowrap ${depth === "0" ? "" : "branch"}`} style={{ marginLeft: `${22 * Number(depth)}px` }}>
      <b>{pid}</b> {badge(blockers ? "waiting" : "blocking")}{" "}
      {blockers &&
        `for ${blockers
          .split(" ", 3)
          .map((by) => (by === "0" ? "a prepared transaction" : by))
          .join(", ")}`}
    </div>
  );
}

export function SessionsPage() {
  const all = useRows<keyof Session>({ sql: sessions, every: 2 });
  return (
    <>
      <List
        title="Who blocks whom"
        value={{ ...all, data: all.data && blockingTree(all.data) }}
        empty="No session is waiting for a lock."
        actions={actions}
        columns={{
          pid: ["Session", treeNode],
          usename: "Role",
          state: ["State", badge],
          age: ["Transaction", milliseconds],
          query: ["Last statement", code],
          depth: null,
          blockers: null,
          started: null,
        }}
      />
      <List
        title="All sessions"
        value={all}
        empty="No other session is connected."
        actions={actions}
        columns={{
          pid: "Session",
          usename: "Role",
          datname: "Database",
          client: "Client",
          state: ["State", badge],
          wait: "Waits for",
          age: ["Transaction", milliseconds],
          query: ["Last statement", code],
          started: null,
        }}
      />
    </>
  );
}
