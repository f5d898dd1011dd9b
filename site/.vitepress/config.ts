// The manual as a site. The console serves it at /ui/manual/, under a content policy without inline scripts or other origins.
import { createHash } from "node:crypto";
import { copyFileSync, writeFileSync } from "node:fs";
import { defineConfig } from "vitepress";
import { copyPages, repository, sidebars } from "./pages";

const base = "/ui/manual/";
const outDir = `${repository}bin/datapunk-manual`;
copyPages(`${repository}site/pages`);

export default defineConfig({
  title: "Datapunk",
  description: "The manual of Datapunk, a PostgreSQL-compatible database",
  base,
  srcDir: "pages",
  outDir,
  cacheDir: "node_modules/.cache",
  metaChunk: true,
  ignoreDeadLinks: "localhostLinks",
  head: [["link", { rel: "icon", href: `${base}icon.svg` }]],
  router: { prefetchLinks: false },
  themeConfig: {
    nav: [
      { text: "Manual", link: "/" },
      { text: "Changelog", link: "/CHANGELOG" },
      { text: "Development", link: "/CONTRIBUTING" },
    ],
    sidebar: sidebars,
    outline: [2, 3],
    search: { provider: "local", options: { detailedView: true, miniSearch: { searchOptions: { fuzzy: false, combineWith: "AND" } } } },
  },
  // The pages are plain Markdown, with the anchors that GitHub gives them.
  markdown: {
    html: false,
    linkify: false,
    attrs: { disable: true },
    anchor: {
      slugify: (title) =>
        title
          .toLowerCase()
          .replace(/[^\w -]/g, "")
          .replaceAll(" ", "-"),
    },
    config(md) {
      md.core.ruler.push("indented_code", ({ tokens }) => {
        for (const token of tokens) if (token.type === "code_block") token.type = "fence";
      });
      for (const name of ["text", "code_inline"]) {
        const render = md.renderer.rules[name];
        if (render) md.renderer.rules[name] = (...args) => render(...args).replace(/.*\{\{.*/s, "<span v-pre>$&</span>");
      }
    },
  },
  transformHtml: (html) =>
    html.replace(/<script id="[\w-]+">(.*?)<\/script>/gs, (_, script: string) => {
      const file = `assets/${createHash("sha256").update(script).digest("hex").slice(0, 8)}.js`;
      writeFileSync(`${outDir}/${file}`, script);
      return `<script src="${base}${file}"></script>`;
    }),
  buildEnd: () => copyFileSync(`${repository}feature/operate/console/ui/src/icon.svg`, `${outDir}/icon.svg`),
  vite: { build: { chunkSizeWarningLimit: 4000 } },
});
