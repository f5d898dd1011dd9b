// Sqitch: deploys, verifies, rebases and reverts a plan of 12 changes, and rolls back a deployment that fails.
import { database, record, run, upTo, write } from "./harness.ts";

const plan = ["%syntax-version=1.0.0", "%project=ledger", ""];
const planned = "2024-01-01T00:00:00Z Test <test@example.com>";

function addChange(name: string, requires: string, scripts: { deploy: string; verify: string; revert: string }) {
  plan.push(`${name} ${requires && `[${requires}] `}${planned}`);
  write("sqitch.plan", `${plan.join("\n")}\n`);
  for (const [kind, sql] of Object.entries(scripts)) write(`${kind}/${name}.sql`, `BEGIN;\n${sql};\nCOMMIT;\n`);
}

function addRelease(i: number) {
  addChange(`table${i}`, "", {
    deploy: `CREATE TABLE entry${i} (id serial PRIMARY KEY, parent int REFERENCES entry1, amount int CHECK (amount >= 0), note text);
      INSERT INTO entry${i} (parent, amount, note) SELECT 1 + g / 10, g % 97, md5(g::text) FROM generate_series(1, 2000) g;
      CREATE INDEX ON entry${i} (parent)`,
    verify: `SELECT 1 / (count(*) = 2000)::int FROM entry${i}`,
    revert: `DROP TABLE entry${i}`,
  });
  addChange(`column${i}`, `table${i}`, {
    deploy: `ALTER TABLE entry${i} ADD code text UNIQUE, ALTER amount TYPE numeric(12, 2);
      UPDATE entry${i} SET code = upper(note);
      ALTER TABLE entry${i} ALTER code SET NOT NULL`,
    verify: `SELECT 1 / count(*) FROM information_schema.columns WHERE table_name = 'entry${i}' AND numeric_scale = 2`,
    revert: `ALTER TABLE entry${i} DROP code, ALTER amount TYPE int`,
  });
  addChange(`report${i}`, `column${i}`, {
    deploy: `CREATE VIEW total${i} AS SELECT parent, sum(amount) FROM entry${i} GROUP BY parent;
      CREATE FUNCTION balance${i}(int) RETURNS numeric LANGUAGE plpgsql AS 'BEGIN RETURN sum FROM total${i} WHERE parent = $1; END'`,
    verify: `SELECT 1 / (balance${i}(1) = 45)::int`,
    revert: `DROP FUNCTION balance${i}; DROP VIEW total${i}`,
  });
  plan.push(`@v${i} ${planned}`);
}

function sqitch(command: string, status = 0) {
  record(command, run("sqitch", command.split(" "), {}, status));
}

write("sqitch.conf", `[core]\nengine = pg\ntarget = db:pg:${database.name}\n[user]\nname = Test\nemail = test@example.com\n`);
upTo(4).forEach(addRelease);
sqitch("deploy --verify");
sqitch("status --show-changes --show-tags");
sqitch("rebase -y --onto @v2");
sqitch("revert -y --to @v3");
addChange("duplicates", "table1", { deploy: "UPDATE entry1 SET code = 'same'", verify: "SELECT", revert: "SELECT" });
sqitch("deploy", 2);
sqitch("verify");
sqitch("revert -y");
sqitch("log --format full");
