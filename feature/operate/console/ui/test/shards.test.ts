import assert from "node:assert/strict";
import { test } from "node:test";
import { launch, Node, User } from "./harness";

test("shards are mapped, and rebalanced when a node founds a cluster", async (t) => {
  const browser = await launch();
  const node = await Node.start("-c", "datapunk.raft_groups=2");
  t.after(() => Promise.all([browser.close(), node.stop()]));
  node.sql(`CREATE EXTENSION citus;
    CREATE TABLE "<img src=x onerror=f()>" (id int) WITH (datapunk.distribution_column = id, datapunk.shard_count = 4);
    CREATE TABLE orders (id int) WITH (datapunk.distribution_column = id); INSERT INTO orders SELECT generate_series(1, 1000)`);
  const user = await User.open(browser, node.link);
  node.command("token");
  await user.visit("Shards");
  await user.row("create group").waitFor();
  const blocks = user.page.locator("figure.shards").first().locator("span");
  assert.deepEqual(await blocks.allTextContents(), ["0", "0", "0", "0"]);
  await user.act("Rebalance");
  await user.row("finished").waitFor();
  await user.page.reload();
  await user.see("There is nothing to move");
  await user.inspect("shards");
  assert.deepEqual((await blocks.allTextContents()).sort(), ["1", "1", "2", "2"]);
  await user.page.setViewportSize({ width: 375, height: 700 });
  assert.equal(await user.page.evaluate(() => document.documentElement.scrollWidth), 375);
  assert.deepEqual(user.faults, []);
});
