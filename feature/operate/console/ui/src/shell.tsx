import type { ComponentChildren } from "preact";
import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { asError, post } from "./api";
import { DialogHost } from "./components/dialog";
import { Select } from "./components/input";
import { Empty, Problem } from "./components/layout";
import { useRows } from "./hooks";
import { menu } from "./pages";
import { chosenFile } from "./pages/import";
import { mayLeaveSession } from "./query/session";
import { database, login, route, theme } from "./state";
import { useStore } from "./store";

const databases =
  "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1";

async function logOut() {
  if (!mayLeaveSession()) return;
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

function TopBar({ user }: { user: string }) {
  const current = useStore(database);
  const other = useStore(theme) === "dark" ? "light" : "dark";
  const names = useRows<"datname">({ sql: databases, mode: "node", database: login.value?.database }).data?.map((row) => row.datname) ?? [];
  return (
    <div class="row">
      <Select
        label="Database"
        value={current}
        options={[...new Set([...names, current])]}
        onChange={(name) => mayLeaveSession() && database.set(name)}
      />
      <button type="button" onClick={() => theme.set(other)}>
        {other === "dark" ? "Dark" : "Light"} theme
      </button>
      <button type="button" onClick={logOut}>
        Log out <b>{user}</b>
      </button>
    </div>
  );
}

export function Shell({ user }: { user: string }) {
  const path = useStore(route);
  const [, name, argument = ""] = path.split("/");
  const page = Object.values(menu)
    .flat()
    .find((p) => encodeURI(p.title.toLowerCase()) === (name || "query"));
  const title = page?.title ?? "Not found";
  const [menuOpen, setMenuOpen] = useState(false);
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    document.title = `${title} · Datapunk`;
    setMenuOpen(false);
    if (!main.current?.contains(document.activeElement)) main.current?.focus();
  }, [path, title]);
  return (
    <div class="shell" onDragOverCapture={acceptFile} onDropCapture={acceptFile}>
      <nav aria-label="Pages" data-open={menuOpen}>
        <div class="brand">
          <img src="icon.svg" alt="" /> Datapunk
          <button type="button" aria-expanded={menuOpen} onClick={() => setMenuOpen(!menuOpen)}>
            Menu
          </button>
        </div>
        {Object.entries(menu).map(([group, pages]) => (
          <div key={group} class="group">
            <span>{group}</span>
            {pages.map((p) => (
              <a key={p.title} href={`#/${p.title.toLowerCase()}`} aria-current={p === page ? "page" : undefined}>
                {p.title}
              </a>
            ))}
          </div>
        ))}
      </nav>
      <header>
        <h1>{title}</h1>
        <TopBar user={user} />
      </header>
      <main ref={main} tabIndex={-1}>
        <Boundary key={`${useStore(database)} ${path}`}>
          {page ? <page.View argument={argument} /> : <Empty>This page does not exist. Choose one from the menu.</Empty>}
          <DialogHost />
        </Boundary>
      </main>
    </div>
  );
}
