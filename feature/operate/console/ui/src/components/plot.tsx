import { useLayoutEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import type { ChartSpec } from "../chart";
import { type ChartData, maxSeries } from "../chart/data";
import { timeLabels, timeTicks } from "../chart/time";
import { compact, number } from "../format";
import { theme } from "../state";
import { useStore } from "../store";
import { showTime, type Zone } from "../zone";

interface PlotProps {
  data: ChartData;
  label: string;
  xLabel: string;
  kind?: ChartSpec["kind"];
  unit?: (value: number) => string;
}

const color = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
const smallestGap = (x: number[]) =>
  x[0] === x.at(-1) ? 1 : x.reduce((gap, value, i) => Math.min(gap, value - (x[i - 1] ?? -Infinity) || Infinity), Infinity);

/** Draws the bars of the nth series, beside those of the others. */
function bars({ x, series, bin }: ChartData, n: number) {
  const group = bin ? 0.8 * bin : 0.7 * smallestGap(x);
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

/** Where a line has no markers, returns the indexes of the values between two gaps, which would be invisible. */
function isolatedPoints(plot: uPlot, series: number, marked: boolean): number[] | null {
  const values = plot.data[series] ?? [];
  const missing = (i: number) => typeof values[i] !== "number";
  return marked ? null : [...values.keys()].filter((i) => !missing(i) && missing(i - 1) && missing(i + 1));
}

const timeAxis = (zone: Zone): uPlot.Axis => ({
  splits: (_plot, _axis, min, max, step) => timeTicks(min, max, step, zone),
  values: (_plot, ticks, _axis, _space, step) => timeLabels(ticks, step, zone),
});

function categoryAxis(categories: string[], width: number): uPlot.Axis {
  const labels = categories.map((text) => (text.length > 18 ? `${text.slice(0, 17)}…` : text));
  const longest = 7 * Math.max(...labels.map((text) => text.length));
  const slanted = longest > (width - 100) / labels.length;
  return {
    incrs: [1, 2, 5],
    space: 14,
    values: (_, at) => at.map((i) => labels[i] ?? ""),
    rotate: slanted ? 45 : 0,
    size: slanted ? 18 + 0.7 * longest : 24,
  };
}

/** Labels ticks as briefly as keeps them distinct. */
function tickLabels(at: number[]): string[] {
  const brief = at.map(compact);
  const exact = at.every((value) => Number(value.toPrecision(3)) === Number(value.toPrecision(12)));
  return exact ? brief : at.map((value) => value.toLocaleString("en", { maximumSignificantDigits: 12 }));
}

function xValue({ categories, zone, bin }: ChartData, at: number): string {
  if (bin) return [at - bin / 2, at + bin / 2].map((edge) => Number(edge.toPrecision(12))).join(" to ");
  return categories?.[at] ?? (zone ? showTime(at, zone).replace(/ 00:00:00$/, "") : String(at));
}

function yRange({ floating }: ChartData, min: number, max: number): uPlot.Range.MinMax {
  if (floating && min < max) return [min >= 0 && min < 0.25 * max ? 0 : min - 0.06 * (max - min), max + 0.06 * (max - min)];
  return min || max ? [Math.min(0, 1.1 * min), Math.max(0, 1.1 * max)] : [0, 1];
}

function options({ data, xLabel, kind = "line", unit }: PlotProps, { width, height }: { width: number; height: number }): uPlot.Options {
  const { x, categories, zone } = data;
  const temporal = !!zone;
  const axis: uPlot.Axis = {
    stroke: color("muted"),
    font: `12px ${color("sans")}`,
    ticks: { show: false },
    grid: { stroke: color("line"), width: 1 },
  };
  const span = (x.at(-1) ?? 0) - (x[0] ?? 0);
  const gap = Math.max((data.bin ?? smallestGap(x)) / 2, kind === "points" ? span / 50 : 0);
  const margin = !span && temporal ? 60_000 : kind === "line" && !categories && span ? 0 : gap;
  const numbers: uPlot.Axis = { values: (_, at) => (data.years ? at.map((year) => (Number.isInteger(year) ? year : "")) : tickLabels(at)) };
  const series = data.series.map(({ label }, n): uPlot.Series => {
    const stroke = color(`series-${n % maxSeries}`);
    const shared: uPlot.Series = {
      label,
      stroke,
      width: x.length > 400 ? 1.25 : 2,
      spanGaps: data.joined,
      value: (_, value) => (value === null ? "–" : (unit ?? number)(value)),
    };
    if ((kind === "bar" || kind === "histogram") && x.length <= dense)
      return { ...shared, fill: stroke, width: 0, paths: bars(data, n), points: { show: false } };
    if (kind === "points")
      return {
        ...shared,
        paths: () => null,
        points: { show: true, fill: `${stroke}b8`, width: 0, size: x.length > 500 ? 4.5 : 7, filter: uncoveredPoints },
      };
    if (x.length > dense) return { ...shared, width: 1 / devicePixelRatio };
    return {
      ...shared,
      fill: data.series.length > 1 || data.floating ? undefined : `${stroke}1c`,
      points: { fill: stroke, size: 4, filter: data.joined ? undefined : isolatedPoints },
    };
  });
  return {
    width,
    height,
    ms: 1,
    padding: [12, 24, 0, 0],
    cursor: { y: false },
    legend: { markers: { width: 0, fill: (_, n) => color(`series-${(n - 1) % maxSeries}`) } },
    scales: {
      x: { time: temporal, range: (_, min, max) => [Math.max(min, x[0] ?? 0) - margin, Math.min(max, x.at(-1) ?? 0) + margin] },
      y: { range: (_, min, max) => yRange(data, min, max) },
    },
    axes: [
      {
        ...axis,
        space: temporal && span < 10_000 ? 100 : 70,
        size: temporal ? 40 : 24,
        grid: { show: false },
        ...(categories ? categoryAxis(categories, width) : zone ? timeAxis(zone) : numbers),
      },
      { ...axis, size: 66, values: (_, at) => (unit ? at.map(unit) : tickLabels(at)) },
    ],
    series: [{ label: xLabel, value: (_, at) => (at === null ? "–" : xValue(data, at)) }, ...series],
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
    const legend = () => Math.max(32, box.querySelector<HTMLElement>(".u-legend")?.offsetHeight ?? 0);
    const size = () => ({ width: box.clientWidth, height: box.clientHeight - legend() });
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
        <div ref={element} class={data.series.length > 2 ? "plot many" : "plot"} role="img" aria-label={label} />
      </div>
      {data.note && <div class="foot">{data.note}</div>}
    </>
  );
}
