import { persisted, Store } from "./store";
import { mayDiscard } from "./unsaved";
import { utc } from "./zone";

export interface Login {
  token: string;
  user: string;
  database: string;
}

export const login = persisted<Login | null>("login", null);
/** Why the login form is shown, unless the user has asked for it. */
export const loginProblem = new Store<Error | undefined>(undefined);
export const database = persisted("database", login.value?.database ?? "postgres", "sessionStorage");
export const theme = persisted("theme", matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");

/** Counts the user's changes. The queries of a page run again after each. */
export const revision = new Store(0);
export const refresh = () => revision.set(revision.value + 1);

/** The time zone that the user has chosen, or "" for that of the role and database. */
export const chosenZone = persisted("zone", "");
chosenZone.subscribe(refresh);
/** The zone of the console's sessions, as the last one has reported it. It is known before any rows are. */
export const zone = new Store(utc);

/** The fragment of the URL. Any site can link to one, so a route must never run SQL that it contains. */
export const route = new Store(location.hash.slice(1));
addEventListener("hashchange", () => {
  const next = location.hash.slice(1);
  if (next === route.value || mayDiscard()) route.set(next);
  else history.pushState(null, "", `#${route.value}`);
});
