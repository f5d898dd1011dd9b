import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { identifier, literal } from "../src/sql";
import { fill, markup, steps } from "./forms";
import { launch, Node, User } from "./harness";

const browser = await launch();
const node = await Node.start();
const user = await User.open(browser, node.link);
const { page } = user;
const { dialog, card, save, change, inspect, openTable } = steps(user);
after(() => Promise.all([browser.close(), node.stop()]));
afterEach(async () => {
  await page.keyboard.press("Escape");
  assert.deepEqual(user.faults.splice(0), []);
});

const [name, text] = [identifier(markup), literal(markup)];
const table = `${name}.${name}`;
const cell = (content: string) => page.getByRole("gridcell", { name: content, exact: true }).first();
const rowCount = (count: number) => page.locator(`[role=grid][aria-rowcount="${count + 1}"]`).waitFor();

test("a table is created and altered by form, after a dry run", async () => {
  node.sql(`CREATE SCHEMA ${name}; CREATE ROLE ${name}; CREATE TABLE parent (id int PRIMARY KEY, title text)`);
  await user.visit("Tables");
  await page.getByLabel("Schema", { exact: true }).selectOption(markup);
  await user.see("This schema has no tables yet");
  await page.getByLabel("Schema", { exact: true }).selectOption("All schemas");
  await page.getByRole("link", { name: "New table" }).click();
  await fill(page.locator("form"), { "Table name": "draft", Schema: markup, Checks: "id > 0" });
  await user.click("Add column");
  await fill(page.getByRole("group", { name: "Column 2" }), { Name: markup, Type: "txt", Default: markup, "Not null": true });
  await page.getByLabel("Dry run").getByText('type "txt" does not exist').waitFor();
  await fill(page.getByRole("group", { name: "Column 2" }), { Type: "text" });
  await user.click("Create table");
  await change("Rename", { Name: markup, Comment: markup });
  await change("Add row");
  assert.equal(node.sql(`SELECT ${name}, obj_description(tableoid) FROM ${table}`), `${markup}|${markup}`);

  await user.click("Structure");
  await change("Add column", { Name: "amount", Default: "'7'", Comment: markup });
  await card("Columns").getByRole("row", { name: "amount" }).getByRole("button", { name: "Edit" }).click();
  await fill(dialog, { Name: "parent", Type: "integer", "Cast explicitly": true, "Not null": true });
  await dialog.getByText(/takes AccessExclusiveLock/).waitFor();
  await dialog.getByText(/rewrites/).waitFor();
  await inspect("alter-column");
  await save();
  node.sql("INSERT INTO parent VALUES (7, 'seven')");
  await change("Add constraint", { Kind: "FOREIGN KEY", Columns: "parent", References: "public.parent (id)", "On delete": "CASCADE" });
  await change("Add constraint", { Name: `${markup}!`, Columns: ["parent", "id"] });
  await change("Add constraint", { Kind: "CHECK", Condition: "parent < 100" });
  await user.row("UNIQUE (parent, id)").waitFor();
  await change("Drop", {}, ["Constraints", "UNIQUE"]);
  await change("Create index", { Columns: markup, Name: "by name", Concurrently: true });
  await change("Add column", { Name: "spare", Type: "date" });
  await change("Drop", {}, ["Columns", "spare"]);
  assert.equal(node.sql(`INSERT INTO ${table} DEFAULT VALUES RETURNING *`), `2|${markup}|7`);
  assert.equal(
    node.sql(
      `SELECT string_agg(contype::text, '' ORDER BY contype) FROM pg_constraint WHERE conrelid = ${literal(table)}::regclass AND contype <> 'n'`,
    ),
    "ccfp",
  );
});

test("a change that waits for a lock is stopped", async () => {
  const waiters = (count: number) => node.until(`SELECT count(*) = ${count} FROM pg_stat_activity WHERE wait_event_type = 'Lock'`);
  const blocker = await node.session(`BEGIN; LOCK ${table} IN SHARE MODE; SELECT pg_backend_pid()`);
  await user.click("Add column");
  await user.submit({ Name: "late" });
  await waiters(1);
  await user.click("Stop");
  await waiters(0);
  await user.see("The change was stopped");
  node.sql(`SELECT pg_terminate_backend(${blocker})`);
  assert.equal(node.sql("SELECT count(*) FROM pg_attribute WHERE attname = 'late'"), "0");
});

test("grants, policies and triggers are edited, and the rows viewed as a role", async () => {
  await change("Add column", { Name: "updated", Type: "timestamptz" });
  await user.row("updated").waitFor();
  await change("Add trigger", { Name: "it's" });
  assert.equal(node.sql(`UPDATE ${table} SET ${name} = 'other' WHERE id = 2 RETURNING updated IS NOT NULL`), "t");
  await change("Pause");
  await user.row("paused").waitFor();
  await change("Grant", { Role: markup, Columns: ["id", markup] });
  await change("Add policy", { Template: "Database roles see and change their own rows", "Column with the owner": markup });
  await card("Triggers")
    .getByText(/it's"\(\)$/)
    .last()
    .click();
  await user.see("RETURN NEW");
  await user.row("CURRENT_USER").waitFor();
  await inspect("structure");
  await user.click("Rows");
  await change("View as…", { Role: markup });
  await rowCount(1);
  assert.deepEqual(await page.getByRole("gridcell").allTextContents(), ["1", markup]);

  node.sql(`CREATE FUNCTION regain() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RESET ROLE; RETURN EXISTS (TABLE public.parent); END'`);
  await user.click("Structure");
  await change("Edit", { "Condition on existing rows": "public.regain()" }, ["Policies", "Database roles"]);
  await user.click("Rows");
  await user.see("permission denied for table parent");
  await user.click("View as myself");
  await user.click("Structure");
  await change("Revoke", {}, ["Grants", "SELECTid"]);
  await change("Drop", {}, ["Policies", "regain"]);
  await change("Drop", {}, ["Triggers", "it's"]);
  await change("Drop", {}, ["Indexes", "by name"]);
  await user.see("It has no triggers");
  await user.see("Without a policy");
  assert.equal(
    node.sql(`SELECT has_column_privilege(${text}, ${literal(table)}, 'id', 'SELECT'), to_regclass(${literal(`${name}."by name"`)})`),
    "f|",
  );
});

test("foreign keys are followed in both directions", async () => {
  node.sql("INSERT INTO parent VALUES (8, 'eight')");
  await user.click("Rows");
  await page.getByRole("link", { name: "Referenced row" }).first().click();
  await cell("seven").waitFor();
  await rowCount(1);
  await page.getByRole("grid").press("Shift+Enter");
  await dialog.getByRole("link", { name: markup.slice(0, 10) }).click();
  await user.see("parent = 7");
  await rowCount(2);
  await page.goto(page.url().replace(/[^/]*$/, "foreign"));
  await page.getByRole("button", { name: "Structure", pressed: true }).waitFor();
});

test("values are edited in place, exactly", async () => {
  node.sql(`CREATE TYPE mood AS ENUM ('calm', ${text});
    CREATE TABLE typed (id bigint PRIMARY KEY, ok bool, mood mood, at timestamp, price numeric DEFAULT 5, doc jsonb, body text);
    INSERT INTO typed VALUES (9007199254740993, true, 'calm', '2026-01-02 03:04:05.123456', 1.5, '{}', 'short'), (2, NULL, NULL, NULL, 9, NULL, '50%')`);
  await openTable("typed");
  const edit = async (content: string, fields: Parameters<typeof save>[0], shown: string) => {
    await cell(content).dblclick();
    await save(fields);
    await cell(shown).waitFor();
  };
  await edit("t", { ok: "false" }, "f");
  await edit("calm", { mood: markup }, markup);
  await cell("2026-01-02 03:04:05.123456").dblclick();
  await user.inspect("cell");
  await save({ "Pick at": "2027-02-03T04:05:06" });
  await edit("1.5", { price: "12345678901234567890.000000001" }, "12345678901234567890.000000001");
  await edit("9", { Default: true }, "5");
  await cell("{}").dblclick();
  await page.keyboard.type("{");
  assert.match(await dialog.getByLabel("doc").evaluate((area: HTMLTextAreaElement) => area.validationMessage), /not JSON/);
  await save({ doc: "[9007199254740993]" });
  await cell("[9007199254740993]").click();
  await page.keyboard.press("ArrowRight");
  await page.keyboard.press("Enter");
  await dialog.getByLabel("body").fill("long");
  await page.keyboard.press("Shift+Enter");
  await page.keyboard.press("Enter");
  await cell("long↵").waitFor();
  assert.equal(await page.locator(":focus").getAttribute("role"), "grid");
  assert.equal(
    node.sql("SELECT * FROM typed WHERE id > 2"),
    `9007199254740993|f|${markup}|2027-02-03 04:05:06.123456|12345678901234567890.000000001|[9007199254740993]|long`,
  );
  await cell("f").dblclick();
  node.sql("UPDATE typed SET ok = true WHERE id > 2");
  await fill(dialog, { NULL: true });
  await user.click("Save");
  await user.see("No row was affected");
  await page.keyboard.press("Escape");
  await cell("t").dblclick();
  await save({ NULL: true });
  assert.equal(node.sql("SELECT count(ok) FROM typed"), "0");
  await page.getByRole("rowheader").last().click();
  await inspect("typed-row");
});

test("rows are sorted and filtered", async () => {
  const first = (id: string) => page.locator('[aria-rowindex="2"]').getByText(id, { exact: true }).waitFor();
  await page.getByRole("columnheader", { name: "price" }).click();
  await page.getByRole("columnheader", { name: "price" }).click();
  await first("9007199254740993");
  await change("Filter", { Column: "body", Operator: "contains", Value: "%" });
  await first("2");
  await rowCount(1);
  await inspect("filtered");
  await change("Filter", { Column: "mood", Value: markup });
  await user.see("No row matches");
  await user.click("Remove body contains %");
  await first("9007199254740993");
});

test("Save stays on screen with 100 columns", async () => {
  node.sql(`CREATE TABLE wide (${Array.from({ length: 100 }, (_, i) => `c${i} int`)})`);
  await openTable("wide");
  await user.click("Add row");
  const box = await dialog.getByRole("button", { name: "Save" }).boundingBox();
  assert.ok(box && box.y + box.height < 820);
  await save({ c99: "1" });
  assert.equal(node.sql("SELECT c99 FROM wide"), "1");
});

test("a view's query is shown and replaced, with its options", async () => {
  node.sql("CREATE VIEW titles WITH (security_invoker) AS SELECT title FROM parent");
  await openTable("titles");
  await user.click("Structure");
  await user.see("FROM public.parent");
  await change("Edit query", { Query: "SELECT title, id FROM parent" });
  await card("Columns").getByRole("cell", { name: "id", exact: true }).waitFor();
  assert.equal(node.sql("SELECT reloptions FROM pg_class WHERE relname = 'titles'"), "{security_invoker=true}");
});

test("an ordinary role sees the structure, and is refused the rest", async () => {
  node.sql("CREATE ROLE guest LOGIN PASSWORD 'p'");
  const guest = await User.open(browser, node.link);
  await guest.submit({ Role: "guest", Password: "p" });
  await guest.page.getByRole("heading", { name: "Overview" }).waitFor();
  await guest.visit("Users");
  await guest.see("Prepare database");
  await steps(guest).openTable("parent");
  await guest.see("permission denied for table parent");
  await guest.click("Structure");
  await guest.see("It has no triggers");
  await guest.settle();
  assert.deepEqual(await guest.page.getByRole("alert").allTextContents(), []);
  await guest.click("Add column");
  await guest.page.getByLabel("Name", { exact: true }).fill("x");
  await guest.see("must be owner");
  assert.deepEqual(guest.faults, []);
  await guest.page.close();
});
