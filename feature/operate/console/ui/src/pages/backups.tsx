import type { ComponentChildren } from "preact";
import { bytes, time } from "../components/cells";
import type { Field } from "../components/field";
import { Action } from "../components/form";
import { Await, Card, Notice, Tiles } from "../components/layout";
import { Report } from "../components/report";
import { useRows } from "../hooks";
import { builtin } from "../sql";
import { database } from "../state";
import { Store } from "../store";
import { alterSystem } from "./settings";

/** The table that was last dropped in this tab. */
export const lastDropped = new Store("");

const call = (procedure: string) => (args: Record<string, string>) => `CALL ${builtin(procedure, args)}`;
const moment: Field = { label: "As of", placeholder: "the latest state, or a time such as 2026-03-01 14:29+01" };
const source: Field = { label: "From", placeholder: "the archive, or another backup target" };

function Choice({ text, children }: { text: string; children: ComponentChildren }) {
  return (
    <div class="choice">
      <p>{text}</p>
      {children}
    </div>
  );
}

function Restore() {
  const table = { label: "Table", required: true, value: lastDropped.value };
  const copy = { label: "Name of the copy", required: true };
  return (
    <Card title="Restore" about="Live data is never overwritten.">
      <Choice text="Bring back a dropped table with its rows, indexes and grants.">
        <Action label="Restore dropped table" mode="" fields={{ name: table }} sql={call("undrop")} />
      </Choice>
      <Choice text="Copy a table as it was at a point in time.">
        <Action label="Restore table" mode="" fields={{ name: table, as_of: moment, new_name: copy, source }} sql={call("restore_table")} />
      </Choice>
      <Choice text="Copy a whole database as it was at a point in time.">
        <Action
          label="Restore database"
          fields={{ name: { label: "Database", required: true, value: database.value }, as_of: moment, new_name: copy, source }}
          sql={call("restore_database")}
        />
      </Choice>
    </Card>
  );
}

function Protection({ target, history }: { target: string; history: string }) {
  const placeholder = "an absolute path on the node, or s3://BUCKET/PREFIX";
  return (
    <Card title="Protection">
      <Choice
        text={
          target
            ? `Every commit is archived to ${target}.`
            : "An archive on another disk allows a restore to any moment, also after this disk is lost."
        }
      >
        <Action
          label="Set archive"
          fields={{ target: { label: "Target", value: target, placeholder } }}
          sql={(values) => alterSystem("datapunk.archive", values.target)}
        />
      </Choice>
      <Choice text="The history keeps old rows and dropped tables on this node until it restarts, for a quick undo.">
        <Action
          label="Set history"
          fields={{ period: { label: "Period", value: history === "0" ? "1h" : history, required: true } }}
          sql={({ period }) => alterSystem("datapunk.history", period)}
        />
      </Choice>
      <Choice text="A base backup copies all databases while they stay in use.">
        <Action
          label="Back up now"
          kind="primary"
          fields={{ target: { label: "Target", required: !target, placeholder: target || placeholder } }}
          sql={call("backup")}
        />
      </Choice>
    </Card>
  );
}

export function BackupsPage() {
  const status = useRows<"target" | "state" | "archived_through" | "last_backup" | "error" | "history">({
    sql: "SELECT *, current_setting('datapunk.history') AS history FROM pg_datapunk.archive_status",
    every: 5,
  });
  return (
    <>
      <Await value={status}>
        {([s]) =>
          s && (
            <>
              <Tiles
                values={{
                  Archive: s.state,
                  "Archived through": time(s.archived_through),
                  "Last backup": time(s.last_backup) || "none",
                  History: s.history === "0" ? "off" : s.history,
                }}
              />
              {s.error && <Notice failed message={{ message: s.error }} />}
              <Protection target={s.target} history={s.history} />
            </>
          )
        }
      </Await>
      <Restore />
      <Report
        title="Base backups in the archive"
        sql="SELECT taken_at, bytes FROM pg_datapunk.backups ORDER BY taken_at DESC"
        empty="There are none. A new archive begins with one."
        columns={{ taken_at: ["Time", time], bytes: ["Size", bytes] }}
      />
    </>
  );
}
