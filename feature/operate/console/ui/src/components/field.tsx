// The inputs of forms.
import { useEffect, useId, useState } from "preact/hooks";
import { type Query, type Row, run } from "../api";
import { useSettled } from "../hooks";
import type { Value } from "../result";
import { Checkbox } from "./input";

export interface Field {
  label: string;
  value?: string;
  placeholder?: string;
  required?: boolean;
  options?: string[];
  /** Offered while typing; other values are allowed too. */
  suggestions?: string[];
  /** Returns a query for suggestions, perhaps each with a description, given the typed text and the form's values. */
  lookup?: (text: string, values: Row<string>) => Query;
  /** Turns a suggestion into the value. */
  encode?: (suggestion: string) => string;
  autofocus?: boolean;
  /** A checkbox has the value "true" or "". A role's password is sent as its SCRAM verifier, and a secret as it is. */
  type?: "password" | "secret" | "lines" | "checkbox";
  /** It is folded away under "More options". */
  advanced?: boolean;
  /** Shown below the input. */
  hint?: string;
}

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

/** Makes a lookup of a query that gets the typed text as $1. */
export const searching = (query: Query) => (text: string) => ({ ...query, params: [text, ...(query.params ?? [])] });

/** Returns the rows of a query, which runs once the user stops typing. After a failure there are none, and the value can still be typed. */
function useLookup(query?: Query) {
  const [found, setFound] = useState<Value[][]>([]);
  const key = useSettled(JSON.stringify(query) ?? "");
  useEffect(() => {
    if (!key) return;
    const controller = new AbortController();
    run(JSON.parse(key), controller.signal).then(
      (result) => setFound(result.rows),
      () => controller.signal.aborted || setFound([]),
    );
    return () => controller.abort();
  }, [key]);
  return found;
}

interface InputProps extends Field, Bound<string> {
  value: string;
  /** Those of the whole form. */
  values?: Row<string>;
}

export function BareInput({ value, values = {}, onChange, ...field }: InputProps) {
  const { label, required, placeholder, options, lookup, type, autofocus, encode = String } = field;
  const list = useId();
  const [focused, setFocused] = useState(false);
  const found = useLookup(focused ? lookup?.(value, values) : undefined);
  const suggestions = lookup ? found : field.suggestions?.map((text) => [text]);
  const [multiline] = useState(/[\r\n]/.test(value)); // an input would drop the line ends
  if (type === "checkbox") return <Checkbox label={label} checked={!!value} onChange={(checked) => onChange(checked ? "true" : "")} />;
  const shared = {
    value,
    required,
    autofocus,
    "aria-label": label,
    onInput: (event: { currentTarget: { value: string } }) => onChange(event.currentTarget.value),
  };
  if (options)
    return (
      <select {...shared}>
        {options.map((option) => (
          <option key={option} value={option}>
            {option || placeholder}
          </option>
        ))}
      </select>
    );
  if (type === "lines" || multiline) return <textarea {...shared} placeholder={placeholder} rows={4} spellcheck={false} />;
  if (type) return <input {...shared} type="password" autocomplete="new-password" />;
  if (!suggestions) return <input {...shared} placeholder={placeholder} />;
  return (
    <>
      <input
        {...shared}
        placeholder={placeholder}
        list={list}
        autocomplete="off"
        onFocus={() => setFocused(true)}
        onBlur={() => setFocused(false)}
      />
      <datalist id={list}>
        {suggestions.map(([text, about]) => (
          <option key={text} value={encode(text ?? "")} label={about ?? undefined} />
        ))}
      </datalist>
    </>
  );
}

/** An input with its label and hint. */
export function Input(props: InputProps) {
  const { label, type, hint } = props;
  return (
    <div class="field">
      {type !== "checkbox" && label}
      <BareInput {...props} />
      {hint && <small>{hint}</small>}
    </div>
  );
}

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
