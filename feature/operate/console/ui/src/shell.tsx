import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { asError, post } from "./api";
import { DialogHost } from "./components/dialog";
import { Select } from "./components/input";
import { Empty, Problem } from "./components/layout";
import { ZoneChoice } from "./components/zone";
import { useRows } from "./hooks";
import { menu, type Page, pageLink } from "./pages";
import { chosenFile } from "./pages/import";
import { openPalette, usePaletteKey } from "./palette";
import { mayLeaveSession } from "./query/session";
import { database, login, route, theme } from "./state";
import { useStore } from "./store";
import { mayDiscard } from "./unsaved";

const databases =
  "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1";

async function logOut() {
  if (!mayLeaveSession() || !mayDiscard()) return;
  await post("logout", {}).catch(() => undefined); // the token is forgotten even if the node is down
  login.set(null);
}

/** A file that is dropped on any page is offered for import. */
function acceptFile(event: DragEvent) {
  if (!event.dataTransfer?.types.includes("Files")) return;
  event.preventDefault();
  event.stopPropagation();
  if (event.type !== "drop") return;
  chosenFile.set(event.dataTransfer.files[0]);
  location.hash = "/import";
}

function Boundary({ children }: { children: ComponentChildren }) {
  const [error] = useErrorBoundary(reportError);
  return error ? <Problem error={asError(error)} /> : children;
}

function DatabaseChoice() {
  const current = useStore(database);
  const names = useRows<"datname">({ sql: databases, mode: "node", database: login.value?.database }).data?.map((row) => row.datname) ?? [];
  return (
    <Select
      label="Database"
      value={current}
      options={[...new Set([...names, current])]}
      onChange={(name) => mayLeaveSession() && mayDiscard() && database.set(name)}
    />
  );
}

function ManualLink() {
  const [installed, setInstalled] = useState(false);
  useEffect(() => {
    post("manual", {})
      .then((response) => response.json())
      .then(setInstalled, () => undefined); // the pages report a node that is down
  }, []);
  return installed ? (
    <a href="manual/" target="_blank" rel="noopener">
      Manual
    </a>
  ) : null;
}

function Account({ user }: { user: string }) {
  const other = useStore(theme) === "dark" ? "light" : "dark";
  return (
    <div class="account">
      <ManualLink />
      <button type="button" onClick={() => theme.set(other)}>
        {other === "dark" ? "Dark" : "Light"} theme
      </button>
      <button type="button" onClick={logOut}>
        Log out <b>{user}</b>
      </button>
    </div>
  );
}

function Links({ label, links }: { label: string; links: { text: string; page?: Page; current: boolean }[] }) {
  return (
    <nav aria-label={label} class={label.toLowerCase()}>
      {links.map(({ text, page, current }) => (
        <a key={text} href={page && pageLink(page)} aria-current={current ? "page" : undefined}>
          {text}
        </a>
      ))}
    </nav>
  );
}

export function Shell({ user }: { user: string }) {
  const path = useStore(route);
  const [, name, ...rest] = path.split("/");
  const named = (p: Page) => encodeURI(p.title.toLowerCase()) === (name || "overview");
  const [section, siblings = []] = Object.entries(menu).find(([, pages]) => pages.some(named)) ?? [];
  const page = siblings.find(named);
  const title = page?.title ?? "Not found";
  const [menuOpen, setMenuOpen] = useState(false);
  const main = useRef<HTMLElement>(null);
  usePaletteKey();
  useEffect(() => {
    document.title = `${title} · Datapunk`;
    setMenuOpen(false);
    if (!main.current?.contains(document.activeElement)) main.current?.focus();
  }, [path, title]);
  return (
    <div class="shell" onDragOverCapture={acceptFile} onDropCapture={acceptFile}>
      <aside aria-label="Menu" data-open={menuOpen}>
        <div class="brand">
          <img src="icon.svg" alt="" /> Datapunk
          <button type="button" aria-expanded={menuOpen} onClick={() => setMenuOpen(!menuOpen)}>
            Menu
          </button>
        </div>
        <button type="button" class="find" onClick={openPalette}>
          Go to… <kbd>Ctrl K</kbd>
        </button>
        <Links label="Sections" links={Object.entries(menu).map(([text, [page]]) => ({ text, page, current: text === section }))} />
        <Account user={user} />
      </aside>
      <header>
        <h1 class={siblings.length > 1 ? "unseen" : undefined}>{title}</h1>
        {siblings.length > 1 && <Links label="Pages" links={siblings.map((p) => ({ text: p.title, page: p, current: p === page }))} />}
        <div class="row">
          <ZoneChoice />
          <DatabaseChoice />
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        <Boundary key={`${useStore(database)} ${path}`}>
          {page ? <page.View argument={rest.join("/")} /> : <Empty>This page does not exist. Choose one from the menu.</Empty>}
          <DialogHost />
        </Boundary>
      </main>
    </div>
  );
}
