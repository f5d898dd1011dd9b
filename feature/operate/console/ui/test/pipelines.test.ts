import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { after, afterEach, test } from "node:test";
import { Worker } from "node:worker_threads";
import { identifier, literal } from "../src/sql";
import { launch, Node, User } from "./harness";

const markup = `<img src=x onerror=alert(1)> O'Neil "A.b" \\ 5%/`;
const table = identifier(markup);

// An MQTT broker with one retained message, in a thread of its own. It reports the clean-session flag of each client.
const broker = new Worker(
  `const { parentPort } = require("node:worker_threads");
  const message = Buffer.from('\\0\\x01t{"room": "hall", "degrees": 21.5}');
  const server = require("node:net").createServer((socket) => socket.on("error", () => {}).on("data", (packet) => {
    if (packet[0] === 0x10) parentPort.postMessage(packet[packet.indexOf("MQTT") + 5] & 2), socket.write(Buffer.of(0x20, 2, 0, 0));
    else if (packet[0] === 0x82) socket.write(Buffer.of(0x90, 3, packet[2], packet[3], packet.at(-1), 0x31, message.length, ...message));
    else if (packet[0] === 0xc0) socket.write(Buffer.of(0xd0, 0));
    else socket.destroy();
  })).listen(0, "127.0.0.1", () => parentPort.postMessage(server.address().port))`,
  { eval: true },
);
const brokerPort = String(await once(broker, "message"));
const cleanSessions: boolean[] = [];
broker.on("message", (flag) => cleanSessions.push(!!flag));

const hook = new Worker(
  `const server = require("node:http").createServer((request, response) => request.resume().on("end", () => response.end()))
    .listen(0, "127.0.0.1", () => require("node:worker_threads").parentPort.postMessage(server.address().port))`,
  { eval: true },
);
const hookPort = String(await once(hook, "message"));

const browser = await launch();
const node = await Node.start();
const user = await User.open(browser, node.link);
const { page } = user;
after(() => Promise.all([browser.close(), node.stop(), broker.terminate(), hook.terminate()]));
afterEach(async () => assert.deepEqual([...user.faults.splice(0), ...(await page.getByRole("alert").allTextContents())], []));

const folder = `${node.directory}/orders/`;
mkdirSync(folder);

async function begin(origin: string) {
  await user.visit("Pipelines");
  await user.click("Create pipeline");
  await user.click(origin);
}

test("a pipeline is set up from a preview of a folder", async () => {
  writeFileSync(
    `${folder}a.csv`,
    "id,<b>Item's,price\n1,tea,2.50\n2,<img src=x onerror=alert(1)>,3\n3,too,many,values\n4,milk,1\n5,rice,2\n",
  );
  await user.visit("Pipelines");
  await user.inspect("pipelines-empty");
  await begin("Files");
  await page.getByLabel("Folder, pattern or URL").fill(folder);
  await user.click("Preview");
  await user.row("tea").waitFor();
  await user.see("a.csv:4");
  assert.equal(await page.getByLabel("Type of price").inputValue(), "numeric");
  await page.getByLabel("Key").first().check();
  await user.inspect("pipeline-preview");
  await page.setViewportSize({ width: 375, height: 700 });
  await user.inspect("pipeline-preview-narrow");
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 375);
  await page.setViewportSize({ width: 1360, height: 820 });
  assert.equal(node.sql("SELECT count(*) FROM datapunk.objects"), "0");
  await page.getByLabel("Table name").fill(markup);
  await user.act("Continue");
  await page.getByRole("heading", { name: markup }).waitFor();
  await node.until(`SELECT count(*) = 4 FROM ${table}`);
});

test("rejected rows are corrected, retried or discarded, and each is loaded once", async () => {
  writeFileSync(`${folder}b.csv`, "id,<b>Item's,price\n9007199254740993,coffee,free\n1,duplicate,1\n4,later,1\n8,fine,1\n");
  await user.row("coffee").waitFor();
  await user.row(/b\.csv.*yes/).waitFor();
  await user.see("has rejected rows: they are in");
  assert.deepEqual(await page.locator(".badge.good, .badge.warn").allTextContents(), ["running, with warnings"]);
  await user.inspect("pipeline");
  await user.act("Correct", { price: "still free" }, "coffee");
  await user.row("still free").getByRole("button", { name: "Correct" }).click();
  await user.inspect("pipeline-correct");
  await user.submit({ price: "4.20", "<b>Item's": markup });
  await user.see("1 loaded, 0 rejected again");
  await page.keyboard.press("Escape");
  await user.row("still free").waitFor({ state: "detached" });
  await user.act("Correct", { Record: "3,bread,5" }, "too,many");
  await user.row("too,many").waitFor({ state: "detached" });
  await user.act("Discard", {}, /"duplicate"|1,duplicate/);
  node.sql(`DELETE FROM ${table} WHERE id = 4`);
  await user.act("Retry all");
  await user.see("No rejected row is waiting");
  await page.locator(".badge.good").getByText("running").waitFor();
  const loaded = node.sql(`SELECT id, "<b>Item's", price FROM ${table} WHERE id NOT IN (2, 5, 8) ORDER BY id`);
  assert.equal(loaded, `1|tea|2.50\n3|bread|5\n4|later|1\n9007199254740993|${markup}|4.20`);
});

test("a pipeline is paused, resumed, changed and dropped, and shows its error", async () => {
  await user.act("Pause");
  writeFileSync(`${folder}c.csv`, "id,colour\n10,red\n");
  assert.equal(node.sql(`SELECT pg_sleep(1.5); SELECT state, last_error FROM datapunk.pipelines`), "paused|");
  await user.act("Resume");
  await page.getByRole("alert").getByText("colour").waitFor();
  await user.inspect("pipeline-failing");
  await user.click("Change");
  await user.submit({ "New columns": "add" });
  await node.until(`SELECT EXISTS (SELECT FROM ${table} WHERE id = 10)`);
  await user.visit("Pipelines");
  await user.row("running").waitFor();
  await user.inspect("pipelines");
  await user.visit("Objects");
  await user.act("Drop", {}, "pipeline");
  assert.equal(node.sql("SELECT count(*) FROM datapunk.pipelines"), "0");
});

test("another database is connected, previewed and followed", async () => {
  node.sql("CREATE DATABASE shop");
  node.sql(
    "\\c shop\nCREATE TABLE item (id int PRIMARY KEY, name text); INSERT INTO item SELECT g, 'item ' || g FROM generate_series(1, 50) g",
  );
  await begin("Database");
  await user.click("Connect PostgreSQL");
  await page.getByText("More options").click();
  await page.getByLabel("Password").fill("hunter2");
  assert.doesNotMatch((await page.locator("dialog pre").textContent()) ?? "", /hunter2/);
  const { hostname, port } = new URL(node.link);
  await user.submit({
    Name: markup,
    Host: hostname,
    Port: port,
    Database: "shop",
    User: "postgres",
    "Remote schema": "public",
    Table: "item",
  });
  await user.row("item 20").waitFor();
  assert.equal(await page.locator(".sample tbody tr").count(), 20);
  assert.equal(node.sql("SELECT count(*) FROM pg_replication_slots"), "0");
  assert.match(node.sql("SELECT umoptions FROM pg_user_mappings"), /password=hunter2/);
  await page.getByLabel("Key").first().check();
  await user.act("Continue");
  await node.until("SELECT count(*) = 50 FROM item");
  node.sql("\\c shop\nDELETE FROM item WHERE id > 1");
  await node.until("SELECT count(*) = 1 FROM item");
  await user.row("following").waitFor();
  node.sql("ALTER TABLE item ADD CHECK (id < 100); SELECT datapunk.alter_pipeline('item', on_error => 'quarantine')");
  node.sql("\\c shop\nINSERT INTO item VALUES (100)");
  await user.see("has a diverged copy in public.item");
  await user.act("Discard all");
  await user.see("No rejected row is waiting");
  assert.deepEqual(await page.locator(".badge.good, .badge.warn").allTextContents(), ["running, with warnings", "diverged"]);
  await user.inspect("pipeline-diverged");
});

test("a broker is previewed without a lasting session, and its JSON becomes columns", async () => {
  await begin("Broker");
  await user.act("Connect MQTT", { Name: "home", Broker: `127.0.0.1:${brokerPort}`, Topic: "t" });
  await user.act("Make JSON members columns");
  assert.equal(await page.getByLabel("Type of degrees").inputValue(), "numeric");
  await user.row("hall").waitFor();
  assert.deepEqual(cleanSessions, [true, true]);
  await user.act("Continue");
  await node.until("SELECT EXISTS (SELECT FROM public.messages WHERE room = 'hall' AND degrees = 21.5)");
  await user.act("Drop");
});

test("the other wrappers accept the options of their forms", async () => {
  const address = `127.0.0.1:${brokerPort}`;
  const forms: [string, string, Record<string, string>][] = [
    ["Files", "S3", { Endpoint: `http://${address}`, Scope: "s3://shop", "Access key ID": "id", "Secret access key": "key" }],
    ["Broker", "Kafka", { Brokers: address, Topic: "orders", Username: "app", Password: "word" }],
    ["Broker", "NATS", { Servers: address, Stream: "orders", Token: "word" }],
    ["Database", "MongoDB", { Address: "127.0.0.1", Port: brokerPort, Database: "shop", Collection: "orders" }],
  ];
  for (const [origin, title, fields] of forms) {
    await begin(origin);
    await user.click(`Connect ${title}`);
    await page.getByText("More options").click();
    await user.submit({ Name: title, ...fields });
    await node.until(`SELECT EXISTS (SELECT FROM pg_user_mappings WHERE srvname = '${title}')`);
    await page.goto(new URL("#/objects", node.link).href);
    await page.getByRole("heading", { name: "Objects", level: 1 }).waitFor();
  }
});

test("an ordinary role loads one of its tables into another, and its error table is not read unasked", async () => {
  node.sql(`CREATE ROLE ann LOGIN; GRANT CREATE ON SCHEMA public TO ann; GRANT EXECUTE ON FUNCTION datapunk.console_link TO ann; SET ROLE ann;
    CREATE TABLE inbox (id int, note text); INSERT INTO inbox VALUES (1, ${literal(markup)}); CREATE TABLE kept (id int, note text, kind text NOT NULL)`);
  const ann = await User.open(browser, new URL(node.sql("SET SESSION AUTHORIZATION ann; SELECT datapunk.console_link()"), node.link).href);
  await ann.visit("Pipelines");
  await ann.click("Create pipeline");
  await ann.page.getByLabel("Folder, pattern or URL").fill(folder);
  await ann.click("Preview");
  await ann.page.getByRole("alert").getByText("42501").waitFor();
  await ann.click("Database");
  await ann.page.getByLabel("Table", { exact: true }).fill("inbox");
  await ann.click("Preview");
  await ann.click("Existing table");
  await ann.page.getByLabel("Target table").fill("kept");
  await ann.act("Continue", { "Cursor column": "id" });
  await ann.row("not-null").waitFor();
  await ann.see("has rejected rows");

  await page.goto(ann.page.url());
  await user.see("belongs to another role");
  await user.click("Show the rows");
  await user.row("not-null").waitFor();

  await ann.visit("Overview");
  await ann.see("has rejected rows");
  await ann.page.goBack();
  await ann.act("Correct", { kind: "letter" }, "not-null");
  assert.equal(node.sql("TABLE kept"), `1|${markup}|letter`);
  assert.deepEqual(ann.faults, []);
});

test("a sink whose receiver differs has a warning until it is resynchronized", async () => {
  node.sql(`ALTER SYSTEM SET datapunk.outbound_allow = '127.0.0.1:${hookPort}'; SELECT pg_reload_conf()`);
  node.sql(
    `CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF parts DEFAULT; INSERT INTO parts VALUES (1)`,
  );
  node.sql(`SELECT datapunk.create_sink('mirror', 'parts', 'http://127.0.0.1:${hookPort}')`);
  await node.until("SELECT rows_sent = 1 FROM datapunk.sinks");
  node.sql("SET client_min_messages = error; TRUNCATE part");
  await user.visit("Jobs");
  await user.row("may differ from its table").waitFor();
  await user.inspect("sink-warning");
  await user.visit("Objects");
  await user.row("mirror").getByText("with warnings").waitFor();
  await user.visit("Jobs");
  await user.act("Resync");
  await user.row("mirror").locator(".badge.good").waitFor();
  assert.equal(node.sql("SELECT rows_sent FROM datapunk.sinks"), "2");
});

test("an ambiguous file names its option, and an import and a pipeline then read it alike", async () => {
  const content = 'booked,amount\n01/02/2024,"1,234"\n03/04/2024,"2,345"\n';
  const choose = async () => {
    await page.getByLabel("Date order").selectOption("dmy");
    await page.getByLabel("Decimal separator").selectOption(",");
    await page.getByLabel("Encoding").selectOption("win1252");
  };
  await user.drop("imported.csv", content);
  await page.getByRole("alert").getByText("Use “Date order” dmy").waitFor();
  await user.inspect("import-ambiguous");
  await choose();
  await user.row("1.234").waitFor();
  await user.click("Import");
  await user.see("Loaded 2 rows");

  mkdirSync(`${node.directory}/bank`);
  writeFileSync(`${node.directory}/bank/a.csv`, content);
  await begin("Files");
  await page.getByLabel("Folder, pattern or URL").fill(`${node.directory}/bank/`);
  await user.click("Preview");
  await user.see("Use date_order");
  await user.inspect("pipeline-ambiguous");
  await choose();
  await user.click("Preview");
  await user.row("1.234").waitFor();
  await user.act("Continue");
  await node.until("SELECT count(*) = 2 FROM bank");
  for (const name of ["imported", "bank"]) assert.equal(node.sql(`TABLE ${name} ORDER BY 1`), "2024-02-01|1.234\n2024-04-03|2.345");
});
