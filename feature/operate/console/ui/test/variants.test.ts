// Forms that need a second node, or that are a further variant of a kind.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { launch, Node, User } from "./harness";

const browser = await launch();
const source = await Node.start("-c", "wal_level=logical");
const { host, hostname, port } = new URL(source.link);
const node = await Node.start("-c", `datapunk.outbound_allow=${host}`);
const user = await User.open(browser, node.link);
after(() => Promise.all([browser.close(), node.stop(), source.stop()]));
afterEach(() => assert.deepEqual(user.faults.splice(0), []));

test("TimescaleDB's compression and refresh policies", async () => {
  node.sql(`CREATE EXTENSION timescaledb; CREATE TABLE m (at timestamptz NOT NULL, v int); SELECT create_hypertable('m', 'at');
    ALTER TABLE m SET (timescaledb.compress);
    CREATE MATERIALIZED VIEW daily WITH (timescaledb.continuous) AS SELECT time_bucket('1 day', at), sum(v) FROM m GROUP BY 1`);
  await user.visit("Objects");
  const variants = {
    Compression: { Hypertable: "m", "Compress after": "7 days" },
    Refresh: { "Continuous aggregate": "daily", "Start offset": "30 days", "End offset": "1 day", "Schedule interval": "1 hour" },
  };
  for (const [variant, fields] of Object.entries(variants)) {
    await user.page.locator('button[data-kind="timescaledb policy"]').click();
    await user.page.getByRole("dialog").getByRole("button", { name: variant }).click();
    await user.submit(fields);
    await user.row(`policy_${variant}`).waitFor();
    await user.page.keyboard.press("Escape");
  }
  for (const [i, row] of [/^timescaledb policy.*compression/, /^timescaledb policy.*refresh/].entries()) {
    await user.act("Pause", {}, row);
    await node.until("SELECT count(*) = 1 FROM timescaledb_information.jobs WHERE job_id >= 1000 AND NOT scheduled");
    await user.act("Drop", {}, row);
    await node.until(`SELECT count(*) = ${1 - i} FROM timescaledb_information.jobs WHERE job_id >= 1000`);
  }
});

test("a whole schema of another database is followed", async () => {
  source.sql(`CREATE SCHEMA shop; CREATE TABLE shop.a (id int PRIMARY KEY); CREATE TABLE shop."B b" (id int PRIMARY KEY);
    INSERT INTO shop.a VALUES (1)`);
  await user.visit("Pipelines");
  await user.click("Create pipeline");
  await user.click("Database");
  await user.click("Connect PostgreSQL");
  await user.page.getByText("More options").click();
  await user.submit({ Name: "Old shop", Host: hostname, Port: port, Database: "postgres", User: "postgres", "Remote schema": "shop" });
  await user.page.getByRole("dialog").waitFor({ state: "detached" });
  await user.click("Follow a whole schema");
  await user.page.getByLabel("Source", { exact: true }).focus();
  const suggested = user.page.locator('datalist option[value*="Old shop"]');
  await user.submit({ Name: "shop", Source: (await suggested.getAttribute("value")) ?? "" });
  await user.row("B b").waitFor();
  source.sql(`INSERT INTO shop."B b" VALUES (2)`);
  await node.until(`SELECT EXISTS (SELECT FROM a, "B b")`);
  await user.act("Pause");
  await user.act("Drop");
  await source.until("SELECT count(*) = 0 FROM pg_replication_slots");
});
