// A tab of the editor, with its text, its result and its SQL session. All last while the user is elsewhere.
import type { EditorState } from "@codemirror/state";
import { asError, type Outcome, post, type Query, ServerError, type Status, sessionZone, stream } from "../api";
import { database, login, refresh } from "../state";
import { Store } from "../store";
import { remember } from "./history";

/** What the editor runs: statements, or the plan of one. */
export interface Command {
  sql: string;
  /** Where the text begins in the editor. */
  from?: number;
  explain?: "estimate" | "analyze";
  /** Shows a chart at once: the JSON of a saved one, or "" for a suggestion. */
  chart?: string;
}

export interface Execution extends Outcome {
  command: Command;
  started: number;
  /** Missing while it runs. */
  duration?: number;
}

/** The saved query that a text has come from. */
export interface Origin {
  name: string;
  dashboard: string;
  chart: string;
  query: string;
  /** The user has opened it in order to change it, and has not saved it since. */
  editing?: boolean;
}

const newName = () => crypto.getRandomValues(new Uint32Array(2)).join("-");

export class Tab {
  readonly id = newName();
  readonly draft: Store<string>;
  readonly execution = new Store<Execution | undefined>(undefined);
  readonly status = new Store<Status>("closed");
  /** The time zone of the session, after its last statement. */
  readonly zone = new Store<string | undefined>(undefined);
  origin?: Origin;
  /** The selection and the history of edits, while another tab is shown. */
  editorState?: EditorState;
  private session = newName();
  /** Whether the node may have the session. It does before the first statement has reported a status. */
  private used = false;
  /** Whether the session may have settings or temporary tables. */
  private altered = false;

  constructor(text = "") {
    this.draft = new Store(text);
  }

  get inTransaction() {
    return this.status.value === "T" || this.status.value === "E";
  }

  get running() {
    return !!this.execution.value && this.execution.value.duration === undefined;
  }

  /** Whether a statement may mean something else in a new session. */
  get peculiar() {
    return this.altered || this.inTransaction;
  }

  get busy() {
    return this.inTransaction || this.running;
  }

  private get target() {
    return { editor: this.session, database: database.value, resume: this.status.value !== "closed" };
  }

  endSession() {
    if (login.value && this.used) post("close", { editor: this.session }, { keepalive: true }).catch(() => undefined); // it also expires
    this.session = newName();
    this.used = false;
    this.altered = false;
    this.zone.set(undefined);
    this.status.set("closed");
  }

  private async send(sql: string, options: Partial<Query> = {}, progress?: (outcome: Outcome) => void): Promise<Outcome> {
    const sender = this.session;
    this.used = true;
    const outcome = await stream({ ...this.target, sql, ...options }, progress).catch((thrown): Outcome => {
      const ended = thrown instanceof ServerError && thrown.fields.code === "08003";
      return { results: [], notices: [], error: asError(thrown), status: ended ? "closed" : this.status.value };
    });
    if (sender !== this.session) return outcome;
    this.zone.set(outcome.timeZone ?? this.zone.value);
    if (outcome.status && outcome.status !== "closed") this.status.set(outcome.status);
    else if (outcome.status !== this.status.value) this.endSession();
    return outcome;
  }

  /** EXPLAIN ANALYZE executes its statement, so that is rolled back. */
  private async explain({ sql, explain }: Command): Promise<Outcome> {
    const [begin, end] = this.inTransaction
      ? ["SAVEPOINT console_plan", "ROLLBACK TO console_plan; RELEASE console_plan"]
      : ["BEGIN", "ROLLBACK"];
    const sender = this.session;
    const begun = await this.send(begin);
    if (begun.error || sender !== this.session) return begun;
    const outcome = await this.send(`EXPLAIN (ANALYZE ${explain === "analyze"}, FORMAT JSON) ${sql}`, { single: true });
    if (sender === this.session && (await this.send(end)).error) this.endSession();
    return outcome;
  }

  /** Asks before an UPDATE or DELETE without WHERE. */
  private async runGuarded(sql: string, progress: (outcome: Outcome) => void): Promise<Outcome> {
    const sender = this.session;
    const outcome = await this.send(sql, { guarded: true }, progress);
    if (!outcome.unfiltered || sender !== this.session) return outcome;
    const list = [...new Set(outcome.unfiltered)].slice(0, 10).join("\n");
    if (confirm(`Without WHERE, this can affect every row:\n\n${list}\n\nRun it?`)) return this.send(sql, {}, progress);
    return { ...outcome, error: new ServerError({ message: "Nothing has run.", detail: `There is no WHERE in:\n${list}` }) };
  }

  async execute(command: Command) {
    if (this.running || !command.sql.trim()) return;
    const started = performance.now();
    const show = (outcome: Outcome, duration?: number) =>
      this.execution.value?.command === command && this.execution.set({ ...outcome, command, started, duration });
    this.execution.set({ results: [], notices: [], command, started });
    remember(command.sql);
    this.altered ||= /(^|;|\*\/)\s*(set|do|call)\b|\b(set_config|temp|temporary|pg_temp)\b/im.test(command.sql);
    let shownAt = started;
    const progress = (outcome: Outcome) => {
      if (outcome.results.at(-1)?.rows.length && performance.now() - shownAt < 200) return;
      shownAt = performance.now();
      show(outcome);
    };
    show(await (command.explain ? this.explain(command) : this.runGuarded(command.sql, progress)), performance.now() - started);
    refresh();
  }

  cancel = () => post("cancel", { editor: this.session });
  exportFile = async (sql: string, format: string) =>
    (await post("export", { ...this.target, timeZone: await sessionZone(), sql, format })).blob();
}
