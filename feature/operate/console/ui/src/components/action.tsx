import type { ComponentChildren } from "preact";
import { useEffect, useId, useState } from "preact/hooks";
import { type Message, type Mode, type Query, type Row, run } from "../api";
import { useTask } from "../hooks";
import { verifier } from "../scram";
import { refresh } from "../state";
import { closeDialog, DialogButtons, openDialog } from "./dialog";
import { Checkbox } from "./input";
import { Notice, Problem } from "./layout";

export interface Field {
  label: string;
  value?: string;
  placeholder?: string;
  required?: boolean;
  options?: string[];
  /** Offered while typing; other values are allowed too. */
  suggestions?: string[];
  /** Returns a query for suggestions, given the typed text and the form's values. */
  lookup?: (text: string, values: Row<string>) => Query;
  /** A checkbox has the value "true" or "". A role's password is sent as its SCRAM verifier, and a secret as it is. */
  type?: "password" | "secret" | "lines" | "checkbox";
  /** It is folded away under "More options". */
  advanced?: boolean;
  /** Shown below the input. */
  hint?: string;
}

export interface ActionProps<K extends string> {
  label: string;
  title?: string;
  about?: ComponentChildren;
  kind?: "primary" | "danger";
  fields?: Record<K, Field>;
  /** Returns the statements. It has to quote the values. */
  sql: (values: Row<K>) => string;
  mode?: Mode;
  /** Shows the value that the statement returns, with this hint. */
  resultHint?: string;
  onDone?: (values: Row<K>) => void;
}

interface InputProps {
  field: Field;
  value: string;
  /** Those of the whole form. */
  values?: Row<string>;
  onChange: (value: string) => void;
}

/** Returns the first column of a query, which runs once the user stops typing. Suggestions that fail are left out. */
function useLookup(query?: Query) {
  const [found, setFound] = useState<string[]>([]);
  const key = JSON.stringify(query);
  useEffect(() => {
    if (!key) return;
    const controller = new AbortController();
    const load = async () => {
      const result = await run(JSON.parse(key), controller.signal).catch(() => undefined);
      if (!controller.signal.aborted) setFound(result?.rows.map(([text]) => text ?? "") ?? []);
    };
    const timer = setTimeout(load, 120);
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [key]);
  return found;
}

export function FieldInput({ field, value, values = {}, onChange }: InputProps) {
  const { label, required, placeholder, options, lookup, type } = field;
  const list = useId();
  const [focused, setFocused] = useState(false);
  const found = useLookup(focused ? lookup?.(value, values) : undefined);
  const suggestions = lookup ? found : field.suggestions;
  const [multiline] = useState(/[\r\n]/.test(value)); // an input would drop the line ends
  if (type === "checkbox") return <Checkbox label={label} checked={!!value} onChange={(checked) => onChange(checked ? "true" : "")} />;
  const shared = {
    value,
    required,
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
      <input {...shared} placeholder={placeholder} list={list} onFocus={() => setFocused(true)} onBlur={() => setFocused(false)} />
      <datalist id={list}>
        {suggestions.map((text) => (
          <option key={text} value={text} />
        ))}
      </datalist>
    </>
  );
}

/** An input with its label and hint. */
export function LabelledField(props: InputProps) {
  const { label, type, hint } = props.field;
  return (
    <div class="field">
      {type !== "checkbox" && label}
      <FieldInput {...props} />
      {hint && <small>{hint}</small>}
    </div>
  );
}

const dots = "••••••";

/** Hides a secret, or the password and the query values of a URL. */
function conceal({ type }: Field, value: string) {
  if (type === "password" || type === "secret") return value && dots;
  return /^\w+:\/\/\S*$/.test(value)
    ? value.replace(/^(\w+:\/\/[^/:]*:)[^/]*@/, `$1${dots}@`).replace(/([?&][^=&/]+=)[^&]+/g, `$1${dots}`)
    : value;
}

export function ActionForm<K extends string>({ label, about, kind, fields, sql, mode = "catalog", resultHint, onDone }: ActionProps<K>) {
  const entries = Object.entries(fields ?? {}) as [K, Field][];
  const [values, setValues] = useState(Object.fromEntries(entries.map(([key, f]) => [key, f.value ?? f.options?.[0] ?? ""])) as Row<K>);
  const [notices, setNotices] = useState<Message[]>([]);
  const task = useTask();
  const secret = entries.find(([key, field]) => field.type === "password" && values[key])?.[0];
  const submit = async (signal: AbortSignal) => {
    const result = await run({ mode, sql: sql(secret ? { ...values, [secret]: await verifier(values[secret]) } : values) }, signal);
    if (resultHint) result.notices.push({ message: String(result.rows[0]?.[0]), hint: resultHint });
    if (!result.notices.length) closeDialog();
    setNotices(result.notices);
    onDone?.(values);
    refresh();
  };
  const inputs = (advanced: boolean) =>
    entries
      .filter(([, field]) => !!field.advanced === advanced)
      .map(([key, field]) => (
        <LabelledField
          key={key}
          field={field}
          value={values[key]}
          values={values}
          onChange={(value) => setValues({ ...values, [key]: value })}
        />
      ));
  if (notices.length)
    return (
      <div class="stack">
        {notices.map((n, i) => (
          <Notice key={i} message={n} />
        ))}
        <DialogButtons />
      </div>
    );
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        task.start(submit);
      }}
    >
      {about && <p>{about}</p>}
      {inputs(false)}
      {entries.some(([, field]) => field.advanced) && (
        <details>
          <summary>More options</summary>
          <div class="stack">{inputs(true)}</div>
        </details>
      )}
      <pre>{sql(Object.fromEntries(entries.map(([key, field]) => [key, conceal(field, values[key])])) as Row<K>)}</pre>
      {task.busy && <p class="muted">Closing this dialog cancels the statement, unless it has committed.</p>}
      <Problem error={task.error} />
      <DialogButtons>
        <button type="submit" class={kind ?? "primary"} disabled={task.busy}>
          {task.busy ? "Running…" : label}
        </button>
      </DialogButtons>
    </form>
  );
}

/** A button that asks for values, shows the resulting SQL, and runs it when the user confirms. */
export function Action<K extends string = never>(props: ActionProps<K>) {
  return (
    <button type="button" class={props.kind} onClick={() => openDialog(props.title ?? props.label, <ActionForm {...props} />)}>
      {props.label}
    </button>
  );
}
