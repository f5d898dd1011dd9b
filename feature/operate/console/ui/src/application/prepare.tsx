import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { type Row, records, run } from "../api";
import { LabelledField } from "../components/action";
import { DialogButtons, openDialog } from "../components/dialog";
import { Await, Empty, Problem } from "../components/layout";
import { useRows, useTask } from "../hooks";
import { builtin } from "../sql";
import { database, refresh } from "../state";

type Keys = Row<"anon_key" | "service_key">;

const status = `SELECT EXISTS (SELECT FROM pg_extension WHERE extname = 'datapunk_auth') AS prepared,
  current_setting('datapunk.api_database') AS served`;

function Credentials({ url, keys }: { url: string; keys: Keys }) {
  const snippet = `import { createClient } from "@supabase/supabase-js";

const supabase = createClient(${JSON.stringify(url)}, ${JSON.stringify(keys.anon_key || "ANON_KEY")});`;
  const existing = "It exists already. The API page can rotate it.";
  const texts = {
    URL: url,
    "Key for browsers (anon)": keys.anon_key || existing,
    "Key for your servers, which bypasses row security (service_role)": keys.service_key || existing,
    "With supabase-js": snippet,
  };
  return (
    <div class="stack">
      <p class="notice warn">Copy the keys now. They cannot be shown again.</p>
      {Object.entries(texts).map(([label, text]) => (
        <div key={label} class="field">
          {label}
          <pre>{text}</pre>
        </div>
      ))}
      <DialogButtons />
    </div>
  );
}

function PrepareForm({ url }: { url: string }) {
  const [values, setValues] = useState({ site_url: "http://localhost:3000", api_url: url });
  const [keys, setKeys] = useState<Keys>();
  const task = useTask();
  const sql = `SELECT * FROM ${builtin("prepare_app", values)}`;
  if (keys) return <Credentials url={values.api_url} keys={keys} />;
  const submit = (event: Event) => {
    event.preventDefault();
    task.start(async (signal) => {
      setKeys(records<keyof Keys>(await run({ sql }, signal))[0]);
      refresh();
    });
  };
  return (
    <form class="stack" onSubmit={submit}>
      <p>
        This creates the roles, schemas and keys that applications for Supabase expect, and exposes the schema public. The tables that you
        then create there are open to clients unless they have row security.
      </p>
      <LabelledField
        field={{ label: "Site URL", required: true, hint: "Your application's address, to which the links in mails lead." }}
        value={values.site_url}
        onChange={(site_url) => setValues({ ...values, site_url })}
      />
      <LabelledField
        field={{ label: "API URL", required: true, hint: "The address at which browsers reach this database." }}
        value={values.api_url}
        onChange={(api_url) => setValues({ ...values, api_url })}
      />
      <pre>{sql}</pre>
      <Problem error={task.error} />
      <DialogButtons>
        <button type="submit" class="primary" disabled={task.busy}>
          {task.busy ? "Running…" : "Prepare"}
        </button>
      </DialogButtons>
    </form>
  );
}

/** Shows its children in a database that is prepared for an application, and otherwise offers to prepare it. */
export function PrepareApp({ children }: { children?: ComponentChildren }) {
  const url = (served?: string) => location.origin + (served === database.value ? "" : `/db/${encodeURIComponent(database.value)}`);
  return (
    <Await value={useRows<"prepared" | "served">({ sql: status })}>
      {([row]) =>
        row?.prepared === "t" ? (
          children
        ) : (
          <section class="card">
            <Empty>
              <h2>Build an application on this database</h2>
              <p>Get a REST API, sign-in and file storage that work with supabase-js, under your row policies.</p>
              <button
                type="button"
                class="primary"
                onClick={() => openDialog("Prepare this database", <PrepareForm url={url(row?.served)} />)}
              >
                Prepare database
              </button>
            </Empty>
          </section>
        )
      }
    </Await>
  );
}
