import type { ComponentChildren } from "preact";
import { type Message, ServerError } from "../api";
import type { Loaded } from "../hooks";

export interface CardProps {
  title: string;
  about?: ComponentChildren;
  tools?: ComponentChildren;
  children?: ComponentChildren;
}

export function Card({ title, about, tools, children }: CardProps) {
  return (
    <section class="card">
      <div class="card-head">
        <div>
          <h2>{title}</h2>
          {about && <p class="muted">{about}</p>}
        </div>
        <div class="row">{tools}</div>
      </div>
      {children}
    </section>
  );
}

export function Empty({ children }: { children: ComponentChildren }) {
  return <div class="empty">{children}</div>;
}

export const noTables = (
  <p>
    There are no tables yet. <a href="#/tables/new">Create one</a>, or <a href="#/import">import a file</a>.
  </p>
);

/** An area that can be scrolled by keyboard. */
export function Scroll({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it needs the focus to be scrolled
    <section class="scroll" aria-label={label} tabIndex={0}>
      {children}
    </section>
  );
}

export function Notice({ message, failed }: { message: Message; failed?: boolean }) {
  const advice =
    message.code === "42501" &&
    "The console has only your role's privileges. Monitoring needs pg_monitor, and the log needs SELECT on datapunk.log.";
  return (
    <div class={`notice ${failed ? "bad" : message.severity === "WARNING" ? "warn" : "info"}`} role={failed ? "alert" : "status"}>
      <b>{message.message}</b> {failed && <code>{message.code}</code>}
      {[message.detail, message.hint ?? advice, message.where].map((text) => text && <p key={text}>{text}</p>)}
    </div>
  );
}

export function Problem({ error }: { error?: Error }) {
  return error ? <Notice failed message={error instanceof ServerError ? error.fields : error} /> : null;
}

/** Shows the data when it has arrived, or its error. */
export function Await<T>({ value, children }: { value: Loaded<T>; children: (data: T) => ComponentChildren }) {
  if (value.error) return <Problem error={value.error} />;
  return value.data ? (
    children(value.data)
  ) : (
    <div class="empty" aria-busy="true">
      Loading…
      <p class="delayed">
        It may be waiting for a <a href="#/sessions">lock</a>, or in a cluster for a <a href="#/nodes">leader</a>.
      </p>
    </div>
  );
}

export function Tiles({ values }: { values: Record<string, ComponentChildren> }) {
  return (
    <dl class="tiles">
      {Object.entries(values).map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value || "–"}</dd>
        </div>
      ))}
    </dl>
  );
}
