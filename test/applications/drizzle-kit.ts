// drizzle-kit: pushes a schema with composite keys, pushes it unchanged and revised, and pulls it after each push.
import assert from "node:assert/strict";
import { readFileSync, symlinkSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import { database, record, run, work } from "./harness.ts";

function drizzleKit(args: string[], revised = ""): string {
  const connection = ["--dialect=postgresql", `--url=postgres:///${database.name}`];
  return run("node_modules/.bin/drizzle-kit", [...args, ...connection], { env: { ...process.env, REVISED: revised } });
}

function push(revised: string) {
  const output = drizzleKit(["push", `--schema=${import.meta.dirname}/drizzle-schema.ts`, "--verbose", "--force"], revised);
  assert.match(output, /Changes applied|No changes detected/);
  record("push", stripVTControlCharacters(output).replace(/.*Pulling schema.*\n/g, ""));
}

function pull(out: string) {
  drizzleKit(["pull", `--out=${out}`]);
  // Tables are read concurrently, and written in the order in which they finish.
  const declarations = readFileSync(`${work}/${out}/schema.ts`, "utf8").split("\nexport ").slice(1);
  for (const declaration of declarations.sort()) record("pull", declaration.trim());
}

symlinkSync(`${import.meta.dirname}/node_modules`, `${work}/node_modules`);
push("");
pull("first");
push("");
push("yes");
pull("revised");
