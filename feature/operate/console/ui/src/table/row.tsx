// The forms for one row, and for one of its values.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Query, run } from "../api";
import { deleteRow, insertRow, keepLineEnds, type Original, updateRow, type Values } from "../change";
import { closeDialog } from "../components/dialog";
import { Problem } from "../components/layout";
import { useTask } from "../hooks";
import { refresh } from "../state";
import { persisted } from "../store";
import { confirmDiscard } from "../unsaved";
import { type Filter, rowsLink } from "./filter";
import type { Attribute, Reference } from "./model";
import { ValueField } from "./value";

const storedKey = persisted("links", crypto.getRandomValues(new Uint32Array(2)).join(""));
storedKey.set(storedKey.value);

/** Ends the links that this browser has made. A filter can call the casts, operators and domain checks of another role's types. */
export const linkKey = storedKey.value;

/** Returns the link to the rows at the other end of a foreign key, unless a value is missing. */
export function referenceLink({ oid, own, other }: Reference, values: Values): string | undefined {
  const filters = other.flatMap((column, i): Filter[] => {
    const value = values.get(own[i] ?? "");
    return typeof value === "string" ? [[column, "=", value]] : [];
  });
  return filters.length === other.length ? `${rowsLink(oid, filters)}/${linkKey}` : undefined;
}

export function RelatedRows({ references, values }: { references: Reference[]; values: Values }) {
  const links = references.flatMap((r) => {
    const href = referenceLink(r, values);
    return href ? [{ href, text: r.outgoing ? `${r.own.join(", ")} → ${r.table}` : `← ${r.table} (${r.other.join(", ")})` }] : [];
  });
  if (!links.length) return null;
  return (
    <div class="row">
      <span class="muted">Related rows</span>
      {links.map(({ href, text }, i) => (
        <a key={i} class="button" href={href} onClick={closeDialog}>
          {text}
        </a>
      ))}
    </div>
  );
}

interface RowProps {
  table: string;
  attributes: Attribute[];
  references: Reference[];
  /** Missing for a new one. */
  row?: Original;
  /** Set if the form edits a cell. */
  onClose?: () => void;
  onEdited?: (edited: boolean) => void;
}

export function RowForm({ table, attributes, references, row, onClose, onEdited }: RowProps) {
  const [changes, setChanges] = useState<Values>(new Map());
  const task = useTask();
  const close = onClose ?? closeDialog;
  const apply = (query: Query) =>
    task.start(async (signal) => {
      const { tag } = await run({ ...query, mode: "" }, signal);
      refresh();
      if (tag?.endsWith(" 0"))
        throw new Error("No row was affected. Someone has changed it since it was read, or a policy or trigger protects it.");
      close();
    });
  const change = (name: string, given?: string | null) => {
    const next = new Map(changes);
    const old = row?.values.get(name);
    const value = given && keepLineEnds(old ?? "", given);
    if (value === old) next.delete(name);
    else next.set(name, value);
    setChanges(next);
    onEdited?.(next.size > 0);
  };
  const statement = row ? updateRow(table, row, changes) : insertRow(table, changes);
  const unchanged = row && !changes.size;
  const save = (event: Event) => {
    event.preventDefault();
    if (unchanged) close();
    else if (!task.busy) apply(statement);
  };
  return (
    <form class="stack" onSubmit={save}>
      {row && !onClose && <RelatedRows references={references} values={row.values} />}
      {attributes.map((a) => (
        <ValueField
          key={a.name}
          attribute={a}
          references={references}
          cleared={row && (a.required === "t" ? "" : null)}
          value={(changes.has(a.name) ? changes : row?.values)?.get(a.name)}
          onChange={(value) => change(a.name, value)}
        />
      ))}
      {!unchanged && (
        <details>
          <summary class="muted">SQL</summary>
          <pre>{statement.sql}</pre>
        </details>
      )}
      <div class="row end">
        <Problem error={task.error} />
        <button type="button" onClick={close}>
          Cancel
        </button>
        {row && !onClose && (
          <button
            type="button"
            class="danger"
            disabled={task.busy}
            onClick={() => confirm(`Delete this row?\n\n${deleteRow(table, row).sql}`) && apply(deleteRow(table, row))}
          >
            Delete
          </button>
        )}
        <button type="submit" class="primary" disabled={task.busy || unchanged}>
          Save
        </button>
      </div>
    </form>
  );
}

const editorWidth = 380;

/** A RowForm over a cell. Enter saves, and Shift+Enter begins a line. */
export function CellEditor({ cell, ...props }: RowProps & { cell: DOMRect; onClose: () => void }) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => element.current?.showPopover(), []);
  const edited = useRef(false);
  const close = () => {
    edited.current = false;
    element.current?.hidePopover();
  };
  // A click elsewhere closes it too.
  const onClosed = () => (edited.current && !confirmDiscard() ? element.current?.showPopover() : props.onClose());
  const below = cell.top < innerHeight / 2;
  const edge = below ? cell.top : innerHeight - cell.bottom;
  const style = {
    width: `min(${editorWidth}px, 100vw - 16px)`,
    left: `${Math.max(8, Math.min(cell.left, innerWidth - editorWidth - 8))}px`,
    [below ? "top" : "bottom"]: `${edge}px`,
    maxHeight: `${innerHeight - edge - 8}px`,
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const { target } = event;
    if (event.key === "Escape") edited.current = false;
    if (event.key !== "Enter" || event.shiftKey || event.isComposing || !(target instanceof HTMLTextAreaElement)) return;
    event.preventDefault();
    target.form?.requestSubmit();
  };
  return (
    <div
      ref={element}
      popover="auto"
      role="dialog"
      aria-label="Edit value"
      class="cell-editor"
      style={style}
      onKeyDown={onKeyDown}
      onToggle={(event) => event.newState === "closed" && onClosed()}
    >
      <RowForm
        {...props}
        onClose={close}
        onEdited={(value) => {
          edited.current = value;
        }}
      />
    </div>
  );
}
