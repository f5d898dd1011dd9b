// Viewing rows as somebody else.
import { useState } from "preact/hooks";
import { asRole, asUser, type Identity, IdentityInput, identify, noChoice } from "../application/identity";
import { closeDialog, DialogButtons, openDialog } from "../components/dialog";
import { binder, Input } from "../components/field";
import { Problem } from "../components/layout";
import { useTask } from "../hooks";
import { database, login } from "../state";
import { Store } from "../store";

/** It stays while the user follows foreign keys. */
export const viewer = new Store<Identity | undefined>(undefined);
for (const store of [database, login]) store.subscribe(() => viewer.set(undefined));

function ViewerForm({ prepared }: { prepared: boolean }) {
  const [choice, setChoice] = useState({ ...noChoice, as: prepared ? asUser : asRole });
  const bind = binder(choice, setChoice);
  const task = useTask();
  const submit = (event: Event) => {
    event.preventDefault();
    task.start(async (signal) => {
      const identity = await identify(choice, signal);
      closeDialog();
      viewer.set(identity);
    });
  };
  return (
    <form class="stack" onSubmit={submit}>
      <p>
        The rows are read by <code>datapunk.query_as</code>, in a separate read-only session of that role.
        {choice.as === asUser && " A user gets the claims of a sign-in without a second factor, as the claims hook returns them."}
      </p>
      {prepared && <Input label="View as" options={[asUser, asRole]} {...bind.as} />}
      <IdentityInput bind={bind} />
      <Problem error={task.error} />
      <DialogButtons>
        <button type="submit" class="primary" disabled={task.busy}>
          View rows
        </button>
      </DialogButtons>
    </form>
  );
}

export const ViewAsButton = ({ prepared }: { prepared: boolean }) => (
  <button type="button" onClick={() => openDialog("View the rows as somebody else", <ViewerForm prepared={prepared} />)}>
    View as…
  </button>
);

export function ViewerBanner({ identity: { role, user, claims, obstacle } }: { identity: Identity }) {
  return (
    <div class="notice warn row apart" role="status">
      <div>
        Viewing as <b>{user ? `${user} (role ${role})` : `role ${role}`}</b>, read-only.
        {obstacle && ` This user ${obstacle}, and cannot sign in now.`}
        {claims && (
          <details>
            <summary>Claims</summary>
            <code>{claims}</code>
          </details>
        )}
      </div>
      <button type="button" onClick={() => viewer.set(undefined)}>
        View as myself
      </button>
    </div>
  );
}
