import { useMemo } from "preact/hooks";
import { aggregates, type ChartSpec, chartData, chartKinds } from "../chart";
import { Checkbox, Select } from "../components/input";
import { Empty } from "../components/layout";
import { Plot } from "../components/plot";
import { isNumeric, type Result } from "../result";

interface ChartProps {
  result: Result;
  spec: ChartSpec;
}

export function Chart({ result, spec }: ChartProps) {
  const data = useMemo(() => chartData(result, spec), [result, JSON.stringify(spec)]);
  if (!data.x.length) return <Empty>There are no rows to draw.</Empty>;
  if (!data.series.length) return <Empty>Choose a column with numbers, or count the rows.</Empty>;
  return (
    <Plot data={data} kind={spec.kind} xLabel={spec.x} label={`Chart of ${data.series.map((s) => s.label).join(", ")} by ${spec.x}`} />
  );
}

export function ChartControls({ result: { columns }, spec, onChange }: ChartProps & { onChange: (spec: ChartSpec) => void }) {
  const toggle = (name: string, on: boolean) => onChange({ ...spec, y: on ? [...spec.y, name] : spec.y.filter((other) => other !== name) });
  return (
    <div class="row padded">
      <Select label="Type" value={spec.kind} options={chartKinds} onChange={(kind) => onChange({ ...spec, kind })} />
      <Select label="By" value={spec.x} options={columns.map((c) => c.name)} onChange={(x) => onChange({ ...spec, x })} />
      <Select label="Show" value={spec.aggregate} options={aggregates} onChange={(aggregate) => onChange({ ...spec, aggregate })} />
      {spec.aggregate !== "count" &&
        columns
          .filter(isNumeric)
          .map(({ name }) => <Checkbox key={name} label={name} checked={spec.y.includes(name)} onChange={(on) => toggle(name, on)} />)}
    </div>
  );
}
