import assert from "node:assert/strict";
import { after, test } from "node:test";
import { markup, steps } from "./forms";
import { launch, Node, User } from "./harness";

const browser = await launch();
// Without a working Deno, which this suite does not install, a function fails to start and logs that.
const node = await Node.start("-c", "datapunk.deno=false");
const user = await User.open(browser, node.link);
const { dialog, card, inspect } = steps(user);
after(() => Promise.all([browser.close(), node.stop()]));

test("the page Functions shows states and logs, and changes secrets", async () => {
  await user.visit("Functions");
  await user.see("There are no functions");
  node.sql(`SELECT datapunk.prepare_app(api_url => 'https://app.test');
    SELECT datapunk.deploy_function(name, '{"index.ts": ""}', verify_jwt => false) FROM unnest('{checkout,unused}'::text[]) name`);
  assert.equal((await fetch(new URL(`/functions/v1/checkout/${encodeURIComponent(markup)}`, node.link))).status, 503);
  await card("Edge Functions").getByRole("row").filter({ hasText: "checkout" }).getByText("failed").waitFor();
  await user.see(`GET /checkout/${markup}`);

  await user.click("Set secret");
  await dialog.getByLabel("Name", { exact: true }).fill("TOKEN");
  await dialog.getByLabel("Value", { exact: true }).fill("it's hidden");
  assert.doesNotMatch(await dialog.locator("pre").innerText(), /hidden/);
  await user.submit();
  await user.row(/TOKEN/).waitFor();
  assert.equal(node.sql("TABLE datapunk_functions.secrets"), "TOKEN|it's hidden");
  await inspect("functions");
  await user.act("Remove", {}, /TOKEN/);
  await user.see("There are no secrets");

  await user.row("unused").getByRole("button", { name: "Log", exact: true }).click();
  await card("Log of unused").getByText("Nothing has been logged").waitFor();
  await user.act("Drop", {}, "unused");
  await card("Logs").getByText("the process has ended").waitFor();
  assert.deepEqual(user.faults, []);
});
