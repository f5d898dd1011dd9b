// How each kind of datapunk.object_kinds is created and dropped.
import type { Row } from "../api";
import type { Field } from "../components/field";
import { replaces } from "../components/form";
import { replacesQuery } from "../query/replace";
import { builtin, literal, type Statements } from "../sql";
import { namedRelation } from "./lookup";
import { optional, type Routine, required } from "./routine";

export interface Kind {
  about: string;
  /** A function, several by their titles, or the link to a page. */
  create: Routine | { variants: Record<string, Routine> } | string;
  /** What a pause does. For a kind without background work, why it has none. */
  pause: string;
  /** By default datapunk.drop_object. */
  drop?: (name: string, values: Row<string>) => string | Statements;
  dropFields?: Record<string, Field>;
  /** What is lost by a drop, and what stays. */
  loses: string;
}

export const dropObject = (kind: string, name: string) => `SELECT ${builtin("drop_object", { kind, name })}`;
const by =
  (routine: string, parameter = "name") =>
  (name: string) =>
    `SELECT ${builtin(routine, { [parameter]: name })}`;
/** The server has quoted the name of an object that is a table. */
const dropTable = (name: string) => `DROP TABLE ${name}`;
const replacesOwn = (kind: string) => (values: Row<string>) =>
  replaces(
    `the ${kind} of that name`,
    "SELECT FROM pg_datapunk.objects WHERE kind = $1 AND name = $2 || ' ' || current_user",
    kind,
    values.name ?? values.job_name ?? "",
  );
const replacesOfTable =
  (kind: string) =>
  ({ source = "" }: Row<string>) =>
    replaces(
      `the settings of the table's ${kind}`,
      `SELECT FROM pg_datapunk.objects WHERE kind = $2 AND name = ${namedRelation}::text`,
      source,
      kind,
    );
/** Exposing a schema again also sets its sunset, or removes it. */
export const replacesSunset = ({ schema_name = "" }: Row<string>) =>
  replaces("the sunset of this schema", "SELECT FROM pg_datapunk.api_schemas WHERE name = $1 AND sunset IS NOT NULL", schema_name);
const shown = { advanced: false };

const hypertable = required("hypertable", "regclass", "A hypertable.");
const every = optional("schedule_interval", "interval", "The time between runs.");
const timescale = (name: string, ...parameters: ReturnType<typeof required>[]) => ({
  name: `@.${name}`,
  extension: "timescaledb",
  parameters,
});
const mlflow = (endpoint: string, ...parameters: ReturnType<typeof required>[]): Routine => ({
  name: "mlflow.request",
  extension: "mlflow",
  parameters,
  pack: (values) => ({ endpoint, body: JSON.stringify(values, (_, value) => value || undefined) }),
});

export const addStep: Routine = { name: "add_step", fields: { sql: shown, after: shown } };

export const groups: Record<string, Record<string, Kind>> = {
  "Moving data": {
    pipeline: {
      about: "Loads files, messages or another database continuously.",
      create: "#/pipelines/new",
      pause: "It keeps its position, and loads nothing until you resume it. A PostgreSQL source keeps its WAL meanwhile.",
      loses: "Its position in the source is lost. The target and the rejected rows stay.",
    },
    sink: {
      about: "Sends a table's changes to Kafka, a webhook or S3.",
      create: { name: "create_sink" },
      pause: "Changes are retained, and sent when you resume it.",
      drop: by("drop_sink"),
      loses: "Changes that it has not sent yet are never sent.",
    },
    "change feed": {
      about: "Retains a table's changes for queries.",
      create: { name: "track_changes", check: replacesOfTable("change feed") },
      pause: "A pause would leave a gap in its changes.",
      loses: "The retained changes can no longer be read.",
    },
    "iceberg table": {
      about: "Publishes a table as Apache Iceberg.",
      create: { name: "publish_iceberg", check: replacesOfTable("iceberg table"), fields: { schedule: shown } },
      pause: "It is refreshed only on request until you resume it.",
      drop: (source, { keep_files = "" }) => `SELECT ${builtin("unpublish_iceberg", { source, keep_files })}`,
      dropFields: { keep_files: { label: "Keep the published files", type: "checkbox" } },
      loses: "The published files are deleted, unless you keep them. The table stays.",
    },
    queue: {
      about: "Holds messages until a worker has handled them.",
      create: { name: "pgmq.create", extension: "pgmq", parameters: [required("queue_name", "text", "Letters, digits and underscores.")] },
      pause: "It acts when messages are sent or read.",
      drop: (name) => `SELECT pgmq.drop_queue(${literal(name)})`,
      loses: "Its messages and its archive are deleted.",
    },
    topic: {
      about: "A log of messages that consumer groups read.",
      create: { name: "create_topic" },
      pause: "Old messages are no longer deleted. Publishing and reading go on.",
      drop: dropTable,
      loses: "Its table is dropped, with all messages and the offsets of its consumers.",
    },
  },
  "Running SQL": {
    "cron job": {
      about: "Runs SQL on a schedule.",
      create: {
        name: "cron.schedule",
        check: replacesOwn("cron job"),
        extension: "pg_cron",
        parameters: [
          required("job_name", "text", "Among your jobs."),
          required(
            "schedule",
            "text",
            "Minute, hour, day, month and weekday in the zone of the setting cron.timezone, or an interval of up to 59 seconds.",
          ),
          required("command", "text", "The SQL. It runs as you."),
        ],
        fields: { schedule: { suggestions: ["30 seconds", "*/5 * * * *", "0 * * * *", "0 3 * * *", "0 3 * * 0"] } },
      },
      pause: "No further run starts until you resume it.",
      loses: "Its schedule and its command are lost.",
    },
    workflow: {
      about: "Runs steps of SQL and HTTP in order, with retries.",
      create: { name: "create_workflow" },
      pause: "No further task starts until you resume it.",
      drop: by("drop_workflow"),
      loses: "Its steps and the history of its runs are deleted.",
    },
    alert: {
      about: "Notifies you while a query returns rows.",
      create: {
        name: "create_alert",
        fields: { query: { value: "SELECT name, detail, remedy FROM pg_datapunk.health WHERE state = 'failing'" }, notify: shown },
      },
      pause: "It is resolved, and not evaluated until you resume it.",
      loses: "Its history is deleted.",
    },
    "timescaledb job": {
      about: "Calls a procedure at an interval.",
      create: timescale(
        "add_job",
        required("proc", "regproc", "A procedure or function with the parameters (job_id int, config jsonb)."),
        { ...every, required: true },
        optional("config", "jsonb", "The procedure's second argument."),
        optional("initial_start", "timestamptz", "The time of the first run."),
        optional("job_name", "text", "For display."),
      ),
      pause: "No further run starts until you resume it.",
      loses: "The procedure stays.",
    },
    "saved query": {
      about: "Keeps a query for the editor or a dashboard.",
      create: { name: "save_query", check: ({ name = "" }) => replacesQuery(name) },
      pause: "It runs when somebody opens it.",
      loses: "It also disappears from its dashboard.",
    },
    dashboard: {
      about: "Shows pinned queries together, and can be shared with a role.",
      create: { name: "save_dashboard", check: replacesOwn("dashboard") },
      pause: "It runs when somebody opens it.",
      loses: "Its queries stay saved.",
    },
    migration: {
      about: "Changes a schema while both versions stay usable.",
      create: {
        name: "pgroll.start",
        extension: "pgroll",
        parameters: [required("migration", "json", "In the format of pgroll."), optional("schema", "text", "public by default.")],
        fields: { migration: { placeholder: '{"name": "v2", "operations": [{"rename_column": {"table": "t", "from": "a", "to": "b"}}]}' } },
      },
      pause: "The backfill stops at its position until you resume it.",
      drop: (name) => [
        `SELECT pgroll.rollback(schema) FROM pgroll.history WHERE schema || ' ' || name = ${literal(name)} AND ended_at IS NULL`,
        dropObject("migration", name),
      ],
      loses: "It is rolled back if it is under way. A completed one is only removed from the history.",
    },
  },
  "Quality and retention": {
    expectation: {
      about: "A condition on each row that is written.",
      create: { name: "add_expectation", fields: { severity: shown } },
      pause: "It is checked as rows are written.",
      loses: "Rows are no longer checked. Those in the error table stay.",
    },
    "quality check": {
      about: "A query that should return no rows.",
      create: { name: "add_quality_check", fields: { schedule: shown } },
      pause: "It runs only on request until you resume it.",
      loses: "Its results are deleted.",
    },
    contract: {
      about: "Promises the columns of tables to their consumers.",
      create: { name: "create_contract", fields: { definition: { placeholder: "schema: [{name: orders, properties: [{name: id}]}]" } } },
      pause: "It is checked as tables are altered.",
      drop: by("drop_contract"),
      loses: "Its tables can then be changed freely.",
    },
    "retention policy": {
      about: "Deletes a table's old rows.",
      create: { name: "add_retention_policy" },
      pause: "No further rows are deleted until you resume it.",
      loses: "Old rows are no longer deleted.",
    },
    "tiering policy": {
      about: "Moves old partitions to another tablespace.",
      create: { name: "add_tiering_policy" },
      pause: "No further partitions move until you resume it.",
      loses: "The partitions stay where they are.",
    },
    "timescaledb policy": {
      about: "Drops, compresses or aggregates the chunks of a hypertable.",
      create: {
        variants: {
          Retention: timescale(
            "add_retention_policy",
            { ...hypertable, name: "relation" },
            required("drop_after", "interval", "The age at which a chunk is dropped."),
            every,
          ),
          Compression: timescale(
            "add_compression_policy",
            hypertable,
            required("compress_after", "interval", "The age at which a chunk is compressed."),
            every,
          ),
          Refresh: timescale(
            "add_continuous_aggregate_policy",
            required("continuous_aggregate", "regclass", "The materialized view."),
            required("start_offset", "interval", "How long ago the refreshed period begins."),
            required("end_offset", "interval", "How long ago it ends."),
            { ...every, required: true },
          ),
        },
      },
      pause: "No further run starts until you resume it.",
      loses: "The chunks stay as they are.",
    },
    "legal hold": {
      about: "Forbids changing or deleting a subject's rows.",
      create: { name: "legal_hold", fields: { key: shown, reason: shown } },
      pause: "It holds until it is released.",
      drop: (name) => `SELECT pg_datapunk.release_legal_hold(name) FROM (SELECT DISTINCT name FROM pg_datapunk.legal_holds
  WHERE released_at IS NULL AND concat_ws(' ', name, subject_table, subject_key) = ${literal(name.replace(/ #\d+$/, ""))}) hold`,
      loses: "All holds of this matter are released, and their rows can be changed and deleted again. The record of the holds stays.",
    },
  },
  "Machine learning and graphs": {
    model: {
      about: "Learns to predict a column from the others.",
      create: {
        name: "pgml.train",
        extension: "pgml",
        parameters: [
          required("project_name", "text", "Training it again adds a version."),
          required("task", "text", "`regression` or `classification`."),
          required("relation_name", "text", "The table or view with the examples."),
          required("y_column_name", "text", "The column to predict."),
          optional("algorithm", "text", "`linear` (default), `random_forest`, `xgboost` or `lightgbm`, among others."),
          optional("hyperparams", "jsonb", "The algorithm's settings."),
          optional("test_size", "real", "The share of rows that is held out; 0.25 by default."),
        ],
        fields: { y_column_name: { label: "Column to predict" } },
      },
      pause: "It runs when a query calls it.",
      drop: (name) => `SELECT pgml.drop_project(${literal(name)})`,
      loses: "All its versions are deleted.",
    },
    "embedding column": {
      about: "Keeps a vector column up to date with texts.",
      create: {
        name: "pgml.create_embedding",
        extension: "pgml",
        parameters: [
          required("relation", "regclass", "A table with a primary key."),
          required("column_name", "text", "Its column for the vectors, of type vector or real[]."),
          required("source_columns", "text[]", "The columns with the text."),
          required("model", "text", "A model that a server of pgml_openai offers."),
          optional("kwargs", "jsonb", "Further members of the requests."),
        ],
      },
      pause: "New and changed rows get their vectors when you resume it.",
      loses: "The column and its vectors stay, but are no longer updated.",
    },
    "mlflow experiment": {
      about: "Collects the runs that MLflow clients log.",
      create: mlflow("POST experiments/create", required("name", "text", "As clients pass it to set_experiment.")),
      pause: "It only records what clients send.",
      loses: "Its runs, metrics and artifacts are deleted.",
    },
    "mlflow model": {
      about: "An entry of the MLflow model registry.",
      create: mlflow(
        "POST registered-models/create",
        required("name", "text", "The model."),
        optional("description", "text", "What it is for."),
      ),
      pause: "It only records what clients send.",
      loses: "Its versions are deleted. Their artifacts stay.",
    },
    graph: {
      about: "Vertices and edges for Cypher queries.",
      create: {
        name: "ag_catalog.create_graph",
        extension: "age",
        parameters: [required("graph_name", "name", "Also the name of its schema.")],
      },
      pause: "It only stores data.",
      drop: (name) => `SELECT ag_catalog.drop_graph(${literal(name)}, cascade => true)`,
      loses: "Its schema is dropped, with all vertices and edges.",
    },
  },
  Serving: {
    "api schema": {
      about: "Serves a schema by REST and GraphQL.",
      create: { name: "expose_schema", check: replacesSunset },
      pause: "It acts when a request arrives.",
      drop: by("hide_schema", "schema_name"),
      loses: "The API stops serving it. The schema and its tables stay.",
    },
    "api key": {
      about: "Lets a client use the API as a role.",
      create: { name: "create_api_key", resultHint: "Copy this key now. Only its hash is stored." },
      pause: "It acts when a request arrives.",
      drop: by("revoke_api_key"),
      loses: "Requests with this key are refused.",
    },
    "edge function": {
      about: "TypeScript that answers requests at /functions/v1.",
      create: {
        name: "deploy_function",
        check: ({ name = "" }) => replaces("the function of this name", "SELECT FROM pg_datapunk.edge_functions WHERE name = $1", name),
      },
      pause: "It acts when a request arrives.",
      drop: by("drop_function"),
      loses: "Its source is deleted, and requests for it get 404.",
    },
    volume: {
      about: "A block device that is stored in a table.",
      create: { name: "create_volume" },
      pause: "It only stores data.",
      drop: dropTable,
      loses: "Its table is dropped, with all blocks and snapshots.",
    },
    "scaling policy": {
      about: "Tells an orchestrator how many nodes are needed.",
      create: {
        name: "enable_scaling",
        check: () => replaces("the present policy", "SELECT FROM pg_datapunk.objects WHERE kind = 'scaling policy'"),
      },
      pause: "The load is not recorded, and the desired number of nodes stays as it is.",
      drop: () => `SELECT ${builtin("disable_scaling")}`,
      loses: "The recorded load stays.",
    },
  },
};

/** An extension that is built into a custom server may have further kinds. */
export const kinds = new Map(Object.values(groups).flatMap((group) => Object.entries(group)));
