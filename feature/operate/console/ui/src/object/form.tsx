import type { ComponentChildren } from "preact";
import { useLayoutEffect } from "preact/hooks";
import type { Row } from "../api";
import { Form } from "../components/form";
import { Await } from "../components/layout";
import { useRows } from "../hooks";
import { callOf, fieldsOf, type Parameter, type Routine } from "./routine";

const describe = `SELECT (SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = $2) AS schema,
  (SELECT json_agg(p ORDER BY position) FROM pg_datapunk.function_parameters p WHERE function_name = $1) AS parameters`;

interface Props {
  routine: Routine;
  label: string;
  about?: ComponentChildren;
  /** Arguments that the form does not ask for. */
  given?: Row<string>;
  /** A statement that precedes the call in its transaction. */
  before?: string;
  onDone?: (values: Row<string>) => void;
}

/** A form that is generated from a function's parameters. It runs with the user's search path, which stored SQL keeps. */
export function RoutineForm({ routine, given, before, ...props }: Props) {
  const { name, extension, pack = (values) => values } = routine;
  const loaded = useRows<"schema" | "parameters">({ sql: describe, params: [name, extension ?? ""] });
  const ready = !!loaded.data;
  useLayoutEffect(() => document.querySelector<HTMLElement>("dialog form :is(input, textarea)")?.focus(), [ready]);
  return (
    <Await value={loaded}>
      {([found]) => {
        const parameters: Parameter[] = routine.parameters ?? JSON.parse(found?.parameters || "[]");
        const install = extension && !found?.schema && `CREATE EXTENSION ${extension}${name.startsWith("@") ? " SCHEMA public" : ""}`;
        const qualified = extension ? name.replace("@", () => found?.schema || "public") : `pg_datapunk.${name}`;
        return (
          <Form<string>
            {...props}
            mode=""
            resultHint={routine.resultHint}
            fields={fieldsOf(parameters, routine.fields, given)}
            sql={(values) => [install, before, callOf(qualified, parameters, pack({ ...given, ...values }))]}
            check={(values) => !install && routine.check?.(values)}
          />
        );
      }}
    </Await>
  );
}
