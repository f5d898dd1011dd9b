import assert from "node:assert/strict";
import { test } from "node:test";
import { launch, Node, User } from "./harness";

test("a follower's console shows the CPU, disk and lag of all nodes", async (t) => {
  const browser = await launch();
  const nodes = [await Node.start()];
  t.after(() => Promise.all([browser.close(), ...nodes.map((node) => node.stop())]));
  const [first] = nodes as [Node];
  process.env.DATAPUNK_TOKEN = first.command("token");
  for (const count of [2, 3]) {
    nodes.push(await Node.start("--join", new URL(first.link).host));
    await first.until(`SELECT count(*) = ${count} FROM datapunk.node_load WHERE disk_bytes > 0 AND memory_bytes > 0`);
  }
  const follower = nodes[1] as Node;
  follower.link = `http://${first.sql("SELECT address FROM datapunk.nodes ORDER BY id OFFSET 1 LIMIT 1")}`;
  const user = await User.open(browser, follower.command("console"));
  await user.visit("Nodes");
  const load = user.page.getByRole("region", { name: "Load" });
  await load.getByRole("progressbar").nth(5).waitFor();
  await user.inspect("nodes");
  await nodes[2]?.stop();
  await load.getByRole("progressbar").nth(5).waitFor({ state: "detached" });
  assert.equal(await load.getByRole("row").count(), 4);
  assert.deepEqual(user.faults, []);
});
