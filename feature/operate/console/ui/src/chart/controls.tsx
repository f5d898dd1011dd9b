import { Checkbox, Select } from "../components/input";
import type { Result } from "../result";
import { isMeasure, type Profile, profiles } from "./profile";
import { type Aggregate, aggregates, type ChartSpec, chartKinds } from "./spec";
import { axis, naturalAggregate, suggestChart } from "./suggest";
import { periods } from "./time";

interface ControlsProps {
  result: Result;
  spec: ChartSpec;
  onChange: (spec: ChartSpec) => void;
}

/** Chooses a column, or none. */
function Optional({
  label,
  value,
  columns,
  onChange,
}: {
  label: string;
  value?: string;
  columns: Profile[];
  onChange: (name?: string) => void;
}) {
  return (
    <label class="inline">
      {label}
      <select aria-label={label} value={value ?? ""} onChange={(event) => onChange(event.currentTarget.value || undefined)}>
        <option value="">none</option>
        {columns.map(({ name }) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}

const names = (columns: Profile[]) => columns.map((p) => p.name);

export function ChartControls({ result, spec, onChange }: ControlsProps) {
  const all = profiles(result);
  const { kind, x, y, aggregate } = spec;
  const named = (name?: string) => all.find((p) => p.name === name);
  const numbers = all.filter((p) => p.numeric);
  const geometries = all.filter((p) => p.role === "geometry");
  const set = (change: Partial<ChartSpec>) => onChange({ ...spec, ...change });
  const hasAxes = (k: string) => k === "bar" || k === "line" || k === "points";
  const possible = (k: string) => (k === "histogram" ? numbers.length > 0 : k !== "map" || numbers.length > 1 || geometries.length > 0);

  const setKind = (to: ChartSpec["kind"]) => {
    if (hasAxes(kind) && hasAxes(to) && to !== "points" && aggregate !== "none") set({ kind: to, sorted: to === "bar" && spec.sorted });
    else onChange(suggestChart(result, to));
  };
  const setX = (name: string) =>
    set({ ...axis(named(name)), color: spec.color === name ? undefined : spec.color, sorted: !!result.rows[named(name)?.distinct ?? 0] });
  // Identifiers, codes, years and coordinates are never summed.
  const allowed = (how: Aggregate) => (how === "sum" ? all.filter(isMeasure) : kind === "figure" && how === "none" ? all : numbers);
  const setAggregate = (to: Aggregate) => set({ aggregate: to, y: y.filter((name) => names(allowed(to)).includes(name)) });
  // A level that joins a sum turns it into an average. The user can still choose the sum afterwards.
  const setY = (chosen: string[], added?: Profile) =>
    set({ y: chosen, aggregate: aggregate === "sum" && added ? naturalAggregate(added) : aggregate });
  const values = all.filter((p) => allowed(aggregate).includes(p) || y.includes(p.name));

  return (
    <div class="row padded">
      <Select label="Type" value={kind} options={chartKinds.filter((k) => k === kind || possible(k))} onChange={setKind} />
      {kind === "histogram" && <Select label="Of" value={x} options={names(numbers)} onChange={(name) => set({ x: name })} />}
      {kind === "map" && !y.length && (
        <Select label="Geometry" value={x} options={names(geometries)} onChange={(name) => set({ x: name })} />
      )}
      {kind === "map" && y[0] && (
        <>
          <Select label="Latitude" value={y[0]} options={names(numbers)} onChange={(name) => set({ y: [name] })} />
          <Select label="Longitude" value={x} options={names(numbers)} onChange={(name) => set({ x: name })} />
        </>
      )}
      {hasAxes(kind) && <Select label="By" value={x} options={names(all)} onChange={setX} />}
      {hasAxes(kind) && named(x)?.role === "time" && aggregate !== "none" && (
        <Select
          label="Period"
          value={spec.period ?? "exact"}
          options={["auto", "exact", ...periods]}
          onChange={(period) => set({ time: named(x)?.time, period: period === "exact" ? undefined : period })}
        />
      )}
      {(hasAxes(kind) || kind === "map") && (
        <Optional
          label="Colour"
          value={spec.color}
          columns={all.filter((p) => p.name !== x && p.role !== "geometry")}
          onChange={(color) => set({ color })}
        />
      )}
      {(hasAxes(kind) || kind === "figure") && (
        <>
          <Select
            label="Aggregate"
            value={aggregate}
            options={aggregates.filter((a) => a !== "none" || kind !== "bar")}
            onChange={setAggregate}
          />
          {aggregate !== "count" && kind === "figure" && (
            <Optional label="Of" value={y[0]} columns={values} onChange={(name) => setY(name ? [name] : [], named(name))} />
          )}
          {aggregate !== "count" &&
            kind !== "figure" &&
            values.map((p) => (
              <Checkbox
                key={p.name}
                label={p.name}
                checked={y.includes(p.name)}
                onChange={(on) => (on ? setY([...y, p.name], p) : setY(y.filter((name) => name !== p.name)))}
              />
            ))}
        </>
      )}
    </div>
  );
}
