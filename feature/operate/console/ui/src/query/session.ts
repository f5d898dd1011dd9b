// The editor's state and its SQL session. Both last while the user visits other pages.
import { asError, type Outcome, post, ServerError, type Status, stream } from "../api";
import { database, login, refresh } from "../state";
import { persisted, Store } from "../store";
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

export const draft = persisted("draft", "", "sessionStorage");
/** The saved query that the draft has come from. */
export const origin = new Store<{ name: string; dashboard: string; chart: string } | undefined>(undefined);
export const execution = new Store<Execution | undefined>(undefined);
export const status = new Store<Status>("closed");

const newName = () => crypto.getRandomValues(new Uint32Array(2)).join("-");
let editor = newName();
/** Whether the node may have the session. It does before the first statement has reported a status. */
let used = false;

const target = () => ({ editor, database: database.value, resume: status.value !== "closed" });
export const inTransaction = () => status.value === "T" || status.value === "E";
export const isRunning = () => !!execution.value && execution.value.duration === undefined;
export const mayLeaveSession = () =>
  !(inTransaction() || isRunning()) || confirm("This cancels the editor's statement and rolls back its transaction. Continue?");

function endSession() {
  if (login.value && used) post("close", { editor }, { keepalive: true }).catch(() => undefined); // it also expires
  editor = newName();
  used = false;
  status.set("closed");
}

async function send(sql: string, single = false, progress?: (outcome: Outcome) => void): Promise<Outcome> {
  const sender = editor;
  used = true;
  const outcome = await stream({ ...target(), sql, single }, progress).catch((thrown): Outcome => {
    const ended = thrown instanceof ServerError && thrown.fields.code === "08003";
    return { results: [], notices: [], error: asError(thrown), status: ended ? "closed" : status.value };
  });
  if (sender !== editor) return outcome;
  if (outcome.status && outcome.status !== "closed") status.set(outcome.status);
  else if (outcome.status !== status.value) endSession();
  return outcome;
}

/** EXPLAIN ANALYZE executes its statement, so that is rolled back. */
async function explain({ sql, explain }: Command): Promise<Outcome> {
  const [begin, end] = inTransaction()
    ? ["SAVEPOINT console_plan", "ROLLBACK TO console_plan; RELEASE console_plan"]
    : ["BEGIN", "ROLLBACK"];
  const sender = editor;
  const begun = await send(begin);
  if (begun.error || sender !== editor) return begun;
  const outcome = await send(`EXPLAIN (ANALYZE ${explain === "analyze"}, FORMAT JSON) ${sql}`, true);
  if (sender === editor && (await send(end)).error) endSession();
  return outcome;
}

export async function execute(command: Command) {
  if (isRunning() || !command.sql.trim()) return;
  const started = performance.now();
  const show = (outcome: Outcome, duration?: number) =>
    execution.value?.command === command && execution.set({ ...outcome, command, started, duration });
  execution.set({ results: [], notices: [], command, started });
  remember(command.sql);
  let shownAt = started;
  const progress = (outcome: Outcome) => {
    if (outcome.results.at(-1)?.rows.length && performance.now() - shownAt < 200) return;
    shownAt = performance.now();
    show(outcome);
  };
  show(await (command.explain ? explain(command) : send(command.sql, false, progress)), performance.now() - started);
  refresh();
}

export const cancel = () => post("cancel", { editor });
export const exportFile = async (sql: string, format: string) => (await post("export", { ...target(), sql, format })).blob();

/** Replaces the draft, which stays in the history, and goes to the editor. */
export function openInEditor(sql: string, saved?: typeof origin.value) {
  remember(draft.value);
  draft.set(sql);
  origin.set(saved);
  location.hash = "/query";
}

export function runInEditor(command: Command) {
  openInEditor(command.sql);
  execute(command);
}

function reset() {
  endSession();
  execution.set(undefined);
  origin.set(undefined);
}

const author = persisted("author", login.value?.user, "sessionStorage");
login.subscribe((current) => {
  reset();
  if (current && current.user !== author.value) draft.set("");
  author.set(current?.user ?? author.value);
});
database.subscribe(reset);
addEventListener("pagehide", endSession);
addEventListener("beforeunload", (event) => (inTransaction() || isRunning()) && event.preventDefault());
