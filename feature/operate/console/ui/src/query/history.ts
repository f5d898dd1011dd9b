import { login } from "../state";
import { persisted } from "../store";

const [maxEntries, maxLength] = [200, 10_000];
const mayHaveSecret = /password|secret|token|bearer|api_?key|crypt|user\s+mapping|:\/\/[^/\s]*@/i;

const entries = persisted<{ user?: string; sql: string; at: number }[]>("history", []);

/** Returns what the current role has run in this browser, the latest first. */
export const ownHistory = () => entries.value.filter((entry) => entry.user === login.value?.user);
export const clearHistory = () => entries.set(entries.value.filter((entry) => entry.user !== login.value?.user));

/** Reports whether it has kept the text. */
export function remember(sql: string): boolean {
  if (!sql.trim() || sql.length > maxLength || mayHaveSecret.test(sql)) return false;
  const user = login.value?.user;
  entries.set(
    [{ user, sql, at: Date.now() }, ...entries.value.filter((entry) => entry.user !== user || entry.sql !== sql)].slice(0, maxEntries),
  );
  return true;
}
