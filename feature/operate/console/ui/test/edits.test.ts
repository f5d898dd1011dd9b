// A form changes what its user has changed, and nothing else.
import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { fill, steps } from "./forms";
import { launch, Node, User } from "./harness";

const browser = await launch();
const node = await Node.start();
const user = await User.open(browser, node.link);
const { page } = user;
const { dialog, card, save, change, openTable } = steps(user);
after(() => Promise.all([browser.close(), node.stop()]));
afterEach(async () => {
  await page.keyboard.press("Escape");
  assert.deepEqual(user.faults.splice(0), []);
});

node.sql(`CREATE ROLE ann LOGIN PASSWORD 'p'; CREATE ROLE bob; CREATE ROLE "PUBLIC";
  CREATE TABLE t (id int PRIMARY KEY, word varchar(9) COLLATE "POSIX", size text DEFAULT CASE WHEN random() < 2 THEN 'small' END);
  COMMENT ON COLUMN t.id IS E'first\\nsecond';
  CREATE POLICY mine ON t FOR UPDATE TO ann USING (id > 0) WITH CHECK (id > 1); COMMENT ON POLICY mine ON t IS 'why';
  CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
  CREATE TRIGGER audit BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f(); ALTER TABLE t ENABLE ALWAYS TRIGGER audit;
  GRANT SELECT ON t TO ann WITH GRANT OPTION; SET ROLE ann; GRANT SELECT ON t TO bob`);
await openTable("t");
await user.click("Structure");

const edit = (title: string, hasText: string) =>
  card(title).getByRole("row").filter({ hasText }).getByRole("button", { name: "Edit", exact: true }).click();

async function retype(label: string, replace: (text: string) => string) {
  await save({ [label]: replace(await dialog.getByLabel(label, { exact: true }).inputValue()) });
}

test("a new type keeps the collation, if it can have one", async () => {
  const column = "SELECT data_type, collation_name FROM information_schema.columns WHERE table_name = 't' AND column_name = 'word'";
  await change("Edit", { Type: "text" }, ["Columns", "word"]);
  assert.equal(node.sql(column), "text|POSIX");
  await user.row("varying").waitFor({ state: "detached" });
  await change("Edit", { Type: "integer", Collation: "", "Cast explicitly": true }, ["Columns", "word"]);
  assert.equal(node.sql(column), "integer|");
});

test("an edited default stays an expression", async () => {
  await edit("Columns", "size");
  await retype("Default", (text) => text.replace("small", "large"));
  assert.equal(node.sql("INSERT INTO t (id) VALUES (1) RETURNING size"), "large");
});

test("an edited comment keeps its lines", async () => {
  await edit("Columns", "first");
  await retype("Comment", (text) => `${text}!`);
  assert.equal(node.sql("SELECT col_description('t'::regclass, 1)"), "first\nsecond!");
});

const policy = `SELECT policyname, cmd, roles, qual, with_check, obj_description(oid, 'pg_policy') FROM pg_policies, pg_policy`;

test("a policy keeps its comment, and what another session has changed", async () => {
  await edit("Policies", "mine");
  node.sql("ALTER POLICY mine ON t TO bob WITH CHECK (id > 5)");
  await save({ Name: "ours", "Condition on existing rows": "id > 2" });
  assert.equal(node.sql(policy), "ours|UPDATE|{bob}|(id > 2)|(id > 5)|why");
  await change("Edit", { Command: "ALL", "Condition on new rows": "" }, ["Policies", "ours"]);
  assert.equal(node.sql(policy), "ours|ALL|{bob}|(id > 2)||why");
});

test("a form that replaces a policy or a view refuses to undo another session's change", async () => {
  const refused = async (fields: Record<string, string>) => {
    await fill(dialog, fields);
    await dialog.getByRole("button", { name: "Save" }).click();
    await dialog.getByText("has changed since").waitFor();
    await page.keyboard.press("Escape");
  };
  await user.row("ALL").waitFor();
  await edit("Policies", "ours");
  node.sql("ALTER POLICY ours ON t USING (id > 9); CREATE VIEW v AS SELECT 1 AS n");
  await refused({ Command: "SELECT" });
  assert.equal(node.sql(policy), "ours|ALL|{bob}|(id > 9)||why");
  await openTable("v");
  await user.click("Structure");
  await user.click("Edit query");
  node.sql("ALTER VIEW v SET (security_invoker)");
  await refused({ Query: "SELECT 2 AS n" });
  assert.equal(node.sql("SELECT reloptions FROM pg_class WHERE relname = 'v'; DROP VIEW v"), "{security_invoker=true}");
  await openTable("t");
  await user.click("Structure");
});

test("a condition may end with a comment", async () => {
  await change("Add policy", { Template: "Custom", Name: "remark", "Condition on existing rows": "id = 1\n-- AND id = 2" });
  assert.equal(node.sql("SELECT qual FROM pg_policies WHERE policyname = 'remark'"), "(id = 1)");
});

test("a trigger that fires on replicas too can resume as such", async () => {
  await user.row("audit").getByText("always").waitFor();
  await change("Pause");
  await change("Resume", { Fires: "always" });
  assert.equal(node.sql("SELECT tgenabled FROM pg_trigger WHERE tgname = 'audit'"), "A");
});

test("a privilege is revoked whoever has granted it", async () => {
  await change("Revoke", {}, ["Grants", "bob"]);
  assert.equal(node.sql("SELECT has_table_privilege('bob', 't', 'SELECT')"), "f");
});

test('a role named "PUBLIC" is not everybody', async () => {
  await change("Grant", { Role: "PUBLIC" });
  assert.equal(node.sql("SELECT has_table_privilege('PUBLIC', 't', 'SELECT'), has_table_privilege('bob', 't', 'SELECT')"), "t|f");
});

test("a grant that has no effect says so", async () => {
  const ann = await User.open(browser, node.link);
  await ann.submit({ Role: "ann", Password: "p" });
  await ann.page.getByRole("heading", { name: "Overview" }).waitFor();
  await steps(ann).openTable("t");
  await ann.click("Structure");
  await ann.click("Grant");
  await fill(ann.page.getByRole("dialog"), { Role: "bob", Privileges: "DELETE" });
  await ann.submit();
  await ann.see("not all privileges were granted");
  await ann.page.close();
});

test("a dashboard's parameter matches a value as it is shown", async () => {
  node.sql(`SELECT datapunk.save_query('q', $$SELECT * FROM (VALUES (true, 'kept'), (false, 'gone')) v (ok, word)$$, dashboard => 'd');
    SELECT datapunk.save_dashboard('d', '{"parameters": [{"name": "ok", "value": "t"}]}')`);
  await user.visit("Dashboards");
  await page.getByRole("gridcell", { name: "kept" }).waitFor();
  assert.equal(await page.getByRole("gridcell", { name: "gone" }).count(), 0);
});

test("changing a bucket's limit does not make it public again", async () => {
  node.sql("SELECT datapunk.prepare_app(); INSERT INTO storage.buckets (id, name, public) VALUES ('b', 'b', true)");
  await user.visit("Files");
  await user.click("Change");
  node.sql("UPDATE storage.buckets SET public = false");
  await save({ "Largest file": "1 kB" });
  assert.equal(node.sql("SELECT public, file_size_limit FROM storage.buckets"), "f|1024");
});
