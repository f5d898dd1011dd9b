import { persisted, Store } from "./store";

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

/** The fragment of the URL. Any site can link to one, so a route must never run SQL that it contains. */
export const route = new Store(location.hash.slice(1));
addEventListener("hashchange", () => route.set(location.hash.slice(1)));
