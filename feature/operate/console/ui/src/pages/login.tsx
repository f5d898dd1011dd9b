import { useEffect, useState } from "preact/hooks";
import { logIn } from "../api";
import { Problem } from "../components/layout";
import { useTask } from "../hooks";
import { beginSignOn, offersSignOn } from "../signon";
import { loginProblem } from "../state";
import { useStore } from "../store";

export function LoginPage() {
  const task = useTask();
  const problem = useStore(loginProblem);
  const [signOn, setSignOn] = useState(false);
  useEffect(() => {
    offersSignOn().then(setSignOn, () => setSignOn(false));
  }, []);
  const leave = (form: HTMLFormElement | null) => task.start(() => beginSignOn(new FormData(form ?? undefined)));
  return (
    <main class="login">
      <form
        class="card stack"
        onSubmit={(event) => {
          event.preventDefault();
          task.start(() => logIn(Object.fromEntries(new FormData(event.currentTarget))));
        }}
      >
        <h1 class="brand">
          <img src="icon.svg" alt="" /> Datapunk
        </h1>
        <Problem error={task.error ?? problem} />
        <label class="field">
          Role
          <input name="user" required autocomplete="username" autocapitalize="none" />
        </label>
        <label class="field">
          Password
          <input name="password" type="password" required autocomplete="current-password" />
        </label>
        <label class="field">
          Database
          <input name="database" placeholder="postgres" autocapitalize="none" />
        </label>
        <button type="submit" class="primary" disabled={task.busy}>
          Log in
        </button>
        {signOn && (
          <button type="button" disabled={task.busy} onClick={(event) => leave(event.currentTarget.form)}>
            Single sign-on
          </button>
        )}
        <p class="muted">
          No password? Run <code>datapunk console</code> on the node's machine, and open the link that it prints.
        </p>
      </form>
    </main>
  );
}
