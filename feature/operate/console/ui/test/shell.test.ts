import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { launch, Node, User } from "./harness";

const browser = await launch();
const node = await Node.start();
const user = await User.open(browser, node.link);
const { page } = user;
after(() => Promise.all([browser.close(), node.stop()]));
afterEach(async () => assert.deepEqual([...user.faults.splice(0), ...(await page.getByRole("alert").allTextContents())], []));

test("a browser at / gets the overview, which says where to begin", async () => {
  const root = new URL("/", node.link).href;
  assert.equal((await (await fetch(root, { headers: { accept: "text/html" } })).json()).role, "primary");
  node.sql("CREATE EXTENSION pg_cron; CREATE EXTENSION pgmq; CREATE EXTENSION postgis; SELECT pgmq.create('mail'), datapunk.prepare_app()");
  await page.goto(root);
  await user.see("This database is empty");
  await user.inspect("overview-empty");
});

test("the overview lists what needs attention", async () => {
  node.sql("CREATE TABLE orders AS SELECT generate_series(1, 100) AS id; SELECT datapunk.create_alert('late', 'SELECT 1')");
  await page.reload();
  await user.row("There is no backup").waitFor();
  await user.row("has no row security").waitFor();
  await user.row("late").waitFor();
  await user.inspect("overview");
  await user.row("There is no backup").getByRole("link").click();
  await page.getByRole("heading", { name: "Protection" }).waitFor();
});

test("internal objects are hidden until asked for", async () => {
  for (const title of ["Tables", "Diagram", "Lineage", "Indexes", "Storage"]) {
    await user.visit(title);
    const internal = page.locator("main").getByText(/refresh_tokens|job_run_details|q_mail|spatial_ref_sys/);
    assert.equal(await internal.count(), 0, title);
    await page.getByLabel("Internal objects").check();
    await internal.first().waitFor();
    await page.getByLabel("Internal objects").uncheck();
  }
});

test("the palette finds tables and pages, and sections lead to their pages", async () => {
  await page.keyboard.press("Control+k");
  await page.keyboard.type("orde");
  await page.getByRole("option", { name: "orders" }).waitFor();
  await user.inspect("palette");
  await page.keyboard.press("Enter");
  await page.getByRole("grid").waitFor();
  await page.getByRole("navigation", { name: "Sections" }).getByRole("link", { name: "Performance" }).click();
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Sessions" }).click();
  await page.getByRole("heading", { name: "Sessions", level: 1 }).waitFor();
  assert.match(page.url(), /#\/sessions$/);
});

test("a dialog that opens as another closes stays open, and starts empty", async () => {
  await page.keyboard.press("Control+k");
  await page.keyboard.type("orde");
  await page.evaluate(`new Promise((resolve) => {
    const dialog = document.querySelector("dialog");
    dialog.addEventListener("close", () => setTimeout(resolve));
    dialog.close();
    dispatchEvent(new KeyboardEvent("keydown", { key: "k", ctrlKey: true }));
  })`);
  assert.equal(await page.getByRole("combobox", { name: "Search" }).inputValue(), "");
});
