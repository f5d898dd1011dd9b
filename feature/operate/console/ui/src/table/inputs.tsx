// The inputs of the forms for tables and users.
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { type Query, run } from "../api";
import { type Field, LabelledField } from "../components/action";
import { Checkbox } from "../components/input";
import { useRows } from "../hooks";
import type { Value } from "../result";

export interface Bound<T> {
  value: T;
  onChange: (value: T) => void;
}

export type Bind<V> = { [K in keyof V]: Bound<V[K]> };

/** Connects inputs to the fields of an object. */
export function binder<V>(values: V, set: (values: V) => void): Bind<V> {
  const bound = (key: string, value: unknown) => ({ value, onChange: (next: unknown) => set({ ...values, [key]: next }) });
  return Object.fromEntries(Object.entries(values as object).map(([key, value]) => [key, bound(key, value)])) as Bind<V>;
}

export const Input = ({ value, onChange, ...field }: Field & Bound<string>) => (
  <LabelledField field={field} value={value} onChange={onChange} />
);

export const Flag = ({ label, value, onChange }: { label: string } & Bound<boolean>) => (
  <Checkbox label={label} checked={value} onChange={onChange} />
);

export function Chip({ text, onRemove }: { text: string; onRemove: () => void }) {
  return (
    <span class="chip">
      <span>{text}</span>
      <button type="button" aria-label={`Remove ${text}`} onClick={onRemove}>
        ×
      </button>
    </span>
  );
}

/** Chooses several options, in order. Without a placeholder, which says what none means, one is required. */
export function Several({
  label,
  options,
  placeholder,
  value,
  onChange,
}: { label: string; options: string[]; placeholder?: string } & Bound<string[]>) {
  const add = (select: HTMLSelectElement) => {
    onChange([...value, select.value]);
    select.value = "";
  };
  return (
    <div class="field">
      {label}
      <div class="row">
        {value.map((text) => (
          <Chip key={text} text={text} onRemove={() => onChange(value.filter((other) => other !== text))} />
        ))}
        <select aria-label={label} required={!placeholder && !value.length} onChange={(event) => add(event.currentTarget)}>
          <option value="">{value.length ? "Add…" : (placeholder ?? "Choose…")}</option>
          {options
            .filter((option) => !value.includes(option))
            .map((option) => (
              <option key={option} value={option}>
                {option}
              </option>
            ))}
        </select>
      </div>
    </div>
  );
}

/** Returns a text once it has stopped changing. */
export function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), 200);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}

/** Returns the last value that was not missing. */
export function useLatest<T>(value?: T): T | undefined {
  const latest = useRef(value);
  latest.current = value ?? latest.current;
  return latest.current;
}

export const useRoles = () =>
  useRows<"rolname">({ sql: "SELECT rolname FROM pg_roles WHERE rolname !~ '^pg_' AND NOT rolsuper ORDER BY 1" }).data?.map(
    (role) => role.rolname,
  ) ?? [];

export interface LookupProps extends Bound<string> {
  label: string;
  /** Gets the typed text as $1, and returns a few values, perhaps each with a description. */
  query: Query;
  encode?: (value: string) => string;
  placeholder?: string;
  required?: boolean;
  autofocus?: boolean;
}

/** An input whose suggestions are searched for on the server while it has the focus. */
export function Lookup({ label, query, encode = String, value, onChange, ...rest }: LookupProps) {
  const list = useId();
  const [focused, setFocused] = useState(false);
  const [found, setFound] = useState<Value[][]>([]);
  const key = JSON.stringify({ ...query, params: [useSettled(value), ...(query.params ?? [])] });
  useEffect(() => {
    if (!focused) return;
    const controller = new AbortController();
    run(JSON.parse(key), controller.signal).then(
      (result) => setFound(result.rows),
      () => controller.signal.aborted || setFound([]), // the value can still be typed
    );
    return () => controller.abort();
  }, [key, focused]);
  return (
    <>
      <input
        {...rest}
        aria-label={label}
        list={list}
        autocomplete="off"
        value={value}
        onFocus={() => setFocused(true)}
        onBlur={() => setFocused(false)}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      <datalist id={list}>
        {found.map(([text, about]) => (
          <option key={text} value={encode(text ?? "")} label={about ?? undefined} />
        ))}
      </datalist>
    </>
  );
}

export const LookupField = (props: LookupProps) => (
  <div class="field">
    {props.label}
    <Lookup {...props} />
  </div>
);
