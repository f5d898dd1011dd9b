import { useEffect, useState } from "preact/hooks";
import { asError, post, type Row } from "../api";
import { code, number } from "../components/cells";
import { Checkbox, Select } from "../components/input";
import { Await, Card, Notice, Problem, Scroll } from "../components/layout";
import { List } from "../components/report";
import { bytes, counted } from "../format";
import { type Loaded, useTask } from "../hooks";
import { runInEditor } from "../query/session";
import type { Value } from "../result";
import { database } from "../state";
import { Store, useStore } from "../store";

export const chosenFile = new Store<File | undefined>(undefined);

/** The answer of import.go. The table's name is quoted. */
interface Report {
  table: string;
  exists: boolean;
  columns: Row<"name" | "type">[];
  sample?: Value[][];
  notes?: string[];
  loaded: number;
  rejected: number;
  errors?: Row<"line" | "column" | "message" | "text">[];
  failure?: string;
}

/** Flags of datapunk import. */
type Flags = Record<string, string>;

const maxBytes = 1 << 30;

async function upload(file: File, flags: Flags, signal?: AbortSignal): Promise<Report> {
  if (file.size > maxBytes) throw new Error(`The console takes files of up to ${bytes(maxBytes)}. Use datapunk import for this one.`);
  const query = new URLSearchParams(Object.entries({ ...flags, file: file.name, database: database.value }).filter(([, value]) => value));
  return (await post(`import?${query}`, file, { signal })).json();
}

const choices: Record<string, [label: string, ...options: string[]]> = {
  header: ["Header", "true", "false"],
  delimiter: ["Delimiter", ",", ";", "\\t", "|"],
  "decimal-separator": ["Decimal separator", ".", ","],
  "date-order": ["Date order", "dmy", "mdy"],
  encoding: ["Encoding", "utf8", "win1252", "win1250", "win1251", "latin1", "sjis", "gbk", "big5", "euc_kr"],
};
const texts = { sheet: "Sheet", skip: "Skip", "exclude-lines": "Exclude lines" };
const commonTypes = ["text", "bigint", "numeric", "double precision", "boolean", "date", "timestamp", "timestamptz", "jsonb", "uuid"];

interface FlagProps {
  flags: Flags;
  set: (flag: string, value: string) => void;
}

function Options({ flags, set, open }: FlagProps & { open: boolean }) {
  return (
    <details class="padded" open={open}>
      <summary>Options</summary>
      <div class="row">
        {Object.entries(choices).map(([flag, [label, ...options]]) => (
          <Select key={flag} label={label} value={flags[flag] ?? ""} options={["", ...options]} onChange={(value) => set(flag, value)} />
        ))}
        {Object.entries(texts).map(([flag, label]) => (
          <label key={flag} class="inline">
            {label}
            <input size={8} onChange={(event) => set(flag, event.currentTarget.value)} />
          </label>
        ))}
        <Checkbox
          label="Load nothing if a line is rejected"
          checked={!!flags["max-errors"]}
          onChange={(on) => set("max-errors", on ? "0" : "")}
        />
      </div>
    </details>
  );
}

/** Replaces the flags in a message of the importer by the labels of their options. */
function reword(message: string): string {
  const others: Flags = { ...texts, table: "Table", types: "Column type", "max-errors": "Load nothing" };
  return message.replace(/ \(or for a new table --types .*\)/, "").replace(/--([a-z-]+)/g, (written, flag) => {
    const label = choices[flag]?.[0] ?? others[flag];
    return label ? `“${label}”` : written;
  });
}

const notes = (report: Report) => report.notes?.map((message) => <Notice key={message} message={{ message: reword(message) }} />);

function Preview({ report, flags, set }: FlagProps & { report: Report }) {
  const setType = (name: string, type: string) => set("types", JSON.stringify({ ...JSON.parse(flags.types || "{}"), [name]: type }));
  return (
    <>
      {report.exists && <Notice message={{ severity: "WARNING", message: `${report.table} exists, so the rows will be added to it.` }} />}
      {notes(report)}
      <Scroll label="Preview">
        <table class="preview">
          <thead>
            <tr>
              {report.columns.map(({ name, type }) => (
                <th key={name}>
                  {report.exists ? (
                    `${name} (${type})`
                  ) : (
                    <Select label={name} value={type} options={[...new Set([type, ...commonTypes])]} onChange={(to) => setType(name, to)} />
                  )}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {report.sample?.map((row, i) => (
              <tr key={i}>
                {row.map((value, k) => (
                  <td key={k}>{value ?? <i>NULL</i>}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </>
  );
}

function Rejected({ report: { errors, rejected } }: { report: Report }) {
  if (!errors) return null;
  const about = errors.length < rejected && `These are the first ${errors.length}. datapunk import --rejects lists all.`;
  return (
    <List
      title={`${counted(rejected, "line")} rejected`}
      about={about}
      value={{ data: errors }}
      empty=""
      columns={{ line: ["Line", number], column: "Column", message: ["Problem", reword], text: ["Text", code] }}
    />
  );
}

function Setup({ file, onDone }: { file: File; onDone: (report: Report) => void }) {
  const [flags, setFlags] = useState<Flags>({});
  const [table, setTable] = useState("");
  const [preview, setPreview] = useState<Loaded<Report>>({});
  const task = useTask();
  const set = (flag: string, value: string) => setFlags({ ...flags, ...(flag !== "max-errors" && { types: "" }), [flag]: value });
  useEffect(() => {
    const controller = new AbortController();
    const show = (loaded: Loaded<Report>) => controller.signal.aborted || setPreview(loaded);
    const load = () =>
      upload(file, { ...flags, table, preview: "true" }, controller.signal).then(
        (data) => show({ data }),
        (error) => show({ error: new Error(reword(asError(error).message)) }),
      );
    const timer = setTimeout(load, table ? 400 : 0);
    setPreview({});
    return () => {
      clearTimeout(timer);
      controller.abort();
    };
  }, [file, flags, table]);
  const tools = (
    <>
      <label class="inline">
        Table
        <input value={table} placeholder={preview.data?.table} onInput={(event) => setTable(event.currentTarget.value)} />
      </label>
      {task.busy && <progress aria-label="Importing" />}
      <button
        type="button"
        class="primary"
        disabled={task.busy || !preview.data}
        onClick={() => task.start(() => upload(file, { ...flags, table }).then(onDone))}
      >
        Import
      </button>
    </>
  );
  return (
    <Card title={file.name} about={`${bytes(file.size)}. The first rows are shown; nothing is stored yet.`} tools={tools}>
      <Options flags={flags} set={set} open={!!preview.error || Object.keys(flags).length > 0} />
      <Problem error={task.error} />
      <Await value={preview}>{(report) => <Preview report={report} flags={flags} set={set} />}</Await>
    </Card>
  );
}

function Summary({ report }: { report: Report }) {
  if (report.failure) return <Notice failed message={{ message: reword(report.failure) }} />;
  const sql = `SELECT * FROM ${report.table}`;
  const tools = (
    <>
      <button type="button" onClick={() => runInEditor({ sql })}>
        Show rows
      </button>
      <button type="button" class="primary" onClick={() => runInEditor({ sql, chart: "" })}>
        Chart
      </button>
    </>
  );
  return (
    <Card title={`Loaded ${counted(report.loaded, "row")} into ${report.table}`} tools={tools}>
      {notes(report)}
    </Card>
  );
}

export function ImportPage() {
  const file = useStore(chosenFile);
  const [done, setDone] = useState<{ file: File; report: Report }>();
  const choose = (input: HTMLInputElement) => {
    chosenFile.set(input.files?.[0]);
    input.value = ""; // so that the same file can be chosen again
  };
  const finish = (imported: File, report: Report) => {
    setDone({ file: imported, report });
    if (!report.failure && chosenFile.value === imported) chosenFile.set(undefined);
  };
  return (
    <>
      <label class={`dropzone ${file || done ? "" : "grow"}`}>
        <b>Drop a file here, or click to choose one</b>
        <span class="muted">CSV, Excel, JSON, Parquet, Arrow or Avro, compressed or not, up to {bytes(maxBytes)}</span>
        <input type="file" onChange={(event) => choose(event.currentTarget)} />
      </label>
      {done && (!file || file === done.file) && (
        <>
          <Summary report={done.report} />
          <Rejected report={done.report} />
        </>
      )}
      {file && <Setup key={file} file={file} onDone={(report) => finish(file, report)} />}
    </>
  );
}
