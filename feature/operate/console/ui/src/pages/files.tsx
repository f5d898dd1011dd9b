import { useState } from "preact/hooks";
import { type Row, run } from "../api";
import { PrepareApp } from "../application/prepare";
import { badge, bytes, number, time } from "../components/cells";
import { DialogButtons, openDialog } from "../components/dialog";
import type { Field } from "../components/field";
import { Action, sameEdits } from "../components/form";
import { Pager, Search } from "../components/input";
import { Problem } from "../components/layout";
import { List, Report } from "../components/report";
import { useRows, useTask } from "../hooks";
import { literal } from "../sql";
import { database, refresh } from "../state";

const pageSize = 50;

const encodePath = (path: string) => path.split("/").map(encodeURIComponent).join("/");
const folderLink = (bucket: string, prefix = "") => `#/files/${encodeURIComponent(bucket)}/${encodePath(prefix)}`;
const storageURL = (path: string) => `${location.origin}/db/${encodeURIComponent(database.value)}/storage/v1${path}`;

/** Only the storage API reads and writes content. It is called with a token that the user's role may sign. */
async function callStorage(path: string, body: BodyInit, headers: Record<string, string>, signal: AbortSignal) {
  const { rows } = await run({ sql: `SELECT pg_datapunk.sign_jwt('{"role": "service_role"}', '1 minute')` }, signal);
  const authorization = `Bearer ${rows[0]?.[0]}`;
  const response = await fetch(storageURL(path), {
    method: "POST",
    body,
    headers: { ...headers, authorization },
    signal,
    credentials: "omit",
  });
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.message);
  return answer;
}

const buckets = `SELECT id, CASE WHEN public THEN 'public' ELSE 'private' END AS public, file_size_limit AS size_limit,
    array_to_string(allowed_mime_types, ', ') AS types, coalesce(files, 0) AS files, size
  FROM storage.buckets LEFT JOIN (SELECT bucket_id AS id, count(*) AS files,
    sum((metadata -> 'size')::numeric) FILTER (WHERE jsonb_typeof(metadata -> 'size') = 'number') AS size FROM storage.objects GROUP BY 1) o
  USING (id) ORDER BY id`;

function BucketButton({ bucket }: { bucket?: Row<"id" | "public" | "size_limit" | "types"> }) {
  const fields = {
    ...(!bucket && { name: { label: "Name", required: true } }),
    open: {
      label: "Public",
      type: "checkbox",
      value: bucket?.public === "public" ? "true" : "",
      hint: "Anybody who knows a file's name can download it.",
    },
    size: { label: "Largest file", placeholder: "any, or a size such as 10 MB", value: bucket?.size_limit },
    types: { label: "Allowed types", placeholder: "any, or a list such as image/*, application/pdf", value: bucket?.types },
  } as Record<"name" | "open" | "size" | "types", Field>;
  const sql = (values: Row<keyof typeof fields>) => {
    const { name, open, size, types } = values;
    const list = types.split(/[\s,]+/).filter(Boolean);
    const columns = [
      ["open", "public", String(!!open)],
      ["size", "file_size_limit", size ? `pg_size_bytes(${literal(size)})` : "NULL"],
      ["types", "allowed_mime_types", list.length ? `ARRAY[${list.map(literal).join(", ")}]` : "NULL"],
    ] as const;
    if (!bucket)
      return `INSERT INTO storage.buckets (id, name, ${columns.map((c) => c[1]).join(", ")})
VALUES (${literal(name)}, ${literal(name)}, ${columns.map((c) => c[2]).join(", ")})`;
    const changes = columns.filter(([key]) => values[key] !== fields[key].value).map(([, column, value]) => `${column} = ${value}`);
    return `UPDATE storage.buckets SET ${[...changes, "updated_at = now()"].join(", ")} WHERE id = ${literal(bucket.id)}`;
  };
  return (
    <Action
      label={bucket ? "Change" : "Create bucket"}
      kind={bucket ? undefined : "primary"}
      mode=""
      fields={fields}
      check={({ size, types }) => bucket && sameEdits({ sql: buckets }, bucket, "id", bucket, { ...bucket, size_limit: size, types })}
      sql={sql}
    />
  );
}

function Buckets() {
  const table = useRows<"oid">({ sql: "SELECT 'storage.objects'::regclass::oid" }).data?.[0]?.oid;
  return (
    <Report
      title="Buckets"
      about={
        <>
          Clients reach a file as far as the row policies of <a href={`#/tables/${table}`}>storage.objects</a> allow.
        </>
      }
      tools={<BucketButton />}
      empty="There are no buckets."
      sql={buckets}
      columns={{
        id: ["Name", (id) => <a href={folderLink(id)}>{id}</a>],
        public: ["Access", badge],
        files: ["Files", number],
        size: ["Size", bytes],
        size_limit: ["Largest file", bytes],
        types: "Allowed types",
      }}
      actions={(bucket) => (
        <>
          <BucketButton bucket={bucket} />
          <Action
            label="Delete"
            kind="danger"
            mode=""
            about="It has to be empty."
            sql={() => `DELETE FROM storage.buckets WHERE id = ${literal(bucket.id)}`}
          />
        </>
      )}
    />
  );
}

interface Folder {
  bucket: string;
  /** Empty, or a path that ends with a slash. */
  prefix: string;
}

function Upload({ bucket, prefix }: Folder) {
  const [files, setFiles] = useState<File[]>([]);
  const [folder, setFolder] = useState(prefix);
  const [done, setDone] = useState<string[]>([]);
  const task = useTask();
  const send = async (signal: AbortSignal) => {
    const parts = folder.split("/").filter(Boolean);
    if (parts.some((part) => /^\.\.?$/.test(part))) throw new Error("A folder cannot be named . or ..");
    for (const file of files) {
      const name = [...parts, file.name].join("/");
      await callStorage(`/object/${encodeURIComponent(bucket)}/${encodePath(name)}`, file, {}, signal).catch((error) =>
        Promise.reject(new Error(`${name}: ${error.message}`)),
      );
      setFiles((left) => left.filter((other) => other !== file));
      setDone((names) => [...names, name]);
      refresh();
    }
  };
  return (
    <form
      class="stack"
      onSubmit={(event) => {
        event.preventDefault();
        task.start(send);
      }}
    >
      <label class="field">
        Folder
        <input value={folder} placeholder="the top of the bucket" onInput={(event) => setFolder(event.currentTarget.value)} />
      </label>
      <label class="field">
        Files
        <input type="file" multiple onChange={(event) => setFiles([...(event.currentTarget.files ?? [])])} />
      </label>
      {done.length > 0 && <output class="notice good">Uploaded {done.join(", ")}</output>}
      <Problem error={task.error} />
      <DialogButtons>
        {(files.length > 0 || !done.length) && (
          <button type="submit" class="primary" disabled={task.busy || !files.length}>
            {task.busy ? "Uploading…" : "Upload"}
          </button>
        )}
      </DialogButtons>
    </form>
  );
}

function Path({ bucket, prefix }: Folder) {
  const parts = prefix.split("/").slice(0, -1);
  return (
    <>
      <a href="#/files">Buckets</a> / <a href={folderLink(bucket)}>{bucket}</a>
      {parts.map((part, i) => (
        <span key={i}>
          {" / "}
          <a href={folderLink(bucket, `${parts.slice(0, i + 1).join("/")}/`)}>{part}</a>
        </span>
      ))}
    </>
  );
}

function Entries({ bucket, prefix }: Folder) {
  const [{ search, page }, setView] = useState({ search: "", page: 0 });
  const task = useTask();
  const { data, error } = useRows<"name" | "id" | "type" | "size" | "updated_at">({
    sql: `SELECT name, id, metadata ->> 'mimetype' AS type, metadata ->> 'size' AS size, updated_at
      FROM storage.search($1, $2, ${pageSize + 1}, offsets => $3, search => $4)`,
    params: [prefix, bucket, String(page * pageSize), search],
  });
  const download = (name: string) =>
    task.start(async (signal) => {
      const body = JSON.stringify({ expiresIn: 60, paths: [prefix + name] });
      const [{ signedURL, error }] = await callStorage(
        `/object/sign/${encodeURIComponent(bucket)}`,
        body,
        { "content-type": "application/json" },
        signal,
      );
      if (error) throw new Error(error);
      Object.assign(document.createElement("a"), {
        href: `${storageURL(encodeURI(signedURL))}&download=${encodeURIComponent(name)}`,
        download: name,
      }).click();
    });
  const chosen = ({ name, id }: Row<"name" | "id">) =>
    id ? `name = ${literal(prefix + name)}` : `starts_with(name, ${literal(`${prefix}${name}/`)})`;
  return (
    <>
      <Problem error={task.error} />
      <List
        title="Files"
        about={<Path bucket={bucket} prefix={prefix} />}
        value={{ data: data?.slice(0, pageSize), error }}
        searchable={false}
        empty={search ? "No name begins like that." : "There are no files here."}
        tools={
          <>
            <Search label="Name begins with" onChange={(text) => setView({ search: text, page: 0 })} />
            <Pager page={page} more={(data?.length ?? 0) > pageSize} onChange={(next) => setView({ search, page: next })} />
            <button type="button" class="primary" onClick={() => openDialog("Upload files", <Upload bucket={bucket} prefix={prefix} />)}>
              Upload files
            </button>
          </>
        }
        columns={{
          name: ["Name", (name, { id }) => (id ? name : <a href={folderLink(bucket, `${prefix}${name}/`)}>{name}/</a>)],
          id: null,
          type: "Type",
          size: ["Size", bytes],
          updated_at: ["Changed", time],
        }}
        actions={(entry) => (
          <>
            {entry.id && (
              <button type="button" onClick={() => download(entry.name)}>
                Download
              </button>
            )}
            <Action
              label="Delete"
              kind="danger"
              mode=""
              about={!entry.id && "This deletes all files in the folder and below it."}
              sql={() => `DELETE FROM storage.objects WHERE bucket_id = ${literal(bucket)} AND ${chosen(entry)}`}
            />
          </>
        )}
      />
    </>
  );
}

export function FilesPage({ argument }: { argument: string }) {
  const [bucket, ...folders] = argument.split("/").filter(Boolean).map(decodeURIComponent);
  return <PrepareApp>{bucket ? <Entries bucket={bucket} prefix={folders.map((name) => `${name}/`).join("")} /> : <Buckets />}</PrepareApp>;
}
