// Compiles the console into ../dist, which is committed so that building the binary needs no Node.js.
// With --check it only compares. DIST names another folder.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { build } from "esbuild";

const outdir = process.env.DIST ?? "../dist";
const { metafile, outputFiles } = await build({
  entryPoints: { console: "src/main.tsx", style: "src/style/index.css", index: "src/index.html", icon: "src/icon.svg" },
  loader: { ".html": "copy", ".svg": "copy" },
  outdir,
  bundle: true,
  minify: true,
  format: "esm",
  target: "es2022",
  legalComments: "none",
  metafile: true,
  write: false,
});

const libraries = new Set(Object.keys(metafile.inputs).flatMap((path) => path.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []));
const licences = [...libraries].sort().map((directory) => {
  const file = readdirSync(directory).find((name) => /^licen[sc]e/i.test(name));
  if (!file) throw new Error(`${directory} has no licence`);
  return `${directory.replace(/.*node_modules\//, "")}\n\n${readFileSync(`${directory}/${file}`, "utf8").trim()}\n`;
});
mkdirSync(outdir, { recursive: true });
for (const { path, text } of [...outputFiles, { path: `${outdir}/licences.txt`, text: licences.join("\n\n") }]) {
  if (!process.argv.includes("--check")) writeFileSync(path, text);
  else if (readFileSync(path, "utf8") !== text) throw new Error(`${path} is out of date: run make console`);
}
