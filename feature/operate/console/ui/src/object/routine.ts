// Turns the parameters of a function into the fields of a form, and their values into its call.
import type { Row } from "../api";
import type { Field } from "../components/field";
import type { Check } from "../components/form";
import { literal } from "../sql";
import * as lookup from "./lookup";

export interface Parameter {
  name: string;
  type: string;
  required: boolean;
  description: string;
}

/** A function that a form calls. */
export interface Routine {
  /** That of a built-in function has no schema. */
  name: string;
  /** It is installed first, if it is missing. "@" in the name stands for its schema. */
  extension?: string;
  /** The server describes those of built-in functions. An extension's cannot be read before it is installed. */
  parameters?: Parameter[];
  /** Overrides what follows from a parameter. */
  fields?: Record<string, Partial<Field>>;
  /** Turns the values of the form into arguments. */
  pack?: (values: Row<string>) => Row<string>;
  /** For a function that replaces an object of the same name. */
  check?: (values: Row<string>) => Check;
  /** Shows the function's result with this hint. */
  resultHint?: string;
}

export const required = (name: string, type: string, description: string) => ({ name, type, description, required: true });
export const optional = (name: string, type: string, description: string) => ({ name, type, description, required: false });

export const labelOf = (name: string) =>
  name
    .replaceAll("_", " ")
    .replace(/\b(sql|url|qps|ssl|api|id)\b/g, (word) => word.toUpperCase())
    .replace(/^./, (letter) => letter.toUpperCase());

const isRelation = ({ name, type }: Parameter) => type === "regclass" || name === "relation_name";

function lookupOf(parameter: Parameter, all: Parameter[], given: Row<string>): Field["lookup"] {
  const { name, type } = parameter;
  const table = all.find(isRelation)?.name ?? "";
  if (isRelation(parameter)) return lookup.relations;
  if (type === "regproc") return lookup.procedures;
  if (name === "cursor_column") return () => lookup.columnsOf(given.source ?? "");
  if (table && /(^|_)column(_name)?$|^source_columns$/.test(name))
    return (_, values) => lookup.columnsOf(values[table] ?? given[table] ?? "");
  if (given.workflow && /^(after|for_each|only_if)$/.test(name)) return () => lookup.stepsOf(given.workflow ?? "");
  const byName = { role: lookup.roles, schema: lookup.schemas, tablespace: lookup.tablespaces, server: lookup.servers };
  return Object.entries(byName).find(([noun]) => noun === name.replace(/_name$/, ""))?.[1];
}

/** Returns a field for each parameter that has no given value. */
export function fieldsOf(parameters: Parameter[], overrides: Routine["fields"] = {}, given: Row<string> = {}): Record<string, Field> {
  const asked = parameters.filter((p) => !(p.name in given));
  const fieldOf = (parameter: Parameter): Field => {
    const { name, type, required, description } = parameter;
    const hint = description.replaceAll("`", "") + (type.endsWith("[]") ? " Separate them with commas." : "");
    const field = { label: labelOf(name), required, advanced: !required && asked.some((p) => p.required), hint };
    const choices = [...description.matchAll(/`([a-z][a-z_-]*)`/g)].map(([, word = ""]) => word);
    if (type === "boolean") return { ...field, options: ["", "true", "false"], placeholder: "default" };
    if (/password|secret|token/.test(name)) return { ...field, type: "secret" };
    if (/^json/.test(type) || /^(query|sql|transform|definition|command|request|condition)$/.test(name)) return { ...field, type: "lines" };
    if (type === "interval") return { ...field, suggestions: ["10 seconds", "5 minutes", "1 hour", "1 day", "30 days", "1 year"] };
    if (description.startsWith("`") && choices.length > 1) return { ...field, suggestions: choices };
    return { ...field, lookup: lookupOf(parameter, parameters, given) };
  };
  return Object.fromEntries(asked.map((p) => [p.name, { ...fieldOf(p), ...overrides[p.name] }]));
}

function argument(type: string | undefined, value: string) {
  if (type === "interval") return `interval ${literal(value)}`; // TimescaleDB's parameters are polymorphic
  if (!type?.endsWith("[]") || value.startsWith("{")) return literal(value);
  return `ARRAY[${value.split(",").map((item) => literal(item.trim()))}]`;
}

/** Writes a call without its empty arguments. */
export function callOf(name: string, parameters: Parameter[], values: Row<string>) {
  const given = Object.entries(values).filter(([, value]) => value !== "");
  const list = given.map(([key, value]) => `${key} => ${argument(parameters.find((p) => p.name === key)?.type, value)}`);
  return `SELECT ${name}(${list.length > 2 ? `\n  ${list.join(",\n  ")}` : list.join(", ")})`;
}
