import { badge, code, time } from "../components/cells";
import { Report } from "../components/report";
import { ObjectActions } from "../object/actions";
import { CreateButton } from "../object/create";

export function AlertsPage() {
  return (
    <Report
      title="Alert rules"
      about="An alert fires while its query returns rows."
      every={5}
      tools={<CreateButton kind="alert" />}
      empty="No alerts are defined in this database."
      sql="SELECT name, state, since, query, notify, last_error FROM pg_datapunk.alerts ORDER BY state <> 'firing', name"
      columns={{
        state: ["State", badge],
        name: "Name",
        since: ["Since", time],
        query: ["Query", code],
        notify: "Notifies",
        last_error: "Last error",
      }}
      actions={({ name, state }) => <ObjectActions kind="alert" name={name} state={state} />}
    />
  );
}
