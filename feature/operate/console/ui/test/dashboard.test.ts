// The tests build on each other. The first goes from a CSV file to a shared dashboard without typing SQL.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { identifier, literal } from "../src/sql";
import { launch, Node, User } from "./harness";

const browser = await launch();
const node = await Node.start();
const user = await User.open(browser, node.link);
const { page } = user;
let viewer: User;
after(() => Promise.all([browser.close(), node.stop()]));
afterEach(() => assert.deepEqual([...user.faults.splice(0), ...(viewer?.faults.splice(0) ?? [])], []));

const markup = `<img src=x onerror="f('\\')">`;
const panel = (who: User, name: string) => who.page.getByRole("region", { name, exact: true });
const figure = (who: User, name: string, value: number) =>
  panel(who, name).getByText(value.toLocaleString("en"), { exact: true }).waitFor();
const choose = (label: string, option: string, who = user) => who.page.getByLabel(label, { exact: true }).selectOption(option);
const order = () => page.locator(".dashboard h2").allTextContents();

async function enter(who: User, label: string, value: string) {
  await who.page.getByLabel(label, { exact: true }).fill(value);
  await who.page.getByLabel(label, { exact: true }).blur();
}

async function press(handle: string, ...keys: string[]) {
  await page.getByRole("button", { name: handle, exact: true }).focus();
  for (const key of keys) await page.keyboard.press(`Arrow${key}`);
}

/** Orders of the last 120 days, from a seeded generator. */
function orders() {
  const today = Date.parse(node.sql("SELECT current_date"));
  let seed = 7;
  const random = () => {
    seed = (seed * 48271) % 2147483647;
    return seed / 2147483647;
  };
  const normal = () => Math.sqrt(-2 * Math.log(random())) * Math.cos(2 * Math.PI * random());
  const products = ["Coffee", "Tea", "Cocoa", "Grinders", "Kettles", "Cups"];
  const lines = ["day,region,product,revenue,distance_km,delivery_hours"];
  for (let age = 119; age >= 0; age--)
    for (const [r, region] of ["North", "South", "West"].entries())
      for (let n = 0; n < 6; n++) {
        const day = new Date(today - age * 86_400_000).toISOString().slice(0, 10);
        const revenue = (95 - 24 * r + (120 - age) * (0.5 - 0.12 * r) + 9 * Math.sin(age / 5 + 2 * r)) * (1 + 0.13 * normal());
        const distance = 30 + 300 * random();
        const hours = 8 + distance * (0.05 + 0.045 * r) + 2.2 * normal();
        lines.push(
          [day, region, products[Math.floor(6 * random() ** 1.7)], Math.round(revenue), distance.toFixed(1), hours.toFixed(1)].join(),
        );
      }
  return lines.join("\n");
}

const total = (where = "true") => Number(node.sql(`SELECT sum(revenue) FROM orders WHERE ${where}`));
const recentDays = () => Number(node.sql("SELECT count(DISTINCT day) FROM orders WHERE day >= now() - interval '2160 hours'"));
const pin = (Name: string) => user.act("Pin to dashboard", { Name, Dashboard: "Sales" });

test("a CSV file becomes a dashboard that a second role opens", async () => {
  await user.visit("Dashboards");
  await user.inspect("dashboards-empty");
  await user.drop("orders.csv", orders());
  await page.getByRole("cell", { name: "North" }).first().waitFor();
  await page.getByRole("main").getByRole("button", { name: "Import", exact: true }).click();
  await user.click("Chart");
  await user.see("Sum of revenue by day, for each region");
  await user.inspect("first-chart");
  await pin("Daily revenue");
  await choose("Type", "figure");
  await user.click("Pin to dashboard");
  assert.equal(await page.getByRole("dialog").getByLabel("Name", { exact: true }).inputValue(), "Sum of revenue");
  await user.click("Cancel");
  await pin("Revenue");
  await choose("Aggregate", "average");
  await pin("Order value");
  await choose("Of", "delivery_hours");
  await pin("Hours to deliver");
  await choose("Aggregate", "count");
  await pin("Orders");
  await choose("Type", "bar");
  await choose("By", "product");
  await pin("Products");
  await choose("Type", "histogram");
  await pin("Order sizes");
  await choose("Type", "points");
  await choose("By", "distance_km");
  await page.getByRole("checkbox", { name: "delivery_hours" }).check();
  await page.getByRole("checkbox", { name: "distance_km" }).uncheck();
  await pin("Delivery time");

  await user.visit("Roles");
  await user.act("Create role", { Name: markup, Password: "secret" });
  await user.act("Grant", { Table: "orders" }, markup);
  await user.visit("Dashboards");
  await figure(user, "Revenue", total());
  await user.click("Share");
  const link = await page.getByLabel("Link").inputValue();
  await user.inspect("dashboard-share");
  await user.submit({ Role: markup });
  await page.getByRole("dialog").waitFor({ state: "detached" });

  viewer = await User.open(browser, link);
  await viewer.submit({ Role: markup, Password: "secret" });
  await viewer.see("SELECT * FROM orders");
  await viewer.inspect("dashboard-review");
  await viewer.click("Accept and run");
  await figure(viewer, "Revenue", total());
  await viewer.page.getByRole("img", { name: "Chart of revenue by day" }).waitFor();
  assert.equal(await viewer.page.getByRole("button", { name: /^(Share|Edit dashboard|Save)$/ }).count(), 0);
  await page.goto(link);
  await page.getByRole("heading", { name: "Saved queries" }).waitFor({ state: "detached" });
});

test("panels are arranged by keyboard and by mouse", async () => {
  await user.click("Edit dashboard");
  const wanted = ["Revenue", "Orders", "Order value", "Hours to deliver", "Daily revenue", "Products", "Delivery time", "Order sizes"];
  for (const [i, name] of wanted.entries()) await press(`Move ${name}`, ...Array((await order()).indexOf(name) - i).fill("Left"));
  assert.deepEqual(await order(), wanted);
  await press("Resize Products", "Left", "Left", "Up");
  await press("Resize Delivery time", "Up");
  await press("Resize Order sizes", "Up");
  await page.getByRole("button", { name: "Resize Daily revenue" }).hover();
  const corner = await page.getByRole("button", { name: "Resize Daily revenue" }).boundingBox();
  await page.mouse.down();
  await page.mouse.move((corner?.x ?? 0) + 200, (corner?.y ?? 0) - 60, { steps: 3 });
  await page.mouse.up();
  assert.equal(await page.getByRole("status").first().textContent(), "Daily revenue: position 5, 8 columns, 4 rows");
  await page.getByRole("button", { name: "Move Orders" }).dragTo(panel(user, "Revenue"));
  await user.inspect("dashboard-edit");
  await user.act("Add parameter", { Name: "region" });
  await page.getByLabel("region", { exact: true }).waitFor();
  await choose("Time range", "Last 90 days");
  await user.act("Save");
  await page.reload();
  await figure(user, "Orders", recentDays() * 18);
  assert.deepEqual(await order(), ["Orders", "Revenue", ...wanted.slice(2)]);
  await page.setViewportSize({ width: 1360, height: 860 });
  await page.mouse.move(0, 0);
  await user.inspect("dashboard");
  await page.setViewportSize({ width: 375, height: 700 });
  await user.inspect("dashboard-narrow");
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 375);
  await page.setViewportSize({ width: 1360, height: 820 });
});

test("the range and parameters are bound values, and the dashboard refreshes itself", async () => {
  const sent: { sql: string; params?: string[] }[] = [];
  page.on("request", (request) => request.url().endsWith("/query") && sent.push(request.postDataJSON()));
  const [from = "", to = ""] = node.sql("SELECT max(day) - 9, max(day) - 5 FROM orders").split("|");
  await choose("Time range", "Custom");
  await enter(user, "From", from);
  await enter(user, "To", to);
  await enter(user, "region", "West");
  await figure(user, "Revenue", total(`day BETWEEN '${from}' AND '${to}' AND region = 'West'`));
  await enter(user, "region", markup);
  await figure(user, "Orders", 0);
  assert.ok(sent.some(({ params }) => params?.includes(markup)) && !sent.some(({ sql }) => sql.includes("onerror") || sql.includes(from)));
  await choose("Refresh every", "5 seconds");
  await user.settle();
  node.sql(`INSERT INTO orders (day, region, revenue) VALUES ('${to}', ${literal(markup)}, 123456)`);
  await figure(user, "Revenue", 123456);
  await choose("Refresh every", "never");

  await user.click("Edit dashboard");
  await user.click("Add panel");
  await page
    .getByRole("dialog")
    .getByLabel("Query")
    .fill(`SELECT count(*) AS ${identifier(markup)} FROM orders WHERE region = :region;`);
  await user.click("Preview");
  await figure(user, "Preview", 1);
  await user.inspect("dashboard-panel");
  await user.submit({ Name: markup });
  await figure(user, markup, 1);
  await panel(user, markup).getByText("Not filtered by the time range.").waitFor();
});

test("a viewer has their own row policies, and loses a dashboard that is unshared", async () => {
  node.sql("ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY west ON orders USING (region = 'West')");
  await viewer.click("Refresh");
  await viewer.see("have changed since you accepted it");
  await viewer.click("Accept and run");
  await figure(viewer, "Orders", recentDays() * 6);
  await user.click("Done");
  await user.act("Save");
  await user.click("Share");
  await user.click("Unshare");
  await user.submit();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await viewer.page.reload();
  await viewer.see("is not shared with you");
});

test("another role's SQL runs only as it was accepted", async () => {
  const author = `SET ROLE ${identifier(markup)};`;
  const save = (query: string) =>
    node.sql(`${author} SELECT datapunk.save_query('q', ${literal(query)}, dashboard => ${literal(`a/${markup}`)})`);
  const define = (value: number) => node.sql(`${author} CREATE OR REPLACE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT ${value}'`);
  node.sql(`GRANT CREATE ON SCHEMA public TO ${identifier(markup)}; CREATE SEQUENCE s`);
  define(41);
  save("SELECT f()");
  node.sql(`${author} SELECT datapunk.save_dashboard(${literal(`a/${markup}`)})`);
  let runs = 0;
  const reviewed = async (text: string) => {
    const before = runs;
    await user.see("You are a superuser");
    await page.locator("pre").getByText(text, { exact: true }).waitFor();
    assert.equal(runs, before);
    await user.click("Accept and run");
  };
  await page.reload();
  await figure(user, "Orders", 1);
  await user.settle();
  page.on("request", (request) => request.url().endsWith("/query") && request.postDataJSON().mode === "read" && runs++);
  await page.getByLabel("Dashboard", { exact: true }).selectOption({ index: 1 });
  await reviewed("SELECT f()");
  await figure(user, "q", 41);
  define(42);
  await user.click("Refresh");
  await reviewed("SELECT f()");
  await figure(user, "q", 42);
  save("SELECT nextval('s')");
  await user.click("Refresh");
  await reviewed("SELECT nextval('s')");
  await user.see("read-only transaction");
  save("SELECT 43");
  node.sql(`REASSIGN OWNED BY ${identifier(markup)} TO postgres`);
  await page.reload();
  await user.see("An earlier owner wrote them");
  await reviewed("SELECT 43");
  await figure(user, "q", 43);
  assert.equal(runs, 4);

  await user.click("Edit dashboard");
  await user.act("Rename", { Name: "Renamed" });
  await reviewed("SELECT 43");
  await user.click("Edit dashboard");
  await user.act("Delete");
  assert.equal(node.sql("SELECT name FROM datapunk.dashboards"), "Sales");
});

test("coordinates are drawn on a map, and are not offered for a sum", async () => {
  await user.visit("Query");
  await user.run(
    `SELECT 50 + 4 * sin(n) AS lat, n / 9.0 - 5 AS lng, ${literal(markup)} || n % 2 AS kind, n % 7 AS units FROM generate_series(1, 200) n`,
  );
  await user.click("Chart");
  await page.getByRole("img", { name: "Map of lat and lng" }).getByText("50°N").waitFor();
  await user.see(`${markup}1`);
  await user.inspect("chart-map");
  await choose("Type", "bar");
  await user.see("Sum of units by kind");
  assert.equal(await page.getByRole("checkbox", { name: /lat|lng/ }).count(), 0);
});

test("the server aggregates a result that is too large for the browser", async () => {
  // As query.go would at its limit, this keeps the first 100 rows.
  await page.route("**/api/query", async (route) => {
    if (route.request().postDataJSON().sql !== "SELECT * FROM orders") return route.continue();
    const lines = (await (await route.fetch()).text()).trim().split("\n");
    const end = JSON.stringify({ ...JSON.parse(lines.at(-2) ?? ""), omitted: lines.length - 103 });
    return route.fulfill({ body: [...lines.slice(0, 101), end, lines.at(-1), ""].join("\n") });
  });
  await user.run("SELECT * FROM orders");
  await user.click("Chart");
  await user.see("the server has aggregated all 2,161 rows");
  await choose("Period", "month");
  await user.see("Sum of revenue by month of day");
  await choose("Type", "figure");
  await user.see(total().toLocaleString("en"));
  await choose("Type", "points");
  await user.see("Only the first 100 of 2,161 rows are drawn");
  await user.run("SET search_path = public");
  await user.run("SELECT * FROM orders");
  await user.click("Chart");
  await user.see("Only the first 100 of 2,161 rows are drawn");
});
