import { type Row, records, run } from "../api";
import type { Check } from "../components/form";

export type Saved = Row<"name" | "query" | "chart" | "dashboard">;

/** Asks before a saved query is replaced, unless it is the one that the user has chosen to change, and nobody else has changed it. */
export const replacesQuery =
  (name: string, chosen?: Omit<Saved, "dashboard">): Check =>
  async (signal) => {
    const sql = `SELECT query, dashboard, query = $2 AND chart IS NOT DISTINCT FROM nullif($3, '')::jsonb AS same
      FROM pg_datapunk.saved_queries WHERE name = $1`;
    const [found] = records<"query" | "dashboard" | "same">(
      await run({ sql, params: [name, chosen?.query ?? null, chosen?.chart ?? ""] }, signal),
    );
    if (!found) return undefined;
    const text = found.query.length > 300 ? `${found.query.slice(0, 300)}…` : found.query;
    if (chosen?.name !== name)
      return `This would replace the saved query “${name}”${found.dashboard && ` on the dashboard ${found.dashboard}`}: ${text}`;
    return found.same !== "t" && `“${name}” has been changed since it was read. This would replace it: ${text}`;
  };
