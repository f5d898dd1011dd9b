// The tests are one user's way through the console, and build on each other.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { identifier, literal } from "../src/sql";
import { launch, Node, User } from "./harness";

const browser = await launch();
const node = await Node.start();
const user = await User.open(browser, node.link);
const { page } = user;
after(() => Promise.all([browser.close(), node.stop()]));
afterEach(async () => {
  await page.keyboard.press("Escape");
  assert.deepEqual(user.faults.splice(0), []);
});

const markup = `<img src=x onerror="f('\\')">`;

async function openTable(name: string) {
  await user.visit("Tables");
  await page.getByRole("link", { name, exact: true }).click();
}

async function exported(format: string) {
  const [download] = await Promise.all([page.waitForEvent("download"), user.click(format)]);
  return download.path();
}

test("every page works in an empty database, and Health misses a backup", async () => {
  for (const title of await user.pages()) {
    await user.visit(title);
    await user.inspect(`empty-${title.toLowerCase()}`);
    user.faults.push(...(await page.getByRole("alert").allTextContents()));
  }
  await user.visit("Health");
  await user.row("There is no backup").waitFor();
  await user.visit("Overview");
});

test("a dropped file becomes a table, a chart and a dashboard", async () => {
  await user.inspect("welcome");
  const lines = Array.from({ length: 270 }, (_, i) => {
    const day = new Date(Date.UTC(2026, 0, 1 + Math.floor(i / 3))).toISOString().slice(0, 10);
    return `${day};${["North", "South", "West"][i % 3]};${Math.round(300 + 90 * (i % 3) + i + 70 * Math.sin(i / 3.4) + ((i * i) % 61))},50`;
  });
  await user.drop("Sales.csv", ["\uFEFFday;region;revenue", ...lines, "<img src=x onerror=f()>;too;many;values"].join("\r\n"));
  await page.getByRole("cell", { name: "300.50" }).waitFor();
  assert.equal(node.sql("SELECT to_regclass('sales')"), "");
  await user.inspect("import-preview");
  await user.click("Import");
  await user.see("Loaded 270 rows into sales");
  await user.row(/^272.*too;many/s).waitFor();
  await user.inspect("import-done");
  await user.click("Chart");
  await page.getByRole("img", { name: "Chart of revenue by day" }).hover();
  await page.locator(".u-legend").getByText("2026-02-").waitFor();
  await user.act("Pin to dashboard", { Name: "Revenue by day" });
  await page.getByLabel("By", { exact: true }).selectOption("region");
  await page.getByLabel("Type").selectOption("bar");
  await user.act("Pin to dashboard", { Name: "Revenue by region" });
  await user.visit("Dashboards");
  await page.getByRole("img", { name: "Chart of revenue by region" }).waitFor();
});

test("rows are edited without overwriting another's change", async () => {
  await openTable("sales");
  await user.act("Add primary key");
  await user.see("Double-click a value");
  await user.inspect("rows");
  await page.getByRole("grid").press("Shift+Enter");
  await user.inspect("row-dialog");
  assert.equal(await page.locator(":focus").getAttribute("aria-label"), "day");
  node.sql("UPDATE sales SET region = 'East' WHERE id = 1");
  await user.submit({ region: "lost" });
  await user.see("No row was affected");
  await user.click("Cancel");
  await user.row("East").getByRole("rowheader").click();
  await user.submit({ region: markup });
  await user.row(markup).getByRole("rowheader").click();
  assert.equal(node.sql("SELECT region FROM sales WHERE id = 1"), markup);
  await user.click("Delete");
  await user.act("Add row", { day: "2026-01-01", region: "North", revenue: "300" });
  assert.equal(node.sql("SELECT count(*), min(id), max(id) FROM sales"), "270|2|271");
  await user.click("Structure");
  await user.see("USING btree (id)");
  await user.inspect("structure");
});

test("the row form handles defaults, line ends and a key of a composite type", async () => {
  node.sql(`CREATE TYPE pair AS (a int, b int);
    CREATE TABLE notes (key pair PRIMARY KEY DEFAULT (1, 2), body text DEFAULT E'a\\r\\nb')`);
  await openTable("notes");
  await user.click("Add row");
  await page.getByLabel("key", { exact: true }).fill("mistake");
  await user.submit({ key: "" });
  await user.row("(1,2)").getByRole("rowheader").click();
  node.sql("ALTER TABLE notes RENAME body TO other");
  await user.submit({ body: "lost" });
  await user.see("does not exist");
  node.sql("ALTER TABLE notes RENAME other TO body");
  await user.submit({ body: "a\nchanged" });
  await user.row("changed").waitFor();
  assert.equal(node.sql("SELECT body FROM notes"), "a\r\nchanged");
});

test("Cancel stops a waiting statement, and an import outlasts its page", async () => {
  const waiters = (count: number) => node.until(`SELECT count(*) = ${count} FROM pg_stat_activity WHERE wait_event_type = 'Lock'`);
  const blocker = await node.session("BEGIN; LOCK notes IN SHARE MODE; SELECT pg_backend_pid()");
  await user.click("Drop");
  await user.submit();
  await waiters(1);
  await user.click("Cancel");
  await waiters(0);
  await user.drop("notes.csv", 'key,body\n"(3,4)",new\n');
  await user.click("Import");
  await waiters(1);
  await user.visit("Sessions");
  await user.visit("Import");
  assert.ok(await page.getByRole("button", { name: "Import", exact: true }).isDisabled());
  node.sql(`SELECT pg_terminate_backend(${blocker})`);
  await user.see("Loaded 1 row into notes");
  assert.equal(node.sql("SELECT count(*) FROM notes; DROP TABLE notes"), "2");
});

test("a link does not run another role's view", async () => {
  node.sql("CREATE ROLE author; CREATE VIEW theirs AS SELECT 1; ALTER VIEW theirs OWNER TO author");
  await openTable("theirs");
  await page.getByRole("button", { name: "Structure", pressed: true }).waitFor();
  node.sql("DROP VIEW theirs");
});

test("a blocking session is found and ended", async () => {
  const blocker = await node.session("BEGIN; UPDATE sales SET revenue = 0 WHERE id = 2 RETURNING pg_backend_pid()");
  const waiter = node.session(`UPDATE sales SET revenue = revenue WHERE id = 2 RETURNING revenue > 0 /* ${markup} */`);
  await user.visit("Sessions");
  await user.row(`waiting for ${blocker}`).waitFor();
  await user.inspect("blocking");
  await user.act("End session", {}, `${blocker} blocking`);
  assert.equal(await waiter, "t");
});

test("a dropped table is restored", async () => {
  const before = node.sql("TABLE sales ORDER BY id");
  await user.visit("Backups");
  await user.act("Set history");
  await openTable("sales");
  await user.act("Drop");
  await user.see("no tables yet");
  await user.visit("Backups");
  await user.act("Restore dropped table");
  assert.equal(node.sql("TABLE sales ORDER BY id"), before);
  await user.act("Set archive", { Target: `${node.directory}/archive` });
  await user.see("Every commit is archived");
  await user.act("Back up now");
});

test("the editor completes, explains, cancels and keeps a transaction", async () => {
  await user.visit("Query");
  const editor = page.getByRole("textbox", { name: "SQL" });
  await editor.fill("SELECT * FROM sales AS s WHERE s");
  await editor.pressSequentially(".rev");
  await page.getByRole("listbox").getByRole("option", { name: "revenue" }).click();
  await editor.pressSequentially(" > 0");
  await editor.press("Control+Enter");
  await user.see("270 rows in");
  await user.run("SELECT '😀';\nSELECT nothing;\nDROP TABLE sales");
  await user.see("Failed at line 2, after 1 successful statement");
  await user.run("DELETE FROM sales WHERE day IN (SELECT day FROM sales GROUP BY 1 HAVING sum(revenue) > 900)", "Explain analyze");
  await user.row(/Seq Scan on sales.*270/).waitFor();
  await user.inspect("plan");
  await user.run("SELECT 1; COMMIT; DELETE FROM sales", "Explain");
  await user.see("only one statement");

  await user.run("BEGIN; DELETE FROM sales");
  await user.see("open transaction");
  await editor.fill("DO $$ BEGIN RAISE NOTICE 'step %', 1; PERFORM pg_sleep(600); END $$");
  await user.click("Run");
  await user.see("step 1");
  await user.click("Cancel");
  await user.see("failed transaction");
  await user.inspect("error");
  await user.click("Roll back");
  assert.equal(node.sql("SELECT count(*) FROM sales"), "270");
  await user.click("History");
  await user.row("s.revenue").getByRole("button", { name: "Open" }).click();
  assert.match(await editor.innerText(), /s.revenue > 0/);

  await user.run(
    "SELECT day, sum(revenue) AS revenue,\n       avg(sum(revenue)) OVER (ORDER BY day ROWS 6 PRECEDING) AS weekly_average\nFROM sales\nGROUP BY day",
  );
  await user.click("Chart");
  await page.getByRole("checkbox", { name: "revenue" }).check();
  await user.inspect("chart");
});

test("geometries are drawn", async () => {
  node.sql("CREATE EXTENSION postgis");
  await user.run(
    "SELECT '<b>' AS name, unnest(ARRAY['POINT(1 1)', 'LINESTRING(0 3,6 1)', 'POLYGON((2 0,5 0,4 3,2 0))']::geometry[]) AS shape",
  );
  await user.click("Map");
  const map = page.getByRole("img", { name: "Map of shape" });
  assert.equal(await map.locator("path").count(), 3);
  assert.equal(await map.locator("title").first().textContent(), "name: <b>");
  await user.inspect("map");
  node.sql("DROP EXTENSION postgis");
});

test("changing the database ends a session's first statement", async () => {
  const sleepers = "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'";
  await user.run("CREATE DATABASE other");
  await page.getByLabel("Database", { exact: true }).selectOption("other");
  await page.getByRole("textbox", { name: "SQL" }).fill("SELECT pg_sleep(600)");
  await user.click("Run");
  await node.until(`SELECT (${sleepers}) = 1`);
  await page.getByLabel("Database", { exact: true }).selectOption("postgres");
  await node.until(`SELECT (${sleepers}) = 0`);
});

test("the grid scrolls through a million rows", async () => {
  await user.run("SELECT n, 'row ' || n AS text FROM generate_series(1, 1000000) n");
  const grid = page.getByRole("grid");
  await grid.evaluate((element) => element.scrollTo({ top: (element.scrollHeight - element.clientHeight) / 2 }));
  await user.see("row 500000");
  await grid.press("End");
  await user.see("row 1000000");
  assert.ok((await grid.getByRole("row").count()) < 50);
  await user.inspect("grid");
});

test("the grid renders only the columns in view", async () => {
  await user.run(`SELECT ${Array.from({ length: 500 }, (_, i) => `${i} AS c${i}`)}`);
  await page.getByRole("grid").evaluate((element) => element.scrollTo({ left: element.scrollWidth }));
  await page.getByRole("gridcell", { name: "499" }).waitFor();
  assert.ok((await page.getByRole("gridcell").count()) < 60);
});

test("exported formulas stay text", async () => {
  await user.run(`SELECT '=1+1' AS "@name", -5 AS n`);
  assert.equal(readFileSync(await exported("CSV"), "utf8"), `\uFEFF"'@name","n"\r\n"'=1+1",-5\r\n`);
  const sheet = execFileSync("unzip", ["-p", await exported("XLSX"), "xl/*"], { encoding: "utf8" });
  assert.match(sheet, /<t[^>]*>=1\+1<\/t>/);
  assert.doesNotMatch(sheet, /<f[ >]/);
});

test("a used link is refused, and a role has only its privileges", async () => {
  await user.visit("Roles");
  await user.act("Create role", { Name: markup, Password: "it's secret" });
  const guest = await User.open(browser, node.link);
  await guest.see("this link has been used");
  await guest.inspect("login");
  await guest.submit({ Role: markup, Password: "it's secret" });
  await guest.page.getByRole("heading", { name: "Overview" }).waitFor();
  await guest.visit("Query");
  await guest.run("TABLE sales");
  await guest.see("permission denied for table sales");
  await user.act("Grant", { Table: "sales" }, markup);
  await guest.run("TABLE sales");
  await guest.see("270 rows in");
  await user.act("Revoke", {}, "TABLE public.sales");
  for (const name of await guest.pages()) {
    await guest.visit(name);
    for (const text of await guest.page.getByRole("alert").allTextContents()) assert.match(text, /42501/, name);
  }
  await guest.visit("Dashboards");
  await guest.see("Nothing is saved yet");
  await guest.page.getByRole("button", { name: "Log out" }).click();
  await guest.see("No password?");
  await guest.page.goto(node.command("console"));
  await guest.page.getByRole("button", { name: "Log out postgres" }).waitFor();
  assert.deepEqual(guest.faults, []);
  await guest.page.close();
});

test("a setting is changed and reverted, and an alert fires", async () => {
  await user.visit("Settings");
  await page.getByRole("searchbox").fill("lock_timeout");
  await user.act("Change", { Value: "7s" }, /^lock_timeout/);
  await user.row("7s").waitFor();
  await user.click("History");
  await user.act("Revert", {}, "lock_timeout");
  assert.equal(node.sql("SHOW lock_timeout"), "0");
  await user.inspect("settings-history");
  await user.visit("Alerts");
  await user.act("Create alert", { Name: markup, Query: "SELECT day FROM sales WHERE revenue < 310" });
  await user.row("firing").waitFor();
});

test("index advice is applied, and a resource group is made", async () => {
  node.sql(`CREATE TABLE visit AS SELECT g AS id, g AS page FROM generate_series(1, 50000) g;
    CREATE INDEX first ON visit (id); CREATE INDEX second ON visit (id); ANALYZE visit`);
  node.sql("ALTER SYSTEM SET datapunk.auto_index = recommend");
  node.sql("SELECT pg_reload_conf()");
  await node.until("SELECT current_setting('datapunk.auto_index') = 'recommend'");
  node.sql("SELECT id FROM visit WHERE page = 7;".repeat(50));
  await user.visit("Tuning");
  await user.row("(page)").waitFor();
  await user.inspect("tuning");
  await user.act("Create index", {}, "(page)");
  await user.act("Drop index", {}, "duplicate");
  await node.until("SELECT array_agg(indexname ORDER BY indexname) = '{first,visit_page_idx}' FROM pg_indexes WHERE tablename = 'visit'");
  node.sql("DROP TABLE visit");
  await user.visit("Resources");
  await user.act("Create group", { Name: "reports", "CPU share in percent": "20" });
  await user.act("Change", { Memory: "1GB" });
  await node.until("SELECT cpu_share = 20 AND max_memory = 2 ^ 30 FROM datapunk.resource_groups");
});

test("a branch is compared and merged, and its conflict resolved", async () => {
  node.sql("CREATE TABLE price (id int PRIMARY KEY, amount int); INSERT INTO price VALUES (1, 10), (2, 20)");
  await user.visit("Branches");
  await user.act("Create branch", { Name: "trial" });
  await user.row("postgres/trial").waitFor();
  node.sql(`UPDATE price SET amount = 11 WHERE id = 1;
    \\connect postgres/trial
    UPDATE price SET amount = amount + 77; ALTER TABLE price ADD note text`);
  await page.getByRole("link", { name: "trial", exact: true }).click();
  await user.click("Show rows");
  await user.see("97");
  await user.see("note text");
  await user.inspect("branch-changes");
  await user.visit("Branches");
  await user.act("Merge", {}, "trial");
  await user.click("Show rows");
  await user.see("87");
  await user.inspect("branch-conflicts");
  await user.act("Take theirs");
  await user.act("Commit", { Message: markup });
  await user.see("There are no conflicts");
  assert.equal(node.sql("SELECT array_agg(amount ORDER BY id), count(note) FROM price"), "{87,97}|0");
  await user.act("Delete", {}, "trial");
});

test("a column is found, traced, and its change undone", async () => {
  node.sql("CREATE VIEW gross AS SELECT id, amount * 1.2 AS total FROM price; COMMENT ON COLUMN price.amount IS 'Net of tax'");
  await user.visit("Catalog");
  await page.getByRole("searchbox").fill("tax");
  await page.keyboard.press("Enter");
  await user.row("Net of tax").getByRole("link").click();
  await page.getByLabel("Lineage graph").getByText("total").waitFor();
  await user.inspect("lineage");
  await user.visit("Schema history");
  await user.act("Undo", {}, "Net of tax");
  await node.until("SELECT col_description('price'::regclass, 2) IS NULL");
  await user.click("Lint");
  await user.row("Require").waitFor();
  await user.inspect("lint");
});

test("a schema is exposed, and tried with a new key", async () => {
  node.sql(`CREATE ROLE web; CREATE SCHEMA shop AUTHORIZATION web CREATE TABLE item (id int PRIMARY KEY); INSERT INTO shop.item VALUES (4711);
    CREATE EXTENSION pg_graphql`);
  await user.visit("API");
  await user.act("Expose schema", { Schema: "shop" });
  await user.click("Create key");
  await page.getByRole("dialog").getByLabel("Name").fill("site");
  await page.getByRole("dialog").getByLabel("Role").fill("web");
  await page.keyboard.press("Enter");
  const key = (await page.getByText(/dp_[\w-]{43}/).innerText()).match(/dp_[\w-]{43}/)?.[0] ?? "";
  await page.keyboard.press("Escape");
  await page.getByLabel("API key").fill(key);
  await page.getByLabel("Path").fill("item");
  await user.click("Send");
  await page.getByLabel("Response").getByText("4711").waitFor();
  await user.inspect("api");
  await user.click("GraphQL");
  await user.click("Send");
  await page.getByLabel("Response").getByText("__typename").waitFor();
  await user.act("Revoke", {}, "site");
  await user.click("Send");
  await page.getByLabel("Response").getByText("Invalid API key").waitFor();
});

test("a failed workflow run is drawn and retried", async () => {
  node.sql(`CREATE EXTENSION pgmq; SELECT datapunk.create_topic('clicks'), datapunk.create_workflow('billing');
    SELECT datapunk.add_step('billing', 'list', 'SELECT ARRAY[1, 2, 3]'), datapunk.add_step('billing', 'wait', sleep => '0', after => '{list}');
    SELECT datapunk.add_step('billing', 'charge', 'INSERT INTO clicks VALUES ($1)', for_each => 'list');
    SELECT datapunk.add_step('billing', 'notify', 'SELECT pgmq.send(''mail'', $1)', after => '{charge,wait}', retries => 0)`);
  await user.visit("Workflows");
  await user.act("Start", {}, "billing");
  await page.getByRole("link", { name: "Run 1" }).click();
  await page.getByLabel("Graph of the run").getByText("failed").waitFor();
  await user.inspect("workflow");
  node.sql("SELECT pgmq.create('mail')");
  await user.act("Retry", {}, "billing");
  await node.until("SELECT state = 'succeeded' FROM datapunk.workflow_runs");
  await user.visit("Queues");
  await user.row("mail").waitFor();
  await user.row("clicks").waitFor();
  await user.inspect("queues");
});

test("a model's curves and drift are shown, and another version is deployed", async () => {
  await user.visit("Models");
  await user.act("Install pgml");
  node.sql(`CREATE TABLE churn AS SELECT g % 60 AS age, g % 7 AS calls, g % 60 + hashint4(g) % 20 > 30 AS gone FROM generate_series(1, 2000) g;
    SELECT pgml.train('churn', 'classification', 'churn', 'gone', 'lightgbm'); SELECT pgml.train('churn', automatic_deploy => false);
    SELECT count(pgml.log_prediction('churn', ARRAY[age + 25, calls], ctid::text)) FROM churn;
    SELECT count(pgml.log_actual('churn', ctid::text, gone::text)) FROM churn`);
  await page.reload();
  await page.getByRole("link", { name: "churn" }).click();
  await user.row("drifted").getByText("age").waitFor();
  await page.locator("canvas").nth(2).waitFor();
  await user.inspect("model");
  await user.act("Deploy", {}, "linear");
  await user.see("nothing to compare");
});

test("audit records are verified, a control is repaired, and rows are held", async () => {
  await user.visit("Audit");
  await user.act("Install pgaudit");
  await user.see("There are none");
  node.sql(`SET pgaudit.log_destination = 'table'; SET pgaudit.log = ddl; CREATE TABLE person (id int PRIMARY KEY);
    INSERT INTO person VALUES (1), (2); SELECT datapunk.erase_subject('person', 2)`);
  await user.visit("Compliance");
  await user.row("public.person").waitFor();
  await page.getByLabel("Framework").selectOption("HIPAA");
  await user.row("Idle sessions").waitFor();
  await user.act("Repair", {}, "The ends of sessions are logged");
  await node.until("SELECT current_setting('log_disconnections') = 'on'");
  await user.act("Place hold", { Name: markup, Table: "person", Key: "1" });
  await user.row(markup).waitFor();
  await user.inspect("compliance");
  await user.act("Release", {}, markup);
  await user.see("No rows are held");
  node.sql("DROP TABLE person");
  await user.visit("Audit");
  await user.row("CREATE TABLE person").first().waitFor();
  await user.click("Verify chain");
  await page.getByRole("cell", { name: "ok", exact: true }).waitFor();
  await user.inspect("audit");
});

test("every page works in both themes and on a narrow screen, and shows markup as text", async () => {
  const [name, text] = [identifier(markup), literal(markup)];
  mkdirSync(`${node.directory}/in`);
  writeFileSync(`${node.directory}/in/a.csv`, "id,name\n1,tea\n");
  node.sql(`CREATE TABLE products (id int PRIMARY KEY, name text); CREATE TABLE ${name} (${name} text PRIMARY KEY);
    CREATE TABLE items (sale bigint REFERENCES sales, product int REFERENCES products, label text REFERENCES ${name}); CREATE INDEX ON items (product);
    INSERT INTO ${name} VALUES (${text}); COMMENT ON TABLE ${name} IS ${text}; DO $$ BEGIN RAISE LOG '%', ${text}; END $$;
    CREATE EXTENSION pg_cron; SELECT cron.schedule(${text}, '0 3 * * *', 'ANALYZE');
    SELECT datapunk.create_pipeline(${text}, '${node.directory}/in/*', 'products')`);
  await openTable(markup);
  await user.row(markup).waitFor();
  await user.click("Chart");
  await user.act("Pin to dashboard", { Name: markup });
  for (const title of await user.pages()) {
    await user.visit(title);
    await user.inspect(`page-${title.toLowerCase()}`);
    const clipped = await page
      .locator(".scroll:has(> .report)")
      .evaluateAll((all) => all.filter((e) => e.scrollWidth > e.clientWidth).length);
    if (clipped) user.faults.push(`${title}: a table is wider than the page`);
    user.faults.push(...(await page.getByRole("alert").allTextContents()));
  }
  await page.setViewportSize({ width: 375, height: 700 });
  for (const title of await user.pages()) {
    await user.visit(title);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 375, title);
  }
  await user.visit("Query");
  await user.inspect("narrow");
});
