import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { asError, type Query, type Row, records, run } from "./api";
import type { Result } from "./result";
import { revision } from "./state";
import { useStore } from "./store";

/** While it is loading, both fields are missing. */
export interface Loaded<T> {
  data?: T;
  error?: Error;
}

export interface PageQuery extends Query {
  /** After how many seconds it runs again, while the page is visible and no dialog is open. */
  every?: number;
}

/** Runs a query, and again after each change that the user makes. Leaving the page cancels it. */
export function useResult({ every, ...query }: PageQuery): Loaded<Result> {
  const [state, setState] = useState<Loaded<Result> & { key?: string }>({});
  const key = JSON.stringify(query);
  const changes = useStore(revision);
  useEffect(() => {
    const controller = new AbortController();
    let timer = 0;
    const schedule = () => {
      if (every) timer = window.setTimeout(() => (document.hidden || document.querySelector("dialog") ? schedule() : load()), every * 1000);
    };
    const load = async () => {
      const loaded = await run(JSON.parse(key), controller.signal).then(
        (data) => ({ data }),
        (error) => ({ error: asError(error) }),
      );
      if (controller.signal.aborted) return;
      setState({ ...loaded, key });
      schedule();
    };
    load();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [key, every, changes]);
  return state.key === key ? state : {};
}

export function useRows<K extends string>(query: PageQuery): Loaded<Row<K>[]> {
  const { data, error } = useResult(query);
  return useMemo(() => ({ data: data && records<K>(data), error }), [data, error]);
}

/** Tracks work that the user starts. Its signal aborts when the component goes away, such as a dialog that is cancelled. */
export function useTask() {
  const [state, setState] = useState<{ busy: boolean; error?: Error }>({ busy: false });
  const [controller] = useState(() => new AbortController());
  useLayoutEffect(() => () => controller.abort(), [controller]);
  const start = (work: (signal: AbortSignal) => Promise<unknown>) => {
    setState({ busy: true });
    work(controller.signal).then(
      () => setState({ busy: false }),
      (error) => setState({ busy: false, error: asError(error) }),
    );
  };
  return { ...state, start };
}

/** Returns a text once it has stopped changing. */
export function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), 200);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}

/** Returns the last value that was not missing. */
export function useLatest<T>(value?: T): T | undefined {
  const latest = useRef(value);
  latest.current = value ?? latest.current;
  return latest.current;
}

export const useRoles = () =>
  useRows<"rolname">({ sql: "SELECT rolname FROM pg_roles WHERE rolname !~ '^pg_' AND NOT rolsuper ORDER BY 1" }).data?.map(
    (role) => role.rolname,
  ) ?? [];
