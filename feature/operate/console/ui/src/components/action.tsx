import type { ComponentChildren } from "preact";
import { useId, useState } from "preact/hooks";
import { type Message, type Mode, type Row, run } from "../api";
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
  /** A checkbox has the value "true" or "". */
  type?: "password" | "lines" | "checkbox";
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

export function FieldInput({ field, value, onChange }: { field: Field; value: string; onChange: (value: string) => void }) {
  const { label, required, placeholder, options, suggestions, type } = field;
  const list = useId();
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
            {option}
          </option>
        ))}
      </select>
    );
  if (type === "lines") return <textarea {...shared} placeholder={placeholder} rows={4} spellcheck={false} />;
  if (type) return <input {...shared} type="password" autocomplete="new-password" />;
  if (!suggestions) return <input {...shared} placeholder={placeholder} />;
  return (
    <>
      <input {...shared} placeholder={placeholder} list={list} />
      <datalist id={list}>
        {suggestions.map((text) => (
          <option key={text} value={text} />
        ))}
      </datalist>
    </>
  );
}

/** An input with its label and hint. */
export function LabelledField(props: Parameters<typeof FieldInput>[0]) {
  const { label, type, hint } = props.field;
  return (
    <div class="field">
      {type !== "checkbox" && label}
      <FieldInput {...props} />
      {hint && <small>{hint}</small>}
    </div>
  );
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
      {entries.map(([key, field]) => (
        <LabelledField key={key} field={field} value={values[key]} onChange={(value) => setValues({ ...values, [key]: value })} />
      ))}
      <pre>{sql(secret ? { ...values, [secret]: "••••••" } : values)}</pre>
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
