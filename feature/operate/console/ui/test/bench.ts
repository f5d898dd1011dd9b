// Prints how long each page takes from the click until its data is shown: the first time, and the median of five.
// It ends with the slowest statements, by their best times, on which other load has the least effect.
import { launch, Node, User } from "./harness";

const tables = Number(process.env.TABLES ?? 10_000);
const [node, browser] = [await Node.start(), await launch()];
try {
  node.sql(`CREATE ROLE reader; DO $$ BEGIN FOR i IN 1..${tables} LOOP
    EXECUTE format('CREATE TABLE t%s (id int PRIMARY KEY, parent int REFERENCES t%s, note text)', i, (i + 1) / 2);
    EXECUTE format('INSERT INTO t%1$s VALUES (1); GRANT SELECT ON t%1$s TO reader', i);
    IF i % 100 = 0 THEN COMMIT; END IF; END LOOP; END $$;
    SELECT datapunk.save_query('t' || i, 'TABLE t' || i, dashboard => 'Main') FROM generate_series(1, 6) i`);
  const user = await User.open(browser, node.link);
  const { page } = user;
  const statements = new Map<string, number>();
  page.on("requestfinished", (request) => {
    const sql: string | undefined = request.postDataJSON()?.sql;
    if (sql) statements.set(sql, Math.min(statements.get(sql) ?? Infinity, request.timing().responseEnd));
  });
  const times = new Map<string, number[]>();
  const measure = async (name: string, open: () => Promise<unknown>) => {
    const start = performance.now();
    await open();
    times.set(name, [...(times.get(name) ?? []), Math.round(performance.now() - start)]);
    for (const text of await page.getByRole("alert").allTextContents()) throw new Error(`${name}: ${text}`);
  };
  const titles = await user.pages();
  for (let round = 0; round < 5; round++) {
    for (const name of titles) await measure(name, () => user.visit(name));
    await user.visit("Tables");
    await measure("Rows", () =>
      page
        .locator("td a")
        .first()
        .click()
        .then(() => page.getByRole("grid").waitFor()),
    );
    await measure("Structure", () => user.click("Structure").then(user.settle));
    await user.visit("Tables");
    await measure("New table", async () => {
      await page.getByRole("link", { name: "New table" }).click();
      await page.getByLabel("Table name").fill("fresh");
      await user.settle();
    });
    await measure("A dashboard of six panels", async () => {
      await page.evaluate(() => location.assign("#/dashboards/postgres/Main"));
      await page.getByRole("grid").nth(5).waitFor();
    });
    await measure("Search", async () => {
      await page.keyboard.press("Control+k");
      await page.keyboard.type(`t${tables}`);
      await page.getByRole("option", { name: `t${tables}` }).waitFor();
    });
    await page.keyboard.press("Escape");
  }
  console.table(
    Object.fromEntries([...times].map(([name, ms]) => [name, { "first, ms": ms[0], "median, ms": ms.toSorted((a, b) => a - b)[2] }])),
  );
  for (const [sql, ms] of [...statements].toSorted((a, b) => b[1] - a[1]).slice(0, 15))
    console.log(`${Math.round(ms)} ms: ${sql.replace(/\s+/g, " ").slice(0, 130)}`);
} finally {
  await Promise.all([browser.close(), node.stop()]);
}
