// How the values of the console's own queries are shown.
import * as format from "../format";
import { zone } from "../state";
import { clockText, showTime, splitTime } from "../zone";

const tones = {
  good: /^(ok|resolved|ready|active|running|succeeded|finished|pass|passed|loaded|leader|healthy|archiving)$/,
  warn: /^(warning|pending|paused|retrying|waiting|idle in transaction.*|unused|restart needed)$/,
  bad: /^(fail|failing|failed|firing|error|fatal|panic|down|dead|invalid|blocking|drifted)$/,
};

export function badge(state: string) {
  const tone = Object.entries(tones).find(([, pattern]) => pattern.test(state.toLowerCase()))?.[0] ?? "info";
  return state && <span class={`badge ${tone}`}>{state}</span>;
}

const quantity = (show: (value: number) => string) => Object.assign((text: string) => text && show(Number(text)), { numeric: true });
export const number = quantity(format.number);
export const bytes = quantity(format.bytes);
export const milliseconds = quantity(format.milliseconds);

function shownTime(text: string) {
  const { clock, offset } = splitTime(text);
  return (offset === undefined ? clockText(clock) : showTime(clock - offset, zone.value)) || text;
}

export const time = (text: string) => text && <time title={text}>{shownTime(text)}</time>;
export const flag = (text: string) => (text === "t" ? "yes" : "");

const foldBeyond = 140;

export function code(text: string) {
  if (text.length <= foldBeyond) return <code>{text}</code>;
  return (
    <details>
      <summary>
        <code>{text.slice(0, foldBeyond)}…</code>
      </summary>
      <pre>{text}</pre>
    </details>
  );
}

/** Shows a fraction of 1. A negative one stands for work of unknown size. */
export function progress(fraction: string) {
  const value = Number(fraction);
  if (value < 0) return <progress aria-label="In progress" />;
  return (
    fraction && (
      <span class="bar">
        <progress aria-label="Share" value={value} /> {Math.floor(100 * value)} %
      </span>
    )
  );
}

/** Draws a JSON array of numbers. */
export function sparkline(json: string) {
  const values: number[] = JSON.parse(json || "[]");
  const top = Math.max(...values) || 1;
  const points = values.map((value, i) => `${(120 * i) / Math.max(1, values.length - 1)},${23 - (22 * value) / top}`);
  return (
    <svg class="sparkline" width="120" height="24" role="img" aria-label="Trend">
      <polyline points={points.join(" ")} />
    </svg>
  );
}

export const tableLink = (name: string, row: { oid: string }) => <a href={`#/tables/${row.oid}`}>{name}</a>;
