// Nothing is overwritten or discarded without a question.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { fill, steps } from "./forms";
import { launch, Node, User } from "./harness";

const browser = await launch();
const node = await Node.start();
const user = await User.open(browser, node.link);
const { page } = user;
const { dialog, openTable } = steps(user);
after(() => Promise.all([browser.close(), node.stop()]));
afterEach(() => assert.deepEqual(user.faults.splice(0), []));

node.sql(`CREATE TABLE sales (city text PRIMARY KEY, revenue int); INSERT INTO sales VALUES ('Lima', 4), ('Oslo', 7);
  CREATE TABLE staff (team text, hours int); INSERT INTO staff VALUES ('a', 30), ('b', 20), ('c', 45)`);
const saved = () => node.sql("SELECT query FROM datapunk.saved_queries ORDER BY 1");
const asked = (text: string) => dialog.getByRole("alert").getByText(text).waitFor();

async function replace() {
  await user.click("Replace");
  await dialog.waitFor({ state: "detached" });
}

test("a second pin gets a name of its own, and asks before it takes the first's", async () => {
  await user.visit("Query");
  for (const table of ["sales", "staff"]) {
    await user.run(`SELECT * FROM ${table}`);
    await user.click("Chart");
    await user.act("Pin to dashboard");
  }
  node.sql(
    "SELECT datapunk.save_query('Hours', query, chart, dashboard), datapunk.drop_saved_query(name) FROM datapunk.saved_queries WHERE query ~ 'staff'",
  );
  assert.equal(saved(), "SELECT * FROM sales\nSELECT * FROM staff");
  await user.run("TABLE staff");
  await user.click("Pin to dashboard");
  await user.submit({ Name: "Sum of revenue by city" });
  await asked("SELECT * FROM sales");
  await user.inspect("question");
  assert.equal(saved(), "SELECT * FROM sales\nSELECT * FROM staff");
  await replace();
  assert.equal(saved(), "SELECT * FROM staff\nTABLE staff");
  await user.click("Pin to dashboard");
  await user.submit({ Dashboard: "Other" });
  await asked("on the dashboard Main");
  await user.click("Cancel");
});

test("an UPDATE or DELETE without WHERE asks, and nothing before it has run", async () => {
  const script = "INSERT INTO staff VALUES ('d', 1); UPDATE staff SET hours = (SELECT 0 WHERE true) -- WHERE team = 'a'";
  assert.match(await user.decline(() => user.run(script)), /UPDATE staff/);
  await user.see("Nothing has run");
  assert.equal(node.sql("SELECT count(*), sum(hours) FROM staff"), "3|95");
  await user.run(script);
  await user.see("UPDATE 4");
  assert.equal(node.sql("SELECT count(*), sum(hours) FROM staff"), "4|0");
});

test("a tab whose text the history does not keep asks before it is closed", async () => {
  await page.getByRole("textbox", { name: "SQL" }).fill("-- secret");
  await user.decline(() => user.click("Close -- secret"));
  assert.equal(await page.getByRole("textbox", { name: "SQL" }).innerText(), "-- secret");
});

test("a dashboard keeps unsaved edits, and asks before it undoes another session's", async () => {
  await user.visit("Dashboards");
  await user.click("Edit dashboard");
  await page.getByRole("button", { name: "Resize Hours" }).press("ArrowLeft");
  await user.decline(() => page.getByRole("link", { name: "Overview" }).click());
  node.sql(
    `SELECT datapunk.save_dashboard('Main', '{"range": "Last hour"}'), datapunk.save_query('Hours', 'SELECT 1', dashboard => 'Main')`,
  );
  await user.click("Unpin");
  await user.submit();
  await asked("has been changed since");
  await user.click("Cancel");
  await user.click("Done");
  await user.click("Refresh");
  await user.see("Not filtered by the time range");
  await user.click("Save");
  await user.submit();
  await asked("another session has saved");
  await replace();
  assert.equal(node.sql("SELECT settings->>'range', settings->'layout'->0->'width' FROM datapunk.dashboards"), "Last hour|5");
});

test("a new panel asks before it takes a name, and its text outlasts Escape", async () => {
  await user.click("Edit dashboard");
  await user.click("Add panel");
  await dialog.getByLabel("Query").fill("SELECT 2");
  await user.click("Preview");
  await user.decline(() => page.keyboard.press("Escape"));
  await user.submit({ Name: "Hours" });
  await asked("would replace the saved query");
  await user.click("Cancel");
});

test("a click elsewhere does not discard a cell's edit, nor a link a new table", async () => {
  await openTable("sales");
  await page.getByRole("gridcell", { name: "7" }).dblclick();
  await fill(dialog, { revenue: "8" });
  await user.decline(() => page.getByRole("heading", { level: 2 }).first().click());
  await user.click("Save");
  await page.getByRole("gridcell", { name: "8" }).waitFor();
  await page.goto(new URL("#/tables/new", node.link).href);
  await page.getByLabel("Table name").fill("draft");
  await user.decline(() => page.getByRole("link", { name: "Overview" }).click());
  await user.submit();
  await page.getByRole("heading", { name: "draft" }).waitFor();
});

test("an import does not append to a table that its preview has not shown", async () => {
  await user.visit("Import");
  await user.drop("late.csv", "day,n\nMonday,1\n");
  await page.getByRole("table").waitFor();
  node.sql("CREATE TABLE late (day text, n int)");
  await user.click("Import");
  await user.see("created since the preview");
  await user.see("the rows will be added to it");
  assert.equal(node.sql("SELECT count(*) FROM late"), "0");
});

test("a cron job and a change feed ask before they replace another", async () => {
  node.sql("CREATE EXTENSION pg_cron; SELECT cron.schedule('nightly', '0 3 * * *', 'SELECT 1')");
  node.sql("SELECT datapunk.track_changes('sales')");
  await user.visit("Objects");
  for (const [kind, fields] of [
    ["cron job", { "Job name": "nightly", Schedule: "0 4 * * *", Command: "SELECT 2" }],
    ["change feed", { Source: "sales" }],
  ] as const) {
    await page.locator(`[data-kind="${kind}"]`).click();
    await user.submit(fields);
    await asked(kind);
    await user.click("Cancel");
  }
  assert.equal(node.sql("SELECT command FROM cron.job"), "SELECT 1");
});

test("a schema's sunset and a dashboard's parameter are not replaced without a question", async () => {
  node.sql("CREATE SCHEMA v1; SELECT datapunk.expose_schema('v1', sunset => '2100-01-01')");
  await user.visit("API");
  await user.click("Expose schema");
  await user.submit({ Schema: "v1" });
  await asked("sunset");
  await user.click("Cancel");
  assert.equal(node.sql("SELECT count(sunset) FROM datapunk.api_schemas"), "1");
  node.sql(`SELECT datapunk.hide_schema('v1'), datapunk.save_query('Cities', 'TABLE sales', dashboard => 'A'),
    datapunk.save_dashboard('A', '{"parameters": [{"name": "city", "type": "text", "value": "Lima"}]}')`);
  await user.visit("Dashboards");
  await user.click("Edit dashboard");
  await user.click("Add parameter");
  await user.submit({ Name: "city" });
  await asked("the parameter city");
  await user.click("Cancel");
});

test("an upload does not replace a file, and a request without a filter asks", async () => {
  node.sql("SELECT datapunk.prepare_app(); INSERT INTO storage.buckets (id, name) VALUES ('b', 'b')");
  await page.goto(new URL("#/files/b/", node.link).href);
  await user.click("Upload files");
  for (const [content, answer] of [
    ["first", "Uploaded a.txt"],
    ["the second", "already exists"],
  ] as const) {
    await dialog.getByLabel("Files").setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.from(content) });
    await user.submit();
    await dialog.getByText(answer).waitFor();
  }
  assert.equal(node.sql("SELECT metadata->'size' FROM storage.objects"), "5");
  user.faults = user.faults.filter((text) => !text.includes("409"));
  await user.visit("API");
  await fill(page.locator("main"), { Method: "DELETE", Path: "sales?select=city" });
  assert.match(await user.decline(() => user.click("Send")), /every row/);
});

test("a form asks before it replaces the very field that another session has changed", async () => {
  const races = async (sql: string, fields: Record<string, string>, theirs: string) => {
    await dialog.waitFor();
    node.sql(sql);
    await user.submit(fields);
    await asked(`meanwhile: ${theirs}`);
    await replace();
  };
  await openTable("sales");
  await user.click("Rename");
  await races("COMMENT ON TABLE sales IS 'theirs'", { Comment: "ours" }, "theirs");
  await user.click("Structure");
  await user.row("revenue").getByRole("button", { name: "Edit" }).click();
  await races("ALTER TABLE sales ALTER revenue SET DEFAULT 5", { Default: "6" }, "5");
  await user.visit("Files");
  await user.click("Change");
  await races("UPDATE storage.buckets SET file_size_limit = 7", { "Largest file": "1 kB" }, "7");
  await user.visit("Users");
  await page.getByRole("button", { name: /options/i }).click();
  await user.click("Change options");
  await races("SELECT datapunk.configure_auth(min_password_length => 12)", { "Shortest password": "10" }, "12");
  assert.equal(node.sql("SELECT obj_description('sales'::regclass), file_size_limit FROM storage.buckets"), "ours|1024");
});
