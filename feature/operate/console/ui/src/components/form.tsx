// The form of every change: it asks for values, shows the resulting SQL, and runs that when the user confirms.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Message, type Mode, type Query, type Row, records, run } from "../api";
import { useLatest, useRows, useSettled, useTask } from "../hooks";
import type { Result } from "../result";
import { verifier } from "../scram";
import { type Statements, script } from "../sql";
import { refresh } from "../state";
import { useUnsaved } from "../unsaved";
import { closeDialog, DialogButtons, openDialog } from "./dialog";
import { type Bind, binder, type Field, Input } from "./field";
import { Notice, Problem } from "./layout";

/** Runs before the statements. It returns what they would overwrite, which the user then has to confirm, or throws to refuse them. */
export type Check = (signal: AbortSignal) => Promise<string | false | undefined>;

export interface FormProps<K extends string, V> {
  label: string;
  kind?: "primary" | "danger";
  about?: ComponentChildren;
  /** Inputs for texts, one below the other. */
  fields?: Record<K, Field>;
  /** Further values, of any type, and their inputs. */
  initial?: V;
  inputs?: (bind: Bind<V>, values: V) => ComponentChildren;
  /** The one of those that the preview hides. */
  secret?: keyof V;
  /** Returns the statements, or none while the values are incomplete. It has to quote the values. */
  sql: (values: Row<K> & V) => string | Statements;
  check?: (values: Row<K> & V) => Check | false | undefined;
  /** They change a definition: they run with the user's search path, and the server's dry run of them is shown. */
  ddl?: boolean;
  mode?: Mode;
  /** Shows the value that the last one returns, with this hint. */
  resultHint?: string;
  /** Replaces the form when it has succeeded. */
  outcome?: (result: Result, values: Row<K> & V) => ComponentChildren;
  onDone?: (values: Row<K> & V) => unknown;
  /** For a form outside a dialog. */
  onCancel?: () => void;
}

/** Refuses a form that replaces a whole definition unless a query still returns the row that it was filled from. */
export const unchanged =
  (query: Query, row: object): Check =>
  async (signal) => {
    if (records(await run(query, signal)).some((current) => JSON.stringify(current) === JSON.stringify(row))) return undefined;
    throw new Error("It has changed since this form was opened. Reload the page, and make your change again.");
  };

/**
 * For a form that sets only what its user has edited. It asks if another session has changed the same. old and values have the names of
 * the row's columns, and the query returns the row as it is now.
 */
export const sameEdits =
  (query: Query, row: Row<string>, key: string, old: Record<string, unknown>, values: Record<string, unknown>): Check =>
  async (signal) => {
    const now = records<string>(await run(query, signal)).find((current) => current[key] === row[key]) ?? row;
    const lost = Object.keys(row).filter((name) => JSON.stringify(values[name]) !== JSON.stringify(old[name]) && now[name] !== row[name]);
    return (
      lost.length > 0 &&
      `This would replace what another session has set meanwhile: ${lost.map((name) => now[name] || "nothing").join("; ")}`
    );
  };

/** Asks before a form replaces something, which exists if a query returns a row. */
export const replaces =
  (what: string, sql: string, ...params: string[]): Check =>
  async (signal) =>
    (await run({ sql, params }, signal)).rows.length > 0 && `This would replace ${what}.`;

const tones: Record<string, string> = { error: "bad", warning: "warn", info: "info" };

function DryRun({ sql, onChecked }: { sql: string; onChecked: (sql: string) => void }) {
  const settled = useSettled(sql);
  const { data, error } = useRows<"level" | "rule" | "message" | "hint">({
    sql: "SELECT level, rule, message, hint FROM pg_datapunk.check_sql($1) GROUP BY 1, 2, 3, 4 ORDER BY min(statement), rule",
    params: [settled],
    mode: "",
  });
  const pending = settled !== sql || !(data || error);
  const findings = useLatest(data);
  useLayoutEffect(() => onChecked(pending ? "" : sql), [pending, sql]);
  return (
    <section class="findings" aria-label="Dry run" aria-busy={pending}>
      <Problem error={error} />
      {findings?.map(({ level, rule, message, hint }, i) => (
        <p key={i}>
          <span class={`badge ${tones[level]}`}>{level === "error" ? level : rule.replace("_", " ")}</span> {message}
          {hint && ". "}
          <span class="muted">{hint}</span>
        </p>
      ))}
      {!findings?.length && !error && (
        <p class="muted">{pending ? "Checking…" : "The dry run found no error, and no lock, scan or rewrite of an existing table."}</p>
      )}
    </section>
  );
}

const dots = "••••••";

/** Hides a secret, or the password and the query values of a URL. */
function conceal({ type }: Partial<Field>, value: string) {
  if (type === "password" || type === "secret") return value && dots;
  return /^\w+:\/\/\S*$/.test(value)
    ? value.replace(/^(\w+:\/\/[^/:]*:)[^/]*@/, `$1${dots}@`).replace(/([?&][^=&/]+=)[^&]+/g, `$1${dots}`)
    : value;
}

export function Form<K extends string = never, V = object>(props: FormProps<K, V>) {
  const { label, kind = "primary", about, secret, ddl, mode = ddl ? "" : "catalog", resultHint, onCancel } = props;
  const entries = Object.entries(props.fields ?? {}) as [K, Field][];
  const [initial] = useState(
    () => ({ ...Object.fromEntries(entries.map(([key, f]) => [key, f.value ?? f.options?.[0] ?? ""])), ...props.initial }) as Row<K> & V,
  );
  const [values, setValues] = useState(initial);
  const [question, setQuestion] = useState<{ text: string; values: object }>();
  const [outcome, setOutcome] = useState<ComponentChildren>();
  const task = useTask();
  const stop = useRef<AbortController>(null);
  const release = useUnsaved(!!onCancel && values !== initial);
  const write = (changed: object = {}) => script([props.sql({ ...values, ...changed })].flat());
  const sql = write();
  const [checked, setChecked] = useState("");
  const masked = write({
    ...Object.fromEntries(entries.map(([key, field]) => [key, conceal(field, values[key])])),
    ...(secret && { [secret]: values[secret] && dots }),
  });
  const asked = question?.values === values && question.text;

  const execute = async (signal: AbortSignal) => {
    const check = props.check?.(values);
    const text = check && (await check(signal));
    if (text && text !== asked) return setQuestion({ text, values });
    const password = entries.find(([key, field]) => field.type === "password" && values[key])?.[0];
    const result = await run({ mode, sql: password ? write({ [password]: await verifier(values[password]) }) : sql }, signal);
    const notices: Message[] = result.notices.filter((notice) => !ddl || notice.severity === "WARNING"); // such as that nothing was granted
    if (resultHint) notices.push({ message: String(result.rows[0]?.[0]), hint: resultHint });
    release();
    await props.onDone?.(values);
    const shown = props.outcome?.(result, values) ?? (notices.length > 0 && notices.map((n, i) => <Notice key={i} message={n} />));
    if (!shown && !signal.aborted) closeDialog();
    setOutcome(shown);
    refresh();
  };
  const start = () => {
    const controller = new AbortController();
    stop.current = controller;
    task.start((signal) =>
      execute(AbortSignal.any([signal, controller.signal])).catch((error) => {
        if (!controller.signal.aborted) throw error;
        refresh();
        throw new Error("The change was stopped. Unless it had already committed, nothing has changed.");
      }),
    );
  };
  const fields = (advanced: boolean) =>
    entries
      .filter(([, field]) => !!field.advanced === advanced)
      .map(([key, field]) => (
        <Input
          key={key}
          {...field}
          value={values[key]}
          values={values as Row<string>}
          onChange={(value) => setValues({ ...values, [key]: value })}
        />
      ));

  if (outcome)
    return (
      <div class="stack">
        {outcome}
        <DialogButtons />
      </div>
    );
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        start();
      }}
    >
      {about && <p>{about}</p>}
      {fields(false)}
      {props.inputs?.(binder<V>(values, setValues as (values: V) => void), values)}
      {entries.some(([, field]) => field.advanced) && (
        <details>
          <summary>More options</summary>
          <div class="stack">{fields(true)}</div>
        </details>
      )}
      {sql && <pre>{masked}</pre>}
      {ddl && sql && <DryRun sql={sql} onChecked={setChecked} />}
      <div class="row end">
        <Problem error={task.error} />
        {asked && (
          <p class="notice warn" role="alert">
            {asked}
          </p>
        )}
        {task.busy && <span class="muted delayed">It may be waiting for a lock. Closing the form stops it.</span>}
        <button type="button" onClick={onCancel ?? closeDialog}>
          Cancel
        </button>
        {task.busy && (
          <button type="button" onClick={() => stop.current?.abort()}>
            Stop
          </button>
        )}
        {asked && (
          <button type="button" class="danger" disabled={task.busy} onClick={start}>
            Replace
          </button>
        )}
        <button type="submit" class={kind} disabled={task.busy || !sql || !!asked || (ddl && checked !== sql)}>
          {task.busy ? "Running…" : label}
        </button>
      </div>
    </form>
  );
}

interface ActionProps<K extends string, V> extends FormProps<K, V> {
  /** Those of the dialog and of its button, if they differ from the label. */
  title?: string;
  verb?: string;
}

/** A button that opens a Form. */
export function Action<K extends string = never, V = object>({ title, verb, ...props }: ActionProps<K, V>) {
  return (
    <button
      type="button"
      class={props.kind}
      onClick={() => openDialog(title ?? props.label, <Form {...props} label={verb ?? props.label} />)}
    >
      {props.label}
    </button>
  );
}
