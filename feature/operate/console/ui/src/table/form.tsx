// Forms that show their SQL, and the server's dry run of it, before they run it.
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { type Message, type Mode, type Query, records, run } from "../api";
import { closeDialog, DialogButtons, openDialog } from "../components/dialog";
import { Notice, Problem } from "../components/layout";
import { useRows, useTask } from "../hooks";
import { refresh } from "../state";
import { type Bind, binder, useLatest, useSettled } from "./inputs";

/** Falsy entries are left out. */
export type Statements = (string | false)[];

/** Several statements become one transaction. */
export function script(statements: Statements): string {
  const given = statements.filter(Boolean);
  return (given.length > 1 ? ["BEGIN", ...given, "COMMIT"] : given).join(";\n");
}

const tones: Record<string, string> = { error: "bad", warning: "warn", info: "info" };

function useDryRun(sql: string) {
  const settled = useSettled(sql);
  const { data, error } = useRows<"level" | "rule" | "message" | "hint">({
    sql: "SELECT level, rule, message, hint FROM pg_datapunk.check_sql($1) GROUP BY 1, 2, 3, 4 ORDER BY min(statement), rule",
    params: [settled],
    mode: "",
  });
  const pending = settled !== sql || !(data || error);
  const findings = useLatest(data);
  const view = sql && (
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
  return { pending, view };
}

/** A row that a form was filled from, and the query that has returned it. */
interface Original {
  query: Query;
  row: object;
}

async function checkUnchanged({ query, row }: Original, signal: AbortSignal) {
  if (!records(await run(query, signal)).some((current) => JSON.stringify(current) === JSON.stringify(row)))
    throw new Error("It has changed since this form was opened. Reload the page, and make your change again.");
}

interface SQLFormProps {
  /** For SQL that replaces a whole definition, and so would undo another session's change. */
  original?: Original;
  label: string;
  kind?: "primary" | "danger";
  /** Empty until the form is complete. */
  sql: string;
  /** The SQL without its secrets. Such a statement gets no dry run. */
  masked?: string;
  mode?: Mode;
  onCancel?: () => void;
  onDone?: () => unknown;
  children?: ComponentChildren;
}

export function SQLForm({
  label,
  kind = "primary",
  sql,
  original,
  masked,
  mode = "",
  onCancel = closeDialog,
  onDone,
  children,
}: SQLFormProps) {
  const dryRun = useDryRun(masked === undefined ? sql : "");
  const task = useTask();
  const [warnings, setWarnings] = useState<Message[]>([]);
  const stop = useRef<AbortController>(null);
  const submit = (event: Event) => {
    event.preventDefault();
    const controller = new AbortController();
    stop.current = controller;
    task.start(async (signal) => {
      if (original) await checkUnchanged(original, signal);
      const { notices } = await run({ sql, mode }, AbortSignal.any([signal, controller.signal])).catch((error) => {
        if (!controller.signal.aborted) throw error;
        refresh();
        throw new Error("The change was stopped. Unless it had already committed, nothing has changed.");
      });
      await onDone?.();
      const found = notices.filter((notice) => notice.severity === "WARNING"); // such as that nothing was granted
      if (!found.length) closeDialog();
      setWarnings(found);
      refresh();
    });
  };
  if (warnings.length)
    return (
      <div class="stack">
        {warnings.map((warning, i) => (
          <Notice key={i} message={warning} />
        ))}
        <DialogButtons />
      </div>
    );
  return (
    <form class="stack" onSubmit={submit}>
      {children}
      {sql && <pre>{masked ?? sql}</pre>}
      {dryRun.view}
      <div class="row end">
        <Problem error={task.error} />
        {task.busy && <span class="muted delayed">It may be waiting for another session's lock.</span>}
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
        {task.busy && (
          <button type="button" onClick={() => stop.current?.abort()}>
            Stop
          </button>
        )}
        <button type="submit" class={kind} disabled={task.busy || !sql || dryRun.pending}>
          {task.busy ? "Running…" : label}
        </button>
      </div>
    </form>
  );
}

interface ChangeProps<V> extends Pick<SQLFormProps, "label" | "kind" | "mode" | "onDone"> {
  title?: string;
  /** The label of the dialog's button, if it differs. */
  verb?: string;
  about?: string;
  initial?: V;
  form?: (bind: Bind<V>, values: V) => ComponentChildren;
  sql: (values: V) => Statements;
  original?: (values: V) => Original | undefined;
  /** Until it returns true, nothing can be run. */
  complete?: (values: V) => boolean;
  /** The field that the preview hides. */
  secret?: keyof V;
}

function ChangeForm<V>({ label, verb, about, initial, form, sql, original, complete, secret, ...rest }: ChangeProps<V>) {
  const [values, setValues] = useState(initial as V);
  const masked = secret && script(sql({ ...values, [secret]: values[secret] && "••••••" }));
  return (
    <SQLForm
      {...rest}
      label={verb ?? label}
      sql={complete?.(values) === false ? "" : script(sql(values))}
      original={original?.(values)}
      masked={masked as string | undefined}
    >
      {about && <p>{about}</p>}
      {form?.(binder(values, setValues), values)}
    </SQLForm>
  );
}

/** A button that opens an SQLForm. */
export function Change<V>(props: ChangeProps<V>) {
  return (
    <button type="button" class={props.kind} onClick={() => openDialog(props.title ?? props.label, <ChangeForm {...props} />)}>
      {props.label}
    </button>
  );
}
