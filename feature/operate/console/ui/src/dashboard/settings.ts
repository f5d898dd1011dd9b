// The settings of a dashboard, as save_dashboard stores them.

export const parameterTypes = { text: "text", number: "numeric", date: "date" };

export interface Parameter {
  name: string;
  type: keyof typeof parameterTypes;
  /** Empty means null. */
  value: string;
}

/** A panel's size in cells of the grid. */
export interface Placement {
  name: string;
  width: number;
  height: number;
}

export interface Settings {
  layout: Placement[];
  /** A key of ranges. */
  range: string;
  /** The first and the last day of a custom range. Either may be empty. */
  from: string;
  to: string;
  /** In seconds; 0 is never. */
  refresh: number;
  parameters: Parameter[];
}

/** In hours. */
export const ranges: Record<string, number> = {
  "All time": 0,
  "Last hour": 1,
  "Last 24 hours": 24,
  "Last 7 days": 7 * 24,
  "Last 30 days": 30 * 24,
  "Last 90 days": 90 * 24,
  "Last 365 days": 365 * 24,
  Custom: 0,
};
export const intervals = { never: 0, "5 seconds": 5, "15 seconds": 15, "1 minute": 60, "5 minutes": 300, "1 hour": 3600 };
export const gridColumns = 12;

const clamp = (value: unknown, least: number, most: number) => Math.min(most, Math.max(least, Math.round(Number(value)) || least));
export const sized = ({ name, width, height }: Placement): Placement => ({
  name,
  width: clamp(width, 2, gridColumns),
  height: clamp(height, 2, 12),
});

const text = (value: unknown) => (typeof value === "string" ? value : "");
const day = (value: unknown) => (/^\d{4}-\d\d-\d\d$/.test(text(value)) ? text(value) : "");
const named = <T extends { name: string }>(list?: T[]) => (Array.isArray(list) ? list.filter((item) => text(item?.name)) : []);

/** Reads settings, which any client may have written. Each panel gets one placement. */
export function parseSettings(json: string, panels: { name: string; chart: unknown }[]): Settings {
  const stored: Partial<Settings> = JSON.parse(json);
  const layout = new Map(named(stored.layout).map((placement) => [placement.name, sized(placement)]));
  const figures = panels.filter(({ chart }) => (chart as { kind?: string } | null)?.kind === "figure");
  const width = layout.size ? 3 : gridColumns / Math.min(figures.length, 4); // until it is arranged, the figures fill a row
  for (const { name } of figures) if (!layout.has(name)) layout.set(name, { name, width, height: 2 });
  for (const { name } of panels) if (!layout.has(name)) layout.set(name, { name, width: 6, height: 5 });
  return {
    layout: [...layout.values()].filter(({ name }) => panels.some((panel) => panel.name === name)),
    range: Object.keys(ranges).find((name) => name === stored.range) ?? "All time",
    from: day(stored.from),
    to: day(stored.to),
    refresh: Object.values(intervals).find((seconds) => seconds === stored.refresh) ?? 60,
    parameters: named(stored.parameters).map(({ name, type, value }) => ({
      name,
      type: type === "number" || type === "date" ? type : "text",
      value: text(value),
    })),
  };
}
