// The preview of a new pipeline's source, and the choice of its target.
import { useState } from "preact/hooks";
import { openDialog } from "../components/dialog";
import { Input } from "../components/field";
import { Action } from "../components/form";
import { Checkbox, Tabs } from "../components/input";
import { Card, Empty, Notice, Scroll } from "../components/layout";
import { number } from "../format";
import { RoutineForm } from "../object/form";
import { relations, schemas } from "../object/lookup";
import { identifier } from "../sql";
import { pipelineLink } from "./detail";
import { jsonColumns, type Preview, type SourceColumn } from "./preview";

type Column = SourceColumn & { key?: boolean };

const commonTypes = ["text", "bigint", "numeric", "double precision", "boolean", "date", "timestamp with time zone", "uuid", "jsonb"];
const isBroker = (wrapper = "") => /^(kafka|nats|mqtt)_fdw$/.test(wrapper);
const isDatabase = (wrapper = "") => /^(postgres|mysql|mongo)_fdw$/.test(wrapper);

/** Proposes the last word of a source that is neither a wildcard nor a file's extension. */
function nameOf({ source: { source }, files }: Preview) {
  const path = files === undefined ? source : source.replace(/\?.*/, "").replace(/\.[^/]*$/, "");
  return (
    path
      .toLowerCase()
      .match(/[a-z]\w*/g)
      ?.at(-1) ?? ""
  );
}

/** Offers to replace the only column of a broker's table by the members of its messages. */
function Unpack({ preview: { source, wrapper, columns, rows }, onDone }: { preview: Preview; onDone: () => void }) {
  const found = isBroker(wrapper) && columns.length === 1 && columns[0]?.name === "payload" ? jsonColumns(rows.flat()) : [];
  if (!found.length) return null;
  const added = found.map(({ name, type }) => `,\n  ADD ${identifier(name)} ${type}`);
  const sql = () => `ALTER FOREIGN TABLE ${source.source} DROP payload${added.join("")}`;
  return <Action label="Make JSON members columns" kind="primary" sql={sql} onDone={onDone} />;
}

interface SampleProps {
  preview: Preview;
  columns: Column[];
  /** It is missing if the target exists. */
  onChange?: (columns: Column[]) => void;
}

function Sample({ preview, columns, onChange }: SampleProps) {
  return (
    <Scroll label="First rows">
      <table class="sample">
        <thead>
          <tr>
            {columns.map((column, i) => (
              <th key={column.name}>
                <b>{column.name}</b>
                {onChange ? (
                  <div class="row">
                    <select
                      aria-label={`Type of ${column.name}`}
                      value={column.type}
                      onChange={(event) => onChange(columns.with(i, { ...column, type: event.currentTarget.value }))}
                    >
                      {[...new Set([preview.columns[i]?.type, ...commonTypes])].map((type) => (
                        <option key={type}>{type}</option>
                      ))}
                    </select>
                    <Checkbox label="Key" checked={!!column.key} onChange={(key) => onChange(columns.with(i, { ...column, key }))} />
                  </div>
                ) : (
                  <p class="muted">{preview.columns[i]?.type}</p>
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {preview.rows.map((row, i) => (
            <tr key={i}>
              {row.map((value, j) => (
                <td key={j}>{value ?? <i>null</i>}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}

function createTable(name: string, columns: Column[]) {
  const key = columns.filter((column) => column.key).map((column) => identifier(column.name));
  const lines = columns.map((column) => `${identifier(column.name)} ${column.type}`);
  return `CREATE TABLE ${name} (\n  ${[...lines, ...(key.length ? [`PRIMARY KEY (${key.join(", ")})`] : [])].join(",\n  ")})`;
}

const choices = ["New table", "Existing table"] as const;

export function Target({ preview, onAltered }: { preview: Preview; onAltered: () => void }) {
  const { source, files, wrapper, rows, problems } = preview;
  const [columns, setColumns] = useState<Column[]>(preview.columns);
  const [choice, setChoice] = useState(choices[columns.length ? 0 : 1]);
  const [[schema, name, existing], setNames] = useState<[string, string, string]>(["public", nameOf(preview), ""]);
  const isNew = choice === choices[0];
  const start = () => {
    const target = isNew ? `${identifier(schema)}.${identifier(name)}` : existing;
    const polled = files === undefined && !isBroker(wrapper) && !isDatabase(wrapper);
    const fields = { name: { value: isNew ? name : nameOf(preview) }, cursor_column: { required: polled, advanced: !polled } };
    openDialog(
      "Start a pipeline",
      <RoutineForm
        routine={{ name: "create_pipeline", fields }}
        label="Start"
        given={{ ...source, target, ...(files !== undefined && { cursor_column: "" }) }}
        before={isNew ? createTable(target, columns) : undefined}
        onDone={({ name = "" }) => location.assign(pipelineLink(name))}
      />,
    );
  };
  const matches = files === undefined ? "" : files === 1 ? " of 1 file" : ` of ${number(files)} files`;
  return (
    <>
      <Card
        title="2. Preview"
        about={rows.length > 0 && `The first rows${matches}.`}
        tools={<Unpack preview={preview} onDone={onAltered} />}
      >
        {preview.notices?.map((notice, i) => (
          <Notice key={i} message={notice} />
        ))}
        {problems.length > 0 && (
          <Notice
            message={{
              severity: "WARNING",
              message: problems.every(({ line }) => line)
                ? "Some records cannot be read. The pipeline rejects such records, and you can correct them afterwards."
                : "Some files cannot be read with these options, so the pipeline would not load them.",
              detail: problems
                .map(({ path, line, message, hint }) => `${path}${line ? `:${line}` : ""}: ${message}${hint ? `. ${hint}` : ""}`)
                .join("\n"),
            }}
          />
        )}
        {columns.length > 0 && <Sample preview={preview} columns={columns} onChange={isNew ? setColumns : undefined} />}
        {!rows.length && !problems.length && <Empty>{files === 0 ? "No file matches yet." : "The source has no rows yet."}</Empty>}
      </Card>
      <Card
        title="3. Target"
        about={isDatabase(wrapper) ? "It should have the key of the source, by which changes are applied." : "Columns are matched by name."}
        tools={columns.length > 0 && <Tabs label="Kind of target" value={choice} options={choices} onChange={setChoice} />}
      >
        <form
          class="request stack"
          onSubmit={(event) => {
            event.preventDefault();
            start();
          }}
        >
          {isNew ? (
            <div class="fields">
              <Input
                {...{ label: "Schema", required: true, lookup: schemas }}
                value={schema}
                onChange={(text) => setNames([text, name, existing])}
              />
              <Input {...{ label: "Table name", required: true }} value={name} onChange={(text) => setNames([schema, text, existing])} />
            </div>
          ) : (
            <Input
              {...{ label: "Target table", required: true, lookup: relations }}
              value={existing}
              onChange={(text) => setNames([schema, name, text])}
            />
          )}
          <div class="row">
            <button type="submit" class="primary">
              Continue
            </button>
          </div>
        </form>
      </Card>
    </>
  );
}
