// Runs the official TypeScript client against datapunk mcp. DATAPUNK names the binary.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";

interface Result {
  columns?: string[];
  rows?: (string | null)[][];
  status?: string;
  truncated?: string[];
}
type Arguments = Record<string, unknown>;

const binary = process.env.DATAPUNK ?? assert.fail("set DATAPUNK");
const data = mkdtempSync(join(tmpdir(), "datapunk-mcp-"));
const probe = createServer().listen(Number(process.env.PORT ?? 0), "127.0.0.1");
await once(probe, "listening");
const env = { PGHOST: "127.0.0.1", PGPORT: String((probe.address() as AddressInfo).port), PGUSER: "postgres" };
await once(probe.close(), "close");

async function awaitValue(query: string, value: string): Promise<void> {
  const deadline = Date.now() + 60_000;
  while (spawnSync(binary, ["sql", "-At", "-c", query], { env, encoding: "utf8" }).stdout.trim() !== value) {
    assert.ok(Date.now() < deadline, `${query} never returned ${value}`);
    await sleep(50);
  }
}

/** Starts the node, and returns a function that stops it. */
async function startNode(): Promise<() => Promise<unknown>> {
  const node = spawn(binary, ["start", "--data", data, "--listen", `${env.PGHOST}:${env.PGPORT}`, "--socket", ""], { stdio: "ignore" });
  process.on("exit", () => node.kill());
  await awaitValue("SELECT 1", "1");
  return () => (node.kill(), once(node, "exit"));
}

async function connect(...flags: string[]): Promise<Client> {
  const client = new Client({ name: "test", version: "1" });
  await client.connect(new StdioClientTransport({ command: binary, args: ["mcp", ...flags], env }));
  await client.listTools(); // from now on, the client checks results against their schemas
  return client;
}

async function call(client: Client, name: string, args: Arguments = {}): Promise<Result> {
  const answer = await client.callTool({ name, arguments: args });
  if (answer.isError) throw new Error(JSON.stringify(answer.content));
  return answer.structuredContent as Result;
}

let stopNode = await startNode();
const [reader, writer] = [await connect("--max-rows", "50"), await connect("--write")];
const sleepers = "SELECT count(*) FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(1000)'";

after(async () => {
  await Promise.all([reader.close(), writer.close()]);
  await stopNode();
  rmSync(data, { recursive: true });
});

test("only --write offers tools that write", async () => {
  const writing = async (client: Client) => (await client.listTools()).tools.filter((t) => !t.annotations?.readOnlyHint).map((t) => t.name);
  assert.deepEqual(await writing(reader), []);
  assert.deepEqual(await writing(writer), ["create_branch", "drop_branch", "execute", "merge_branch"]);
});

test("catalog, queries, plans, advice and health", async () => {
  await call(writer, "execute", { sql: "CREATE TABLE item (id bigint PRIMARY KEY, price numeric); CREATE INDEX twice ON item (id)" });
  assert.equal((await call(writer, "execute", { sql: "INSERT INTO item VALUES ($1, $2)", params: ["9007199254740993", "0.10"] })).status, "INSERT 0 1");
  assert.deepEqual((await call(reader, "query", { sql: "SELECT *, NULL FROM item" })).rows, [["9007199254740993", "0.10", null]]);
  assert.match(String((await call(reader, "list_objects")).rows), /public,item,table/);
  assert.match(String((await call(reader, "describe_object", { name: "item" })).rows), /price numeric/);
  assert.match(String((await call(reader, "explain", { sql: "TABLE item", analyze: true })).rows), /actual time/);
  assert.match(String((await call(reader, "index_advice")).rows), /DROP INDEX.*twice/);
  assert.ok((await call(reader, "health")).columns?.includes("remedy"));
});

test("the server refuses a superuser's writes", async () => {
  for (const sql of ["DELETE FROM item", "DO 'BEGIN COMMIT; DELETE FROM item; END'", "ALTER SYSTEM SET work_mem = '9MB'", "SELECT dolt_branch('b')"]) {
    await assert.rejects(call(reader, "query", { sql }), /25006/);
  }
  await assert.rejects(call(reader, "execute", { sql: "DELETE FROM item" }), /unknown tool/);
});

test("results are capped", async () => {
  const result = await call(reader, "query", { sql: "SELECT generate_series(1, 1e15::bigint)" });
  assert.equal(result.rows?.length, 50);
  assert.match(String(result.truncated), /--max-rows/);
});

test("branches", async () => {
  await call(writer, "create_branch", { name: "sale" });
  await call(writer, "execute", { sql: "UPDATE item SET price = 8", branch: "sale" });
  assert.deepEqual((await call(reader, "list_branches")).rows?.map((row) => row[0]), ["main", "sale"]);
  assert.match(String((await call(reader, "diff_branch", { to: "sale", table: "item" })).rows), /modified/);
  await call(writer, "merge_branch", { name: "sale" });
  await call(writer, "drop_branch", { name: "sale" });
  assert.deepEqual((await call(reader, "query", { sql: "SELECT price FROM item" })).rows, [["8"]]);
});

test("cancelling a call, or closing the client, ends the statement", async (t) => {
  const [client, abort] = [await connect("--timeout", "1h"), new AbortController()];
  t.after(() => client.close());
  for (const [signal, end] of [[abort.signal, () => abort.abort()], [undefined, () => client.close()]] as const) {
    const failed = assert.rejects(client.callTool({ name: "query", arguments: { sql: "SELECT pg_sleep(1000)" } }, undefined, { signal }));
    await awaitValue(sleepers, "1");
    await end();
    await failed;
    await awaitValue(sleepers, "0");
  }
});

test("calls work again after a restart of the node", async () => {
  await stopNode();
  await assert.rejects(call(reader, "health"), /failed to connect/);
  stopNode = await startNode();
  assert.deepEqual((await call(reader, "query", { sql: "SELECT count(*) FROM item" })).rows, [["1"]]);
});
