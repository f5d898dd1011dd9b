// The first step of a new pipeline: its source.
import { useState } from "preact/hooks";
import type { Row } from "../api";
import { openDialog } from "../components/dialog";
import { type Field, Input } from "../components/field";
import { Tabs } from "../components/input";
import { Card, Problem } from "../components/layout";
import { useTask } from "../hooks";
import { RoutineForm } from "../object/form";
import { relations, schemas } from "../object/lookup";
import { readingOptions } from "../reading";
import { Connect, connectors } from "./connect";
import { pipelineLink } from "./detail";
import { maxRows, maxSeconds, type Preview, previewFiles, previewRelation } from "./preview";
import { Target } from "./target";

type Origin = keyof typeof connectors;

const sourceFields: Record<Origin, Field> = {
  Files: {
    label: "Folder, pattern or URL",
    placeholder: "/var/spool/events/",
    hint: "A folder of the server with a slash at its end, a pattern such as s3://bucket/events/*.json.gz, or an https:// URL.",
  },
  Broker: { label: "Foreign table", lookup: relations, hint: "That of a topic or stream. Connecting a broker creates one." },
  Database: {
    label: "Table",
    lookup: relations,
    hint: "A foreign table, which connecting a database creates, or a table or view of this one.",
  },
};

const formatField = { label: "Format", options: ["", "csv", "json", "parquet", "arrow", "avro", "xlsx"], placeholder: "detect" };
const optionsField = { label: "Options", placeholder: '{"delim": ";", "header": true}', hint: "Those of read_csv and the like, as JSON." };

const wholeSchema = (
  <RoutineForm
    routine={{ name: "create_schema_pipeline", fields: { source: { lookup: schemas }, target: { lookup: schemas, value: "public" } } }}
    label="Start"
    about="It copies and follows all foreign tables of a schema, and creates their targets."
    onDone={({ name = "" }) => location.assign(pipelineLink(name))}
  />
);

const blank: Row<string> = { source: "", format: "", options: "" };

/** Returns the arguments that describe files. The options that have inputs of their own join the others. */
function sourceOf({ source = "", format = "", options = "", ...rest }: Row<string>) {
  const chosen = Object.entries(rest).filter(([, value]) => value);
  if (!chosen.length) return { source, format, options };
  return { source, format, options: JSON.stringify({ ...JSON.parse(options.trim() || "{}"), ...Object.fromEntries(chosen) }) };
}

function Source({ origin, tabs }: { origin: Origin; tabs: preact.ComponentChildren }) {
  const [values, setValues] = useState(blank);
  const [preview, setPreview] = useState<Preview>();
  const task = useTask();
  const read = (wanted: typeof values) => {
    setValues(wanted);
    setPreview(undefined);
    if (!wanted.source) return;
    task.start(async (signal) =>
      setPreview(await (origin === "Files" ? previewFiles(sourceOf(wanted), signal) : previewRelation(wanted.source ?? "", signal))),
    );
  };
  const input = (key: string, field: Field) => (
    <Input
      {...field}
      value={values[key] ?? ""}
      onChange={(value) => {
        setValues({ ...values, [key]: value });
        setPreview(undefined);
      }}
    />
  );
  return (
    <>
      <Card
        title="1. Source"
        about={`The preview reads up to ${maxRows} rows for up to ${maxSeconds} seconds, and consumes nothing.`}
        tools={tabs}
      >
        <form
          class="request stack"
          onSubmit={(event) => {
            event.preventDefault();
            read(values);
          }}
        >
          {input("source", { ...sourceFields[origin], required: true })}
          {origin === "Files" && (
            <div class="fields">
              {input("format", formatField)}
              {Object.entries(readingOptions).map(([name, [label, ...choices]]) =>
                input(name, { label, options: ["", ...choices], placeholder: "detect" }),
              )}
              {input("options", optionsField)}
            </div>
          )}
          <Problem error={task.error} />
          <div class="row">
            <button type="submit" class={preview ? undefined : "primary"} disabled={task.busy} aria-busy={task.busy}>
              {task.busy ? "Reading…" : "Preview"}
            </button>
            {Object.entries(connectors[origin]).map(([title, connector]) => (
              <Connect key={title} title={title} connector={connector} onDone={(source) => read({ ...values, source })} />
            ))}
            {origin === "Database" && (
              <button type="button" onClick={() => openDialog("Follow a whole schema", wholeSchema)}>
                Follow a whole schema
              </button>
            )}
          </div>
        </form>
      </Card>
      {preview && <Target preview={preview} onAltered={() => read(values)} />}
    </>
  );
}

export function Setup() {
  const [origin, setOrigin] = useState<Origin>("Files");
  const tabs = <Tabs label="Kind of source" value={origin} options={Object.keys(connectors) as Origin[]} onChange={setOrigin} />;
  return <Source key={origin} origin={origin} tabs={tabs} />;
}
