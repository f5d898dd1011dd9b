import { useId } from "preact/hooks";
import { Select } from "../components/input";
import type { Result } from "../result";
import { intervals, type Parameter, ranges, type Settings } from "./settings";

const maxSuggestions = 200;

/** Adds values of a result's columns to those that are suggested for parameters of the same name. */
export function collectValues(known: Map<string, Set<string>>, { columns, rows }: Result): Map<string, Set<string>> {
  const next = new Map(known);
  columns.forEach(({ name }, i) => {
    const values = new Set(known.get(name));
    for (const { [i]: value } of rows) {
      if (values.size >= maxSuggestions) break;
      if (value && value.length < 100) values.add(value);
    }
    next.set(name, values);
  });
  return next;
}

interface InputProps {
  label: string;
  type: Parameter["type"];
  value: string;
  suggestions?: Set<string>;
  onChange: (value: string) => void;
}

/** It reports a value when the user has finished it. Until then, a refresh must not reset it. */
function Input({ label, type, value, suggestions, onChange }: InputProps) {
  const list = useId();
  const shared = { "aria-label": label, defaultValue: value, placeholder: "all", list };
  return (
    <label class="inline">
      {label}
      <input {...shared} type={type as "text"} step="any" onChange={(event) => onChange(event.currentTarget.value)} />
      <datalist id={list}>{type === "text" && [...(suggestions ?? [])].sort().map((text) => <option key={text} value={text} />)}</datalist>
    </label>
  );
}

interface FiltersProps {
  settings: Settings;
  values: Map<string, Set<string>>;
  removable: boolean;
  onChange: (change: Partial<Settings>) => void;
}

export function Filters({ settings: { range, from, to, refresh, parameters }, values, removable, onChange }: FiltersProps) {
  const names = Object.keys(intervals) as (keyof typeof intervals)[];
  return (
    <div class="row filters">
      <Select label="Time range" value={range} options={Object.keys(ranges)} onChange={(range) => onChange({ range })} />
      {range === "Custom" && (
        <>
          <Input label="From" type="date" value={from} onChange={(from) => onChange({ from })} />
          <Input label="To" type="date" value={to} onChange={(to) => onChange({ to })} />
        </>
      )}
      {parameters.map((p) => (
        <span key={p.name} class="inline">
          <Input
            label={p.name}
            type={p.type}
            value={p.value}
            suggestions={values.get(p.name)}
            onChange={(value) => onChange({ parameters: parameters.map((other) => (other === p ? { ...p, value } : other)) })}
          />
          {removable && (
            <button
              type="button"
              aria-label={`Remove ${p.name}`}
              onClick={() => onChange({ parameters: parameters.filter((other) => other !== p) })}
            >
              ×
            </button>
          )}
        </span>
      ))}
      <Select
        label="Refresh every"
        value={names.find((name) => intervals[name] === refresh) ?? "never"}
        options={names}
        onChange={(name) => onChange({ refresh: intervals[name] })}
      />
    </div>
  );
}
