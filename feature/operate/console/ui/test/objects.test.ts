import assert from "node:assert/strict";
import { once } from "node:events";
import { after, afterEach, test } from "node:test";
import { Worker } from "node:worker_threads";
import { identifier, literal } from "../src/sql";
import { launch, Node, User } from "./harness";

const markup = `<img src=x onerror=alert(1)> O'Neil "A.b" \\`;
const [table, text] = [`public.${identifier(markup)}`, literal(markup)];

// It receives webhooks and computes embeddings. It has a thread of its own, since node.sql blocks this one.
const service = new Worker(
  `const server = require("node:http").createServer(async (request, response) => {
    const { input = [] } = await require("node:stream/consumers").json(request).catch(() => ({}));
    response.end(JSON.stringify({ data: [input].flat().map((_, index) => ({ index, embedding: [1, 2] })) }));
  }).listen(0, "127.0.0.1", () => require("node:worker_threads").parentPort.postMessage(server.address().port))`,
  { eval: true },
);
const url = `http://127.0.0.1:${await once(service, "message")}`;
const browser = await launch();
const node = await Node.start();
const user = await User.open(browser, node.link);
const { page } = user;
after(() => Promise.all([browser.close(), node.stop(), service.terminate()]));
afterEach(async () => {
  const alerts = await page.getByRole("alert").allTextContents();
  await page.keyboard.press("Escape");
  assert.deepEqual([...user.faults.splice(0), ...alerts], []);
});
node.sql(`ALTER SYSTEM SET datapunk.outbound_allow = '${new URL(url).host}'`);
node.sql(`SELECT pg_reload_conf(); CREATE TABLE ${table} (id int PRIMARY KEY, day date, note text, vector real[])`);

interface Case {
  before?: string;
  fields: Record<string, string>;
  /** Whether it exists, by its feature's own account. */
  exists: string;
  /** Whether it is paused, by the same account or by that of the job runner. */
  paused?: string;
  /** While it is paused, this gives it work, which the condition detects as done. */
  work?: [give: string, done: string];
}

const any = (from: string) => `SELECT EXISTS (SELECT FROM ${from})`;
const pausedIn = (view: string) => any(`${view} WHERE state = 'paused'`);
const jobPaused = (extension: string) => `${any(`datapunk.jobs WHERE state = 'paused' AND extension = '${extension}'`)}`;
const hypertable = (name: string) => `CREATE TABLE ${name} (at timestamptz NOT NULL); SELECT create_hypertable('${name}', 'at')`;

const cases: Record<string, Case> = {
  sink: {
    fields: { Name: markup, Source: table, URL: url },
    exists: any(`datapunk.sinks WHERE name = ${text} UNION ALL SELECT FROM pg_replication_slots`),
    paused: pausedIn("datapunk.sinks"),
  },
  "change feed": { fields: { Source: table }, exists: any("datapunk_sink.sinks UNION ALL SELECT FROM pg_replication_slots") },
  "iceberg table": {
    fields: { Source: table, Location: `${node.directory}/lake`, Schedule: "1 hour" },
    exists: any("datapunk.iceberg_tables"),
    paused: jobPaused("datapunk_iceberg"),
  },
  queue: { fields: { "Queue name": "Mail" }, exists: "SELECT to_regclass('pgmq.q_mail') IS NOT NULL" },
  topic: {
    fields: { Name: '"A <b>topic"' },
    exists: `SELECT to_regclass('"A <b>topic"') IS NOT NULL`,
    paused: jobPaused("datapunk_topic"),
  },
  "cron job": {
    fields: { "Job name": markup, Schedule: "0 3 * * *", Command: "SELECT 'a'" },
    exists: any(`cron.job WHERE jobname = ${text}`),
    paused: jobPaused("pg_cron"),
  },
  workflow: { fields: { Name: markup }, exists: any(`datapunk.workflows WHERE name = ${text}`), paused: pausedIn("datapunk.workflows") },
  alert: { fields: { Name: markup }, exists: any(`datapunk.alerts WHERE name = ${text}`), paused: pausedIn("datapunk.alerts") },
  "timescaledb job": {
    before: "CREATE PROCEDURE chore(job int, config jsonb) BEGIN ATOMIC END",
    fields: { Proc: "public.chore", "Schedule interval": "1 hour" },
    exists: any("timescaledb_information.jobs WHERE proc_name = 'chore'"),
    paused: jobPaused("timescaledb"),
  },
  "saved query": { fields: { Name: markup, Query: "SELECT 1" }, exists: any(`datapunk.saved_queries WHERE name = ${text}`) },
  dashboard: { fields: { Name: markup }, exists: any(`datapunk.dashboards WHERE name = ${text}`) },
  migration: {
    before: `CREATE TABLE account AS SELECT g AS id, g AS cents FROM generate_series(1, 2000) g; ALTER TABLE account ADD PRIMARY KEY (id);
      ALTER DATABASE postgres SET pgroll.batch_size = 1; ALTER DATABASE postgres SET pgroll.batch_delay = 1000`,
    fields: {
      Migration: `{"name": "v2", "operations": [{"alter_column": {"table": "account", "column": "cents", "type": "bigint", "up": "cents", "down": "cents"}}]}`,
    },
    exists: any("pgroll.history UNION ALL SELECT FROM pg_trigger WHERE tgrelid = 'account'::regclass"),
    paused: jobPaused("pgroll"),
  },
  expectation: { fields: { Target: table, Name: markup, Condition: "id > 0" }, exists: any(`pg_trigger WHERE tgname = ${text}`) },
  "quality check": {
    fields: { Name: markup, Query: `SELECT id FROM ${table} WHERE id = 2`, Schedule: "1 second" },
    exists: any("datapunk.quality_checks"),
    paused: jobPaused("datapunk_quality"),
    work: [`INSERT INTO ${table} VALUES (2)`, any("datapunk.quality_checks WHERE status = 'failed'")],
  },
  contract: {
    fields: { Name: markup, Definition: "schema: [{name: account, properties: [{name: id}]}]" },
    exists: any("datapunk_contract.contracts"),
  },
  "retention policy": {
    fields: { Relation: table, "Drop after": "1 year", "Time column": "day", "Schedule interval": "1 second" },
    exists: any("datapunk_compliance.policies"),
    paused: jobPaused("datapunk_compliance"),
    work: [`INSERT INTO ${table} VALUES (3, '2001-01-01')`, `SELECT count(*) = 0 FROM ${table} WHERE id = 3`],
  },
  "tiering policy": {
    before: hypertable("cold"),
    fields: { Relation: "cold", After: "1 year", Tablespace: "pg_default" },
    exists: any("datapunk.tiering_policies"),
    paused: jobPaused("datapunk_tiering"),
  },
  "timescaledb policy": {
    before: hypertable("readings"),
    fields: { Relation: "readings", "Drop after": "1 year" },
    exists: any("timescaledb_information.jobs WHERE hypertable_name = 'readings'"),
    paused: jobPaused("timescaledb"),
  },
  "legal hold": {
    fields: { Name: markup, "Subject table": table, Key: "2" },
    exists: any("datapunk.legal_holds WHERE released_at IS NULL"),
  },
  model: {
    before: "CREATE VIEW samples AS SELECT x::real, 2 * x::real AS y FROM generate_series(1, 20) x",
    fields: { "Project name": markup, Task: "regression", "Relation name": "samples", "Column to predict": "y" },
    exists: any(`pgml.projects WHERE name = ${text}`),
  },
  "embedding column": {
    before: `CREATE EXTENSION IF NOT EXISTS pgml; CREATE SERVER ai FOREIGN DATA WRAPPER pgml_openai OPTIONS (url '${url}', models 'm')`,
    fields: { Relation: table, "Column name": "vector", "Source columns": "id, note", Model: "m" },
    exists: any("pgml.embeddings"),
    paused: pausedIn("pgml.embeddings"),
    work: [`INSERT INTO ${table} VALUES (4, NULL, 'new')`, `SELECT vector IS NOT NULL FROM ${table} WHERE id = 4`],
  },
  "mlflow experiment": { fields: { Name: markup }, exists: any(`mlflow.experiments WHERE name = ${text}`) },
  "mlflow model": { fields: { Name: "O'Neil <b>" }, exists: any("mlflow.registered_models") },
  graph: { fields: { "Graph name": "Social" }, exists: `SELECT to_regnamespace('"Social"') IS NOT NULL` },
  "api schema": { fields: { "Schema name": "public" }, exists: any("datapunk.api_schemas") },
  "api key": { fields: { Name: markup, "Role name": "pg_monitor" }, exists: any(`datapunk.api_keys WHERE name = ${text}`) },
  "edge function": { fields: { Name: "f", Files: '{"index.ts": ""}' }, exists: any("datapunk.edge_functions") },
  volume: { fields: { Name: '"A disk"', Size: "1MB" }, exists: `SELECT to_regclass('"A disk"') IS NOT NULL` },
  "scaling policy": {
    fields: { "Min nodes": "3", "Max nodes": "5" },
    exists: any("datapunk_scaling.policy"),
    paused: jobPaused("datapunk_scaling"),
  },
};

const rowOf = (kind: string) => new RegExp(`^${kind}`);
const not = (condition: string) => `SELECT NOT (${condition})`;

const open = (who: User, kind: string) => who.page.locator(`button[data-kind="${kind}"], button:text-is("Create ${kind}")`).click();

async function create(who: User, kind: string, fields: Record<string, string>) {
  await open(who, kind);
  const form = who.page.locator("dialog form");
  await form.waitFor();
  if (await form.locator("summary").count()) await form.locator("summary").click();
  await who.submit(fields);
  await who.page.waitForFunction(() => !document.querySelector("dialog form") || document.querySelector("dialog [role=alert]"));
  assert.deepEqual(await who.page.getByRole("alert").allTextContents(), []);
  await who.page.keyboard.press("Escape");
}

test("the page offers every kind that the server has, and this file tests each", async () => {
  await user.visit("Objects");
  await user.inspect("objects-empty");
  const known = (condition: string) => node.sql(`SELECT kind FROM datapunk.object_kinds WHERE ${condition}`).split("\n").sort();
  const offered = await page.locator(".kinds button").evaluateAll((all) => all.map((b) => b.dataset.kind));
  assert.deepEqual(offered.sort(), known("true"));
  assert.deepEqual(Object.keys(cases).sort(), known("kind <> 'pipeline'")); // pipelines.test.ts has that
  const pausable = Object.keys(cases).filter((kind) => cases[kind]?.paused);
  assert.deepEqual(pausable.sort(), known("pausable AND kind <> 'pipeline'"));
});

for (const [kind, { before, fields, exists, paused, work }] of Object.entries(cases))
  test(`${kind}: create, ${paused ? "pause, resume, " : ""}drop`, async () => {
    if (before) node.sql(before);
    await create(user, kind, fields);
    await node.until(exists);
    if (paused) {
      await user.act("Pause", {}, rowOf(kind));
      await node.until(paused);
      if (work) assert.equal(node.sql(`${work[0]}; SELECT pg_sleep(1.3); ${work[1]}`), "f");
      await user.act("Resume", {}, rowOf(kind));
      await node.until(not(paused));
      if (work) await node.until(work[1]);
    } else await user.row(rowOf(kind)).getByText("Nothing to pause").waitFor();
    await user.act("Drop", {}, rowOf(kind));
    await node.until(not(exists));
    await user.row(rowOf(kind)).waitFor({ state: "detached" });
  });

test("a form suggests tables and columns, and hides secrets", async () => {
  await open(user, "retention policy");
  const suggested = (value: string) => page.locator(`datalist option[value=${JSON.stringify(value)}]`).waitFor({ state: "attached" });
  await page.getByLabel("Relation").fill("ACC");
  await suggested("public.account");
  await page.getByLabel("Relation").fill("account");
  await page.getByLabel("Time column").focus();
  await suggested("cents");
  await user.inspect("objects-form");
  await page.keyboard.press("Escape");
  await open(user, "sink");
  await page.getByLabel("URL").fill("https://app:hunter2@example.com/hook?token=hunter3");
  assert.match((await page.locator("dialog pre").textContent()) ?? "", /'https:\/\/app:•+@example.com\/hook\?token=•+'/);
});

test("a workflow gets its steps by form, and the other pages have the same buttons", async () => {
  await user.visit("Workflows");
  await create(user, "workflow", { Name: markup });
  await user.act("Add step", { Name: "first", SQL: "SELECT 41" }, markup);
  await user.act("Add step", { Name: "second", SQL: "INSERT INTO account VALUES (0, ($1->>'first')::int + 1)", After: "first" }, markup);
  await user.row("first, second").waitFor();
  await user.act("Start", {}, markup);
  await node.until("SELECT cents = 42 FROM account WHERE id = 0");

  await user.visit("Queues");
  await create(user, "queue", { "Queue name": "Outbox" });
  await create(user, "topic", { Name: "clicks" });
  await user.act("Pause", {}, "clicks");
  await node.until(jobPaused("datapunk_topic"));
  await user.inspect("objects-queues");
  await user.act("Drop", {}, "outbox");
  assert.equal(node.sql("SELECT count(*) FROM pgmq.meta"), "0");

  await user.visit("Jobs");
  await create(user, "cron job", { "Job name": "nightly", Schedule: "0 3 * * *", Command: "ANALYZE account" });
  await user.act("Pause", {}, "nightly");
  assert.equal(node.sql("SELECT active FROM cron.job"), "f");
  await user.inspect("objects-jobs");
  await user.act("Drop", {}, "nightly");
  assert.equal(node.sql("SELECT count(*) FROM cron.job"), "0");

  node.sql(
    `SELECT datapunk.add_retention_policy(${literal(table)}, '1 year', 'day'), datapunk.add_expectation('account', 'positive', 'id >= 0')`,
  );
  await user.visit("Objects");
  await user.row("column day of table").waitFor();
  await user.inspect("objects");
  await user.row(rowOf("retention policy")).getByRole("button", { name: "Definition" }).click();
  await page.locator("dialog pre").getByText("define_object").waitFor();
  await user.inspect("objects-definition");
  await page.keyboard.press("Escape");
  await page.setViewportSize({ width: 375, height: 700 });
  await user.inspect("objects-narrow");
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 375);
});

test("an ordinary role manages its own objects, and is told what it may not do", async () => {
  node.sql(`CREATE ROLE ann LOGIN; CREATE TABLE own (day date); ALTER TABLE own OWNER TO ann; GRANT EXECUTE ON FUNCTION datapunk.console_link TO ann;
    SELECT datapunk.grant_object('workflow', ${text}, 'USAGE', 'ann')`);
  const token = node.sql("SET SESSION AUTHORIZATION ann; SELECT datapunk.console_link()");
  const ann = await User.open(browser, new URL(token, node.link).href);
  await ann.visit("Objects");
  await ann.act("Pause", {}, rowOf("workflow"));
  assert.equal(node.sql(pausedIn("datapunk.workflows")), "t");
  assert.equal(await ann.page.locator("tbody tr").count(), 1);
  await create(ann, "retention policy", { Relation: "own", "Drop after": "1 year", "Time column": "day" });
  await ann.act("Pause", {}, rowOf("retention policy"));
  await node.until(jobPaused("datapunk_compliance"));
  await ann.act("Drop", {}, rowOf("retention policy"));
  await ann.row(rowOf("workflow")).getByRole("button", { name: "Drop" }).click();
  await ann.submit();
  await ann.page.getByRole("alert").getByText("42501").waitFor();
  for (const title of ["Pipelines", "Jobs", "Queues", "Workflows"]) {
    await ann.visit(title);
    assert.deepEqual([...ann.faults, ...(await ann.page.getByRole("alert").allTextContents())], []);
  }
});
