// One time zone for SQL, filters, charts and pickers. The server's, the browser's and the chosen one all differ.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { fill, steps } from "./forms";
import { launch, Node, User } from "./harness";

const browser = await launch();
const node = await Node.start("-c", "timezone=UTC", "-c", "datestyle=German");
const user = await User.open(browser, node.link);
const { page } = user;
const { dialog, save, change, inspect, openTable } = steps(user);
after(() => Promise.all([browser.close(), node.stop()]));
afterEach(() => assert.deepEqual(user.faults.splice(0), []));

const choice = page.getByLabel("Time zone", { exact: true });
const cell = (name: string) => page.getByRole("gridcell", { name, exact: true }).first();
const inUTC = (sql: string) => node.sql(`SET datestyle = ISO; ${sql}`);

/** Returns the legend's time with the pointer at one end of the chart. */
async function legend(end: "first" | "last") {
  const area = page.locator(".u-over").first();
  await area.hover({ position: { x: end === "first" ? 2 : ((await area.boundingBox())?.width ?? 0) - 2, y: 20 } });
  const value = page.locator(".u-legend .u-value").first();
  await value.getByText(/\d/).waitFor();
  await page.evaluate(() => new Promise(requestAnimationFrame));
  return value.innerText();
}

node.sql(`CREATE TABLE sales (id int PRIMARY KEY, placed timestamptz, revenue int);
  INSERT INTO sales VALUES (1, '2026-02-28 23:30Z', 1), (2, '2026-03-15 12:00Z', 20), (3, '2026-03-31 22:30Z', 300), (4, '2026-04-01 02:00Z', 4000);
  SELECT datapunk.save_query('Months', $$SELECT date_trunc('month', placed) AS month, sum(revenue) FROM sales GROUP BY 1$$, dashboard => 'Main'),
    datapunk.save_query('Total', 'SELECT sum(revenue) FROM sales WHERE placed >= :from AND placed < :to', dashboard => 'Main')`);

test("a dashboard's March is that of the chosen zone, by default the database's", async () => {
  await user.visit("Dashboards");
  assert.equal(await choice.locator("option:checked").textContent(), "UTC (database)");
  await page.getByLabel("Time range").selectOption("Custom");
  await fill(page.locator("main"), { From: "2026-03-01", To: "2026-03-31" });
  await page.keyboard.press("Tab");
  const shows = async (total: string, month: string) => {
    for (const name of ["Months", "Total"]) await page.getByRole("region", { name }).getByText(total, { exact: true }).waitFor();
    await cell(month).waitFor();
  };
  await shows("320", "2026-03-01 00:00:00+00");
  await choice.selectOption({ label: "America/New_York (browser)" });
  await shows("4320", "2026-03-01 00:00:00-05");
  await choice.selectOption("Europe/Berlin");
  await shows("21", "2026-03-01 00:00:00+01");
  await inspect("zone-dashboard");
  await page.reload();
  await cell("2026-04-01 00:00:00+02").waitFor();
});

test("the picker stores the time that was picked", async () => {
  const stored = "SELECT placed FROM sales WHERE id = 2";
  await openTable("sales");
  await cell("2026-03-15 13:00:00+01").dblclick();
  await save({ "Pick placed": "2026-07-15T09:00" });
  assert.equal(inUTC(stored), "2026-07-15 07:00:00+00");
  await cell("2026-07-15 09:00:00+02").dblclick();
  await save({ placed: (await dialog.getByLabel("placed", { exact: true }).inputValue()).replace("-07-", "-01-") });
  await cell("2026-01-15 09:00:00+01").dblclick();
  await fill(dialog, { "Pick placed": "2026-03-29T02:30" });
  await dialog.getByText("does not exist in Europe/Berlin").waitFor();
  assert.equal(await dialog.locator("form").evaluate((form: HTMLFormElement) => form.checkValidity()), false);
  await fill(dialog, { "Pick placed": "2026-10-25T02:30" });
  await user.inspect("zone-picker");
  await save();
  await cell("2026-10-25 02:30:00+02").dblclick();
  await save({ Occurrence: "+01" });
  assert.equal(inUTC(stored), "2026-10-25 01:30:00+00");
});

test("filters mean the same when the rows are viewed as somebody else", async () => {
  node.sql("CREATE ROLE ann LOGIN; GRANT SELECT ON sales TO ann; ALTER ROLE ann SET timezone = 'Asia/Tokyo'");
  await change("Filter", { Column: "placed", "Pick Value": "2026-04-01T00:30" });
  await user.see("Rows 1 to 1.");
  await change("View as…", { Role: "ann" });
  await user.see("Viewing as");
  await cell("2026-04-01 00:30:00+02").waitFor();
  await user.click("View as myself");
});

test("dates and timestamps never shift in a chart, and instants are in the zone", async () => {
  await user.visit("Query");
  const chart = async (from: string, step: string, type: string, before = "") => {
    await user.run(`${before}SELECT (${from} + n * interval '${step}')::${type} AS at, n * n AS revenue FROM generate_series(0, 5) n`);
    await user.see("6 rows in");
    await user.click("Chart");
    return [await legend("first"), await legend("last")];
  };
  assert.deepEqual(await chart("date '2026-01-01'", "1 month", "date"), ["2026-01-01", "2026-06-01"]);
  assert.deepEqual(await chart("timestamp '2026-03-08 02:30'", "1 hour", "timestamp"), ["2026-03-08 02:30:00", "2026-03-08 07:30:00"]);
  assert.deepEqual(await chart("timestamptz '2026-03-29'", "1 hour", "timestamptz"), ["2026-03-29", "2026-03-29 06:00:00"]);
  await user.inspect("zone-chart");
  const own = "SET TIME ZONE INTERVAL '5:45'; SET datestyle = 'SQL, DMY'; ";
  assert.deepEqual(await chart("timestamptz '2026-02-01'", "1 month", "timestamptz", own), ["2026-02-01", "2026-07-01"]);
});

test("the user's own SET TIME ZONE is shown, and lasts until the console's changes", async () => {
  await user.see("This tab's time zone is <+05:45>-05:45");
  await user.see("This result is in <+05:45>-05:45");
  await inspect("zone-editor");
  await user.click("Use Europe/Berlin");
  await page.getByText("This tab's time zone").waitFor({ state: "detached" });
  await choice.selectOption("Asia/Kolkata");
  await user.run("RESET datestyle; SELECT placed FROM sales WHERE id = 4");
  await cell("2026-04-01 07:30:00+05:30").waitFor();
  const [download] = await Promise.all([page.waitForEvent("download"), user.click("XLSX")]);
  const file = `${node.directory}/export.xlsx`;
  await download.saveAs(file);
  assert.match(node.sql(`SELECT placed FROM read_xlsx('${file}', all_varchar => true)`), /07:30:00\+05:30/);
});

test("reports are in the zone, and Settings has the server's", async () => {
  await user.visit("Schema history");
  await user.see(
    node.sql("SELECT to_char(min(executed_at) AT TIME ZONE 'Asia/Kolkata', 'YYYY-MM-DD HH24:MI:SS') FROM datapunk.ddl_history"),
  );
  await user.visit("Settings");
  await user.row(/^TimeZone.*UTC/).waitFor();
});

test("a remembered zone that the server does not know is forgotten", async () => {
  await page.evaluate(() => localStorage.setItem("datapunk.zone", '"Mars/Olympus"'));
  await page.reload();
  await user.row(/^TimeZone.*UTC/).waitFor();
  assert.equal(await choice.locator("option:checked").textContent(), "UTC (database)");
});
