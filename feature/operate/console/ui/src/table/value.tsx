// The input for a value of a column. Values stay text throughout, so no digit or microsecond is lost.
import { useLayoutEffect, useRef } from "preact/hooks";
import { BareInput, type Bound, searching } from "../components/field";
import { Checkbox } from "../components/input";
import { useInstantInput } from "../components/zone";
import { isNumeric, types } from "../result";
import { identifier } from "../sql";
import type { Attribute, Reference } from "./model";

interface TypedProps extends Bound<string> {
  attribute: Attribute;
  references: Reference[];
  label: string;
  placeholder?: string;
  autofocus?: boolean;
}

const timeType = 1083;
const [day, second] = [/^\d{4}-\d\d-\d\d/, /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/];

/** By type, the browser's picker and the part of the text that it replaces. A fraction is kept. */
const pickers: Record<number, ["date" | "time" | "datetime-local", RegExp]> = {
  [types.date]: ["date", day],
  [timeType]: ["time", /^\d\d:\d\d:\d\d/],
  [types.timestamp]: ["datetime-local", second],
  [types.timestamptz]: ["datetime-local", second],
};

function referencedValues({ table, other, caption }: Reference) {
  const key = identifier(other[0] ?? "");
  const shown = caption ? `${key}, ${identifier(caption)}` : key;
  const matches = `pg_catalog.strpos(pg_catalog.lower(pg_catalog.concat_ws(' ', ${shown}) COLLATE "default"), pg_catalog.lower($1::text)) > 0`;
  return { sql: `SELECT ${shown} FROM ${table} WHERE ${matches} ORDER BY ${key} LIMIT 30`, mode: "read" as const };
}

function jsonProblem(text: string): string {
  try {
    JSON.parse(text || "null");
    return "";
  } catch (error) {
    return `This is not JSON: ${(error as Error).message}`;
  }
}

export function TypedInput({ attribute, references, label, value, onChange, ...rest }: TypedProps) {
  const type = Number(attribute.base);
  const area = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => area.current?.setCustomValidity(type === types.json || type === types.jsonb ? jsonProblem(value) : ""));
  const instant = useInstantInput(value, onChange);
  const shared = {
    ...rest,
    value,
    "aria-label": label,
    onInput: (e: { currentTarget: { value: string } }) => onChange(e.currentTarget.value),
  };
  const labels: string[] | undefined = type === types.bool ? ["t", "f"] : attribute.labels ? JSON.parse(attribute.labels) : undefined;
  if (labels)
    return (
      <select {...shared}>
        {!labels.includes(value) && <option value={value}>{value || rest.placeholder}</option>}
        {labels.map((text) => (
          <option key={text} value={text}>
            {type === types.bool ? String(text === "t") : text}
          </option>
        ))}
      </select>
    );
  const target = references.find((r) => r.outgoing && r.browsable && r.own.length === 1 && r.own[0] === attribute.name);
  if (target) return <BareInput {...rest} label={label} lookup={searching(referencedValues(target))} value={value} onChange={onChange} />;
  if (pickers[type]) {
    const [kind, part] = pickers[type];
    const zoned = type === types.timestamptz ? instant : undefined;
    const pick = (picked: string) => {
      const text = picked.replace("T", " ").replace(/(^| )\d\d:\d\d$/, "$&:00");
      if (text) (zoned?.pick ?? onChange)(part.test(value) ? value.replace(part, text) : text);
    };
    return (
      <>
        <div class="picked">
          <input {...shared} {...zoned?.props} />
          <input
            {...({ type: kind } as object)}
            step={1}
            aria-label={`Pick ${label}`}
            value={value.match(part)?.[0].replace(" ", "T") ?? ""}
            onInput={(event) => pick(event.currentTarget.value)}
          />
        </div>
        {zoned?.note}
      </>
    );
  }
  if (isNumeric({ name: "", type })) {
    const whole = [types.int2, types.int4, types.int8].includes(type);
    const pattern = whole ? "[+\\-]?\\d+" : "[+\\-]?((\\d+\\.?\\d*|\\.\\d+)([eE][+\\-]?\\d+)?|Infinity)|NaN";
    return <input {...shared} pattern={pattern} title={whole ? "A whole number" : "A number, such as -1.5"} autocomplete="off" />;
  }
  return <textarea {...shared} ref={area} rows={1} spellcheck={false} value={value.replace(/\r\n?/g, "\n")} />;
}

interface ValueProps extends Bound<string | null | undefined> {
  attribute: Attribute;
  references: Reference[];
  /** What an empty input stands for, unless the type has an empty string. */
  cleared: null | undefined | "";
}

/** An undefined value stands for the column's default. */
export function ValueField({ attribute, references, cleared, value, onChange }: ValueProps) {
  const { name, type, required, generated, textual, initial, derived } = attribute;
  const editable = generated !== "t";
  return (
    <div class="field">
      <div class="row apart">
        <span>
          {name} <code class="muted">{type}</code>
        </span>
        <span class="row">
          {editable && (initial || derived) && (
            <Checkbox label="Default" checked={value === undefined} onChange={(on) => onChange(on ? undefined : "")} />
          )}
          {editable && required !== "t" && <Checkbox label="NULL" checked={value === null} onChange={(on) => onChange(on ? null : "")} />}
        </span>
      </div>
      {editable ? (
        <TypedInput
          attribute={attribute}
          references={references}
          label={name}
          autofocus // otherwise a checkbox has the focus, and a typed space erases the value
          placeholder={value === undefined ? initial || derived || "DEFAULT" : value === null ? "NULL" : ""}
          value={value ?? ""}
          onChange={(text) => onChange(text || (textual === "t" ? "" : cleared))}
        />
      ) : (
        <pre>{value ?? <i>{value === null ? "NULL" : derived}</i>}</pre>
      )}
    </div>
  );
}
