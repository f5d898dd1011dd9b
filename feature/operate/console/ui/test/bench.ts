// Prints how long each page takes from the click until its data is shown: the first time, and the median of five.
import { launch, Node, User } from "./harness";

const tables = Number(process.env.TABLES ?? 10_000);
const [node, browser] = [await Node.start(), await launch()];
try {
  node.sql(`CREATE ROLE reader; DO $$ BEGIN FOR i IN 1..${tables} LOOP
    EXECUTE format('CREATE TABLE t%s (id int PRIMARY KEY, parent int REFERENCES t%s, note text)', i, (i + 1) / 2);
    EXECUTE format('INSERT INTO t%1$s VALUES (1); GRANT SELECT ON t%1$s TO reader', i);
    IF i % 100 = 0 THEN COMMIT; END IF; END LOOP; END $$`);
  const user = await User.open(browser, node.link);
  const times = new Map<string, number[]>();
  const measure = async (name: string, open: () => Promise<unknown>) => {
    const start = performance.now();
    await open();
    times.set(name, [...(times.get(name) ?? []), Math.round(performance.now() - start)]);
    for (const text of await user.page.getByRole("alert").allTextContents()) throw new Error(`${name}: ${text}`);
  };
  for (let round = 0; round < 5; round++) {
    for (const name of await user.pages()) await measure(name, () => user.visit(name));
    await user.visit("Tables");
    await measure("Rows", () =>
      user.page
        .locator("td a")
        .first()
        .click()
        .then(() => user.page.getByRole("grid").waitFor()),
    );
    await measure("Structure", () => user.click("Structure").then(user.settle));
  }
  console.table(
    Object.fromEntries([...times].map(([name, ms]) => [name, { "first, ms": ms[0], "median, ms": ms.toSorted((a, b) => a - b)[2] }])),
  );
} finally {
  await Promise.all([browser.close(), node.stop()]);
}
