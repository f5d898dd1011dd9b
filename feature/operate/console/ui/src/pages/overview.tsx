import type { Row } from "../api";
import { badge, bytes, number, tableLink } from "../components/cells";
import { Await, Card, Tiles } from "../components/layout";
import { List } from "../components/report";
import { useRows } from "../hooks";
import { ownRelation } from "../internal";
import { type Finding, findings, MetricCharts, workload } from "./health";

const ownTables = `pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p', 'm') AND ${ownRelation}`;

const summary = `SELECT (SELECT count(*) FROM ${ownTables}) AS tables, pg_database_size(current_database()) AS size,
  (SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name <> current_setting('application_name')
    AND backend_type = 'client backend') AS sessions,
  (SELECT count(*) FROM pg_datapunk.objects) AS objects`;

const checks = "SELECT state, name, detail, remedy FROM pg_datapunk.health WHERE state <> 'ok'";

const ownProblems = `SELECT 'warning' AS state, 'alert' AS name, format('"%s" is %s.', name, state) AS detail, last_error AS remedy
  FROM pg_datapunk.alerts WHERE state IN ('firing', 'failing')
  UNION ALL SELECT 'warning', kind, format('%s %s.', coalesce(name, 'It'), problem), remedy
    FROM unnest('{pipeline,sink}'::text[]) kind, pg_datapunk.object_warnings(kind)`;

/** The pages that deal with checks, by the checks' names. */
const places: [RegExp, string][] = [
  [/backup|archive/, "Backups"],
  [/locks|connections|transactions/, "Sessions"],
  [/alert/, "Alerts"],
  [/pipeline/, "Pipelines"],
  [/jobs|sink/, "Jobs"],
  [/workflow/, "Workflows"],
  [/exposed table/, "Tables"],
  [/bucket/, "Files"],
  [/disk|tablespaces/, "Storage"],
  [/quorum|region|clock|slots|raft/, "Nodes"],
  [/settings|configuration/, "Settings"],
  [/contract|quality/, "Catalog"],
  [/^migration/, "Schema history"],
];

function place({ name }: Row<"name">) {
  const title = places.find(([pattern]) => pattern.test(name))?.[1] ?? "Health";
  return (
    <a class="button" href={`#/${title.toLowerCase()}`}>
      {title}
    </a>
  );
}

function Attention({ monitors, hasTables }: { monitors: boolean; hasTables: boolean }) {
  const health = useRows<Finding>(monitors ? { sql: checks, mode: "node", every: 10 } : { sql: ownProblems, every: 10 });
  const more = useRows<Finding>({ sql: monitors ? findings : "SELECT WHERE $1 AND false", params: [String(hasTables)], every: 10 });
  const data =
    health.data && (more.data || more.error) && [...health.data, ...(more.data ?? [])].toSorted((a, b) => a.state.localeCompare(b.state));
  if (!hasTables && !data?.length) return null;
  return (
    <List
      title="Needs attention"
      about={!monitors && "The node's own checks need the role pg_monitor."}
      value={{ data, error: health.error ?? more.error }}
      empty={<p>{badge("ok")} Nothing does.</p>}
      columns={{ state: ["State", badge], name: "Subject", detail: "Finding", remedy: "What to do" }}
      actions={place}
    />
  );
}

const firstSteps = [
  ["Import a file", "#/import", "Drop a CSV, Excel, JSON or Parquet file on any page. It becomes a table, ready for charts."],
  ["Create a table", "#/tables/new", "Name its columns in a form, and see the SQL before it runs."],
  ["Build an application", "#/api", "Get a REST API, sign-in and file storage, under your row policies."],
  ["Load continuously", "#/pipelines/new", "Follow a folder, a bucket, a Kafka topic or another database."],
  ["Write SQL", "#/query", "It is PostgreSQL's. psql and your drivers connect to this same address."],
];

function FirstSteps() {
  return (
    <Card title="This database is empty" about="Choose where to begin.">
      {firstSteps.map(([label, href, text], i) => (
        <div key={href} class="choice">
          <p>{text}</p>
          <a class={i ? "button" : "button primary"} href={href}>
            {label}
          </a>
        </div>
      ))}
    </Card>
  );
}

const largestTables = `SELECT c.oid, relname AS name, nspname AS schema, greatest(reltuples, pg_stat_get_live_tuples(c.oid)) AS rows,
  pg_total_relation_size(c.oid) AS size FROM ${ownTables} ORDER BY size DESC, name LIMIT 5`;

export function OverviewPage() {
  const loaded = useRows<"tables" | "size" | "sessions" | "objects">({ sql: summary, every: 10 });
  const largest = useRows<"oid" | "name" | "schema" | "rows" | "size">({ sql: largestTables, mode: "catalog" });
  // Without a leader the summary waits or fails, which is when the checks matter most.
  const monitors = useRows<"monitors">({ sql: "SELECT pg_has_role('pg_monitor', 'USAGE') AS monitors", mode: "node" }).data?.[0]?.monitors;
  const hasTables = Number(loaded.data?.[0]?.tables) > 0;
  return (
    <>
      {monitors && <Attention monitors={monitors === "t"} hasTables={hasTables} />}
      <Await value={loaded}>
        {([s]) =>
          s && hasTables ? (
            <>
              <Tiles
                values={{ Tables: number(s.tables), Size: bytes(s.size), "Other sessions": number(s.sessions), Objects: number(s.objects) }}
              />
              <List
                title="Largest tables"
                empty="There are none."
                value={largest}
                columns={{ oid: null, name: ["Name", tableLink], schema: "Schema", rows: ["Rows", number], size: ["Size", bytes] }}
              />
              {monitors === "t" && <MetricCharts metrics={workload} />}
            </>
          ) : (
            <FirstSteps />
          )
        }
      </Await>
    </>
  );
}
