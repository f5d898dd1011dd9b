import type { Row } from "../api";
import { code } from "../components/cells";
import { Action } from "../components/form";
import { Await, Empty } from "../components/layout";
import { Report } from "../components/report";
import { Dashboard } from "../dashboard/dashboard";
import { dashboardLink } from "../dashboard/share";
import { useRows } from "../hooks";
import { replacesQuery, type Saved } from "../query/replace";
import { mayLeaveSession, openInEditor } from "../query/session";
import { builtin } from "../sql";
import { database, login } from "../state";

type Listed = Row<"name" | "owner">;

function actions(saved: Saved) {
  return (
    <>
      <button type="button" onClick={() => openInEditor(saved.query, { ...saved, editing: true })}>
        Edit
      </button>
      <Action
        label="Move"
        fields={{ dashboard: { label: "Dashboard", value: saved.dashboard, placeholder: "none" } }}
        check={() => replacesQuery(saved.name, saved)}
        sql={(values) => `SELECT ${builtin("save_query", { ...saved, ...values })}`}
      />
      <Action label="Delete" kind="danger" sql={() => `SELECT ${builtin("drop_saved_query", { name: saved.name })}`} />
    </>
  );
}

function decode(part: string) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function Chooser({ all, shown }: { all: Listed[]; shown: Listed }) {
  return (
    <select
      class="dashboard-name"
      aria-label="Dashboard"
      value={dashboardLink(shown)}
      onChange={(event) => location.assign(event.currentTarget.value)}
    >
      {all.map((d) => (
        <option key={dashboardLink(d)} value={dashboardLink(d)}>
          {d.owner === login.value?.user ? d.name : `${d.name}, by ${d.owner}`}
        </option>
      ))}
    </select>
  );
}

function Missing({ linked }: { linked?: string }) {
  const elsewhere = linked && linked !== database.value;
  return (
    <section class="card grow">
      <Empty>
        <p>
          {elsewhere
            ? `This link is to a dashboard of the database ${linked}.`
            : "This dashboard does not exist, or is not shared with you."}
        </p>
        {elsewhere ? (
          <button type="button" class="primary" onClick={() => mayLeaveSession() && database.set(linked)}>
            Switch database
          </button>
        ) : (
          <a href="#/dashboards">Your dashboards</a>
        )}
      </Empty>
    </section>
  );
}

function SavedQueries() {
  return (
    <Report
      title="Saved queries"
      sql="SELECT name, query, chart, dashboard FROM pg_datapunk.saved_queries ORDER BY dashboard, name"
      columns={{ name: "Name", dashboard: "Dashboard", query: ["SQL", code], chart: null }}
      actions={actions}
      tools={
        <Action
          label="Create dashboard"
          fields={{ name: { label: "Name", required: true } }}
          sql={(values) => `SELECT ${builtin("save_dashboard", values)}`}
          onDone={({ name }) => location.assign(dashboardLink({ owner: login.value?.user ?? "", name }))}
        />
      }
      empty={
        <p>
          Nothing is saved yet. <a href="#/import">Import a file</a> or <a href="#/query">run a query</a>, and choose “Pin to dashboard”.
        </p>
      }
    />
  );
}

/** The argument is owner/name/database. Without one, the page has the first dashboard and the saved queries. */
export function DashboardsPage({ argument }: { argument: string }) {
  const [owner, name, linked] = argument.split("/").map(decode);
  const listed = useRows<keyof Listed>({
    sql: "SELECT name, owner FROM pg_datapunk.dashboards ORDER BY owner <> current_user, name, owner",
  });
  if (linked && linked !== database.value) return <Missing linked={linked} />;
  return (
    <Await value={listed}>
      {(all) => {
        // A link outlasts a change of the owner, or of the owner's name, unless that makes it ambiguous.
        const named = all.filter((d) => d.name === name);
        const shown = argument ? (named.find((d) => d.owner === owner) ?? (named.length === 1 ? named[0] : undefined)) : all[0];
        return (
          <>
            {shown && <Dashboard key={dashboardLink(shown)} {...shown} chooser={<Chooser all={all} shown={shown} />} />}
            {argument ? !shown && <Missing /> : <SavedQueries />}
          </>
        );
      }}
    </Await>
  );
}
