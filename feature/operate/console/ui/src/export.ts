import { type Column, isNumeric, type Result, types, type Value } from "./result";

const finite = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/;

/** Text is always quoted, so that it differs from null. An apostrophe keeps a spreadsheet from taking it for a formula. */
function csvField(value: Value, column?: Column): string {
  if (value === null || (column && isNumeric(column) && finite.test(value))) return value ?? "";
  return `"${/^\s*[=+\-@＝＋－＠]/.test(value) ? "'" : ""}${value.replaceAll('"', '""')}"`;
}

/** Returns the lines of a CSV file. Without a byte order mark, Excel would not read it as UTF-8. */
export function toCSV({ columns, rows }: Result): string[] {
  const header = `\uFEFF${columns.map((column) => csvField(column.name)).join()}\r\n`;
  return [header].concat(rows.map((row) => `${row.map((value, i) => csvField(value, columns[i])).join()}\r\n`));
}

/** Numbers and JSON are copied as text, since JavaScript would round them. */
function jsonValue(value: Value, column: Column): string {
  if (value === null) return "null";
  if (column.type === types.bool) return String(value === "t");
  return column.type === types.json || column.type === types.jsonb || (isNumeric(column) && finite.test(value))
    ? value
    : JSON.stringify(value);
}

/** Returns the pieces of a JSON array of objects. */
export function toJSON({ columns, rows }: Result): string[] {
  const object = (row: Value[]) =>
    columns.map((column, i) => `${JSON.stringify(column.name)}: ${jsonValue(row[i] ?? null, column)}`).join(", ");
  return ["["].concat(
    rows.map((row, i) => `${i ? "," : ""}\n{${object(row)}}`),
    "\n]\n",
  );
}

export function download(name: string, content: Blob) {
  const href = URL.createObjectURL(content);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
