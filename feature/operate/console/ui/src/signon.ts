import { logIn, post } from "./api";
import { loginProblem } from "./state";

const pendingKey = "datapunk.signon";

export async function offersSignOn(): Promise<boolean> {
  return (await (await post("methods", {})).json()).signOn;
}

/** Leaves for the OpenID provider. The form's role and database are optional. */
export async function beginSignOn(form: FormData) {
  const { url, verifier } = await (await post("signon", {})).json();
  sessionStorage.setItem(pendingKey, JSON.stringify({ verifier, user: form.get("user"), database: form.get("database") }));
  location.assign(url);
}

/** Redeems the provider's answer if this tab has asked for one, and removes it from the address bar. */
export async function finishSignOn() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state")) return;
  const pending = sessionStorage.getItem(pendingKey);
  sessionStorage.removeItem(pendingKey);
  history.replaceState(null, "", location.pathname);
  if (!pending) loginProblem.set(new Error("This sign-in was not started in this tab."));
  else if (answer.has("code")) await logIn({ ...JSON.parse(pending), code: answer.get("code"), state: answer.get("state") });
  else loginProblem.set(new Error(`The identity provider refused: ${answer.get("error_description") ?? answer.get("error")}`));
}
