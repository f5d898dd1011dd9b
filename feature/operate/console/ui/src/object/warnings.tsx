// What datapunk.health says about objects. Their owners can read it without pg_monitor.
import type { Row } from "../api";
import { badge, code } from "../components/cells";
import { Notice } from "../components/layout";
import { literal } from "../sql";

/** Joins the column warnings, a JSON array, to rows that have a name. Their state already says that they are failing. */
export const warningsOf = (
  kind: string,
) => `LEFT JOIN (SELECT name AS subject, json_agg(w) AS warnings FROM pg_datapunk.object_warnings(${literal(kind)}) w
  WHERE problem !~ '^is (failing|stuck)$' GROUP BY name) w ON coalesce(subject, name) = name`;

const parse = (json: string): Row<"name" | "problem" | "detail" | "remedy">[] => JSON.parse(json || "[]");

/** Work that runs is not shown as healthy while it has a warning. */
export const stateBadge = (state: string, warned: boolean) =>
  warned && /^(running|active)$/.test(state) ? <span class="badge warn">{state}, with warnings</span> : badge(state);

export const stateWithWarnings = (state: string, { error, warnings }: Row<"error" | "warnings">) => (
  <>
    {stateBadge(state, !!warnings)} {code(error)}
    {parse(warnings).map(({ problem }, i) => (
      <p key={i} class="muted">
        It {problem}.
      </p>
    ))}
  </>
);

export const Warnings = ({ warnings }: Row<"warnings">) =>
  parse(warnings).map(({ name, problem, detail, remedy }, i) => (
    <Notice key={i} message={{ severity: "WARNING", message: `${name ?? "It"} ${problem}${detail ? `: ${detail}` : ""}.`, hint: remedy }} />
  ));
