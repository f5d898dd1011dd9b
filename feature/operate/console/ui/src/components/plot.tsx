import { useLayoutEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import type { ChartData, ChartSpec } from "../chart";
import { compact, number, time } from "../format";
import { theme } from "../state";
import { useStore } from "../store";

interface PlotProps {
  data: ChartData;
  label: string;
  xLabel: string;
  kind?: ChartSpec["kind"];
  unit?: (value: number) => string;
}

const colors = 6;
const legendHeight = 32;
const color = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
const smallestGap = (x: number[]) =>
  x.length < 2 ? 1 : x.reduce((gap, value, i) => Math.min(gap, value - (x[i - 1] ?? -Infinity)), Infinity);

/** Draws the bars of the nth series, beside those of the others. */
function bars({ x, series }: ChartData, n: number) {
  const group = 0.7 * smallestGap(x);
  const width = group / series.length;
  return uPlot.paths.bars?.({
    disp: { x0: { unit: 1, values: () => x.map((at) => at - group / 2 + n * width) }, size: { unit: 1, values: () => [width] } },
  });
}

/** Beyond this many values, bars are thinner than a pixel, and wide or filled lines take seconds to draw. */
const dense = 2000;

/** Returns the indexes of the points in view, without those that another one covers. */
function uncoveredPoints(plot: uPlot, series: number): number[] {
  const cell = (value: number, scale: string) => Math.round(plot.valToPos(value, scale) / 4);
  const [first = 0, last = 0] = plot.series[0]?.idxs ?? [];
  const byCell = new Map<number, number>();
  for (let i = first; i <= last; i++) {
    const y = plot.data[series]?.[i];
    if (typeof y === "number") byCell.set(cell(plot.data[0][i] ?? 0, "x") * 4096 + cell(y, "y"), i);
  }
  return [...byCell.values()];
}

/** Converts a template of uPlot's time axis, which has American dates and a 12-hour clock. */
const isoTemplate = (template: string) =>
  template
    .replace("{M}/{D}/{YY}", "{YYYY}-{MM}-{DD}")
    .replace("{M}/{D}", "{MMM} {D}")
    .replace("{h}{aa}", "{HH}:00")
    .replace("{h}", "{HH}")
    .replace("{aa}", "");

function categoryAxis(categories: string[], width: number): uPlot.Axis {
  const labels = categories.map((text) => (text.length > 18 ? `${text.slice(0, 17)}…` : text));
  const longest = 7 * Math.max(...labels.map((text) => text.length));
  const slanted = longest > (width - 100) / labels.length;
  return {
    incrs: [1, 2, 5],
    space: 14,
    values: (_, at) => at.map((i) => labels[i] ?? ""),
    rotate: slanted ? 45 : 0,
    size: slanted ? 28 + 0.7 * longest : 32,
  };
}

function options({ data, xLabel, kind = "line", unit }: PlotProps, { width, height }: { width: number; height: number }): uPlot.Options {
  const { x, categories, temporal = false } = data;
  const axis: uPlot.Axis = {
    stroke: color("muted"),
    font: `12px ${color("sans")}`,
    ticks: { show: false },
    grid: { stroke: color("line"), width: 1 },
  };
  const margin = x.length < 2 && temporal ? 60_000 : kind === "line" && !categories && x.length > 1 ? 0 : smallestGap(x) / 2;
  const series = data.series.map(({ label }, n): uPlot.Series => {
    const stroke = color(`series-${n % colors}`);
    const shared: uPlot.Series = { label, stroke, width: 2, value: (_, value) => (value === null ? "–" : (unit ?? number)(value)) };
    if (kind === "bar" && x.length <= dense) return { ...shared, fill: stroke, width: 0, paths: bars(data, n), points: { show: false } };
    if (kind === "points")
      return {
        ...shared,
        paths: () => null,
        points: { show: true, fill: stroke, width: 0, size: x.length > dense ? 4 : 7, filter: uncoveredPoints },
      };
    if (x.length > dense) return { ...shared, width: 1 / devicePixelRatio };
    return { ...shared, fill: n ? undefined : `${stroke}1c`, points: { fill: stroke, size: 4 } };
  });
  return {
    width,
    height,
    ms: 1,
    fmtDate: (template) => uPlot.fmtDate(isoTemplate(template)),
    padding: [12, 24, 0, 0],
    cursor: { y: false },
    scales: {
      x: { time: temporal, range: (_, min, max) => [Math.max(min, x[0] ?? 0) - margin, Math.min(max, x.at(-1) ?? 0) + margin] },
      y: { range: (_, min, max) => (min || max ? [Math.min(0, 1.1 * min), Math.max(0, 1.1 * max)] : [0, 1]) },
    },
    axes: [
      { ...axis, space: 70, size: 40, grid: { show: false }, ...(categories && categoryAxis(categories, width)) },
      { ...axis, size: 66, values: (_, at) => at.map(unit ?? compact) },
    ],
    series: [{ label: xLabel, value: (_, at) => (at === null ? "–" : (categories?.[at] ?? (temporal ? time(at) : at))) }, ...series],
  };
}

/** Fills the rest of its card with a chart. Dragging zooms in, and a double click out. */
export function Plot(props: PlotProps) {
  const { data, label, kind } = props;
  const element = useRef<HTMLDivElement>(null);
  const scheme = useStore(theme);
  useLayoutEffect(() => {
    const box = element.current;
    if (!box) return;
    const size = () => ({ width: box.clientWidth, height: box.clientHeight - legendHeight });
    const plot = new uPlot(options(props, size()), [data.x, ...data.series.map((s) => s.values)], box);
    const observer = new ResizeObserver(() => (size().width !== plot.width || size().height !== plot.height) && plot.setSize(size()));
    observer.observe(box);
    return () => {
      observer.disconnect();
      plot.destroy();
    };
  }, [data, kind, scheme]);
  return (
    <>
      <div class="fill">
        <div ref={element} class="plot" role="img" aria-label={label} />
      </div>
      {data.note && <div class="foot">{data.note}</div>}
    </>
  );
}
