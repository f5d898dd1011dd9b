import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { identifier } from "../src/sql";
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
const editor = page.getByRole("textbox", { name: "SQL" });
const tab = (name: string | RegExp) => page.getByRole("group", { name: "Tabs" }).getByRole("button", { name }).first();

test("a slow statement leads to its plan and its index, without typing SQL", async () => {
  const [table, column] = [identifier(markup), identifier(`page ${markup}`)];
  node.sql(`CREATE ROLE shop LOGIN; CREATE TABLE ${table} AS SELECT g AS id, g AS ${column} FROM generate_series(1, 200000) g;
    GRANT SELECT ON ${table} TO shop; ANALYZE ${table};
    \\connect - shop
    ${`SELECT id FROM ${table} WHERE ${column} = 7;`.repeat(3000)}`); // the time saved has to outweigh the size of the index
  await user.visit("Statements");
  await user.row("shop in postgres").getByRole("link", { name: "Plan" }).click();
  await user.row(/Seq Scan on <img/).waitFor();
  await user.inspect("statement");
  await user.act("Create index");
  await user.row(/Index Scan on <img/).waitFor();
  await user.see("No further index");
  await user.click("Open in editor");
  assert.match(await editor.innerText(), /= \$1$/);
});

test("each tab has its own text, result and transaction", async () => {
  await user.run("BEGIN; CREATE TABLE pending (); SELECT 'first' AS result");
  await user.click("New tab");
  await user.run("SELECT to_regclass('pending') IS NULL AS second");
  await page.getByRole("gridcell", { name: "t", exact: true }).waitFor();
  assert.equal(await page.getByText("open transaction").count(), 0);
  await editor.fill("SELECT pg_sleep(600)");
  await user.click("Run");
  await tab(/^open BEGIN/).click();
  await page.getByRole("gridcell", { name: "first" }).waitFor();
  await editor.press("Control+z");
  assert.doesNotMatch(await editor.innerText(), /pg_sleep/);
  await user.click("Commit");
  await node.until("SELECT to_regclass('pending') IS NOT NULL");
  await user.inspect("tabs");
  await tab("Close SELECT pg_sleep").click();
  await node.until("SELECT count(*) = 0 FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(600)'");
  await editor.fill("-- one");
  await user.click("New tab");
  await editor.fill("-- two");
  await page.reload();
  await tab("-- one").waitFor();
  assert.equal(await editor.innerText(), "-- two");
});

test("names come from the schema beside the editor, and the result's columns are profiled", async () => {
  const schema = page.getByRole("region", { name: "Schema" });
  await editor.fill("SELECT");
  await schema.getByRole("searchbox").fill("onerror");
  await schema.getByRole("button", { name: markup, exact: true }).click();
  await schema.getByRole("button", { name: /^page/ }).click();
  await page.keyboard.type(", nullif(id % 4, 0)::text AS kind, sqrt(id) AS root FROM");
  await schema.getByRole("button", { name: /^Insert/ }).click();
  await user.click("Run");
  await user.see("200,000 rows in");
  await user.click("Profile");
  await user.row("root").waitFor();
  const cells = async (name: string) => (await user.row(name).getByRole("cell").allTextContents()).slice(2);
  assert.deepEqual(await cells("page <img"), ["0", "200,000", "1", "100,000.5", "100,000.5", "200000"]);
  assert.deepEqual(await cells("kind"), ["50,000", "3", "", "", "", ""]);
  await user.inspect("profile");
});

test("files are uploaded, listed by folder, downloaded and deleted", async () => {
  await user.visit("Files");
  await user.act("Prepare database");
  await user.act("Create bucket", { Name: "it's", "Largest file": "1 kB" });
  await user.row("1 kB").getByRole("link").click();
  const [folder, name] = ["<b>50% #1?", `<img src=x onerror='f()'>.html`];
  await user.click("Upload files");
  const file = (title: string, size: number) => ({ name: title, mimeType: "text/html", buffer: Buffer.alloc(size, "x") });
  await page
    .getByLabel("Files", { exact: true })
    .last()
    .setInputFiles([file(name, 3), file("large", 2000)]);
  await user.submit({ Folder: folder });
  await page
    .getByRole("alert")
    .getByText(/large: .*size/)
    .waitFor();
  assert.deepEqual(
    user.faults.splice(0).map((text) => text.includes("413")),
    [true],
  );
  await page.keyboard.press("Escape");
  await page.getByRole("link", { name: `${folder}/` }).click();
  await user.row(name).waitFor();
  await user.inspect("files");
  const [download] = await Promise.all([page.waitForEvent("download"), user.click("Download")]);
  assert.equal(readFileSync(await download.path(), "utf8"), "xxx");
  await page.getByRole("link", { name: "it's" }).click();
  await user.act("Delete", {}, folder);
  await user.see("There are no files here");
  assert.equal(node.sql("SELECT count(*) FROM storage.objects"), "0");
});
