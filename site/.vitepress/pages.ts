// Copies the repository's Markdown into the generator's source folder, and derives the sidebars and maturity notes from it.
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { posix as path } from "node:path";
import { fileURLToPath } from "node:url";
import type { DefaultTheme } from "vitepress";

export const repository = fileURLToPath(new URL("../..", import.meta.url));

// A source is the path of a page or picture in the repository.
const index = "docs/README.md";
const maturity = "docs/reference/maturity.md";
const sources = [
  ...["CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"],
  ...readdirSync(`${repository}docs`, { recursive: true, encoding: "utf8" })
    .filter((name) => /\.(md|png|svg)$/.test(name))
    .map((name) => `docs/${name}`),
];

const link = /\[([^[\]]*)\]\(([\w./-]+)(#[\w-]+)?\)/g;
const read = (source: string) => readFileSync(repository + source, "utf8");
const resolve = (source: string, target: string) => path.join(path.dirname(source), target);
const sitePath = (source: string) => (source === index ? "index.md" : source.replace(/^docs\//, ""));
const linkedPages = (source: string, text: string) =>
  [...text.matchAll(link)].map(([, text = "", target = ""]) => ({ text, source: resolve(source, target) }));

/** The index's sections. Those from "Development" on are for contributors. */
const sections = read(index)
  .split(/^#{2,3} /m)
  .slice(1)
  .map((text) => ({ title: text.slice(0, text.indexOf("\n")), pages: linkedPages(index, text) }));
const development = sections.splice(sections.findIndex(({ title }) => title === "Development"));
const developmentPages = development.flatMap(({ pages }) => pages.map(({ source }) => source));

const sidebar = (list: typeof sections): DefaultTheme.SidebarItem[] =>
  list.map(({ title, pages }, i) => ({
    text: title,
    collapsed: i > 0,
    items: pages.map(({ text, source }) => ({ text, link: `/${sitePath(source)}` })),
  }));

export const sidebars: DefaultTheme.SidebarMulti = {
  "/": sidebar(sections),
  ...Object.fromEntries(developmentPages.map((source) => [`/${sitePath(source).replace(/(?<=\/).*|\.md$/, "")}`, sidebar(development)])),
};

/** Returns the note for each page that the first column of a maturity table links to. */
function maturityNotes(): Map<string, string> {
  const rows = [...read(maturity).matchAll(/^\| (.+?) \| (beta|preview|experimental) \|/gm)];
  const levels = new Map<string, Map<string, string>>();
  for (const [, features = "", level = ""] of rows) {
    for (const { text, source } of linkedPages(maturity, features)) levels.set(source, (levels.get(source) ?? new Map()).set(level, text));
  }
  return new Map(
    [...levels].map(([source, found]) => {
      const text = [...found].map(([level, feature]) => `**${level}**${found.size > 1 ? ` (${feature})` : ""}`).join(", ");
      return [
        source,
        `::: ${found.has("experimental") ? "warning" : "info"} Maturity\n${text}: see [the evidence and gaps](/${sitePath(maturity)}).\n:::\n`,
      ];
    }),
  );
}

/** Points links at the site's paths. A link to source code, which the site lacks, becomes its text. */
function relink(source: string, text: string): string {
  return text.replace(link, (whole, label: string, target: string, anchor = "") => {
    const linked = resolve(source, target);
    if (sources.includes(linked)) return `[${label}](./${path.relative(path.dirname(sitePath(source)), sitePath(linked))}${anchor})`;
    return existsSync(repository + linked) ? label : whole;
  });
}

export function copyPages(folder: string) {
  const notes = maturityNotes();
  rmSync(folder, { recursive: true, force: true });
  for (const source of sources) {
    const copy = path.join(folder, sitePath(source));
    mkdirSync(path.dirname(copy), { recursive: true });
    if (!source.endsWith(".md")) {
      copyFileSync(repository + source, copy);
      continue;
    }
    const text = relink(source, read(source))
      .replace(/^<!--.*-->$/gm, "")
      .replace("\n", () => `\n\n${notes.get(source) ?? ""}`);
    writeFileSync(copy, (developmentPages.includes(source) ? "---\nsearch: false\n---\n" : "") + text);
  }
}
