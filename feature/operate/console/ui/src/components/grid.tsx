// biome-ignore-all lint/a11y: a virtual ARIA grid is made of divs, keeps the focus itself and names the active cell
import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { number } from "../format";
import { isNumeric, type Result, type Value } from "../result";
import { DialogButtons, openDialog } from "./dialog";

const rowHeight = 28;
/** Browsers limit the height of an element. Beyond this, a pixel of scrolling stands for more. */
const maxHeight = 8_000_000;
const maxCellText = 200;

const clamp = (value: number, low: number, high: number) => Math.max(low, Math.min(value, high));

/** Estimates the widths of the columns in characters, from rows throughout the result. */
function measure({ columns, rows }: Result): number[] {
  const sample = Array.from({ length: 101 }, (_, i) => rows[Math.round((i * (rows.length - 1)) / 100)]);
  return columns.map((column, i) => clamp(Math.max(column.name.length, ...sample.map((row) => row?.[i]?.length ?? 4)), 6, 48));
}

/** Returns the scroll position, and the range of columns whose headers are in view or nearly so. */
function viewport(grid: HTMLElement) {
  const { scrollTop: top, scrollLeft: left, clientHeight: height, clientWidth: width } = grid;
  const starts = [...grid.querySelectorAll<HTMLElement>("[role=columnheader]")].slice(1).map((header) => header.offsetLeft);
  const columnAt = (x: number) =>
    Math.max(
      0,
      starts.findLastIndex((start) => start <= x),
    );
  return { top, height, from: columnAt(left - width), to: columnAt(left + 2 * width) + 1 };
}

export function showRow({ columns }: Result, row: Value[], above?: ComponentChildren) {
  const fields = columns.map(({ name }, i) => (
    <div key={name} class="field">
      {name}
      <pre>{row[i] ?? <i>NULL</i>}</pre>
    </div>
  ));
  openDialog(
    "Row",
    <div class="stack">
      {above}
      {fields}
      <DialogButtons />
    </div>,
  );
}

const follow = (href?: string) => href && <a class="follow" href={href} tabIndex={-1} aria-label="Referenced row" title="Referenced row" />;

export interface Order {
  column: string;
  descending: boolean;
}

interface GridProps {
  result: Result;
  /** The number of rows on earlier pages. */
  offset?: number;
  onOpen?: (row: Value[]) => void;
  /** Returns whether it edits the value, whose cell is there. Otherwise the row is opened. */
  onEdit?: (row: Value[], column: string, cell: DOMRect) => boolean;
  /** Returns where a value leads. */
  link?: (row: Value[], column: string) => string | undefined;
  order?: Order;
  /** Makes the headers sort: ascending, then descending, then not at all. */
  onOrder?: (order?: Order) => void;
}

/** Renders only the visible rows and columns of a result. */
export function Grid({ result, offset = 0, onOpen = (row) => showRow(result, row), onEdit, link, order, onOrder }: GridProps) {
  const { columns, rows } = result;
  const id = useId();
  const element = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ top: 0, height: 0, from: 0, to: 0 });
  const [active, setActive] = useState({ row: 0, column: 0 });
  const track = () => element.current && setView(viewport(element.current));
  useLayoutEffect(() => {
    const observer = new ResizeObserver(track);
    if (element.current) observer.observe(element.current);
    track();
    return () => observer.disconnect();
  }, [columns]);

  const visible = Math.max(1, Math.floor(view.height / rowHeight) - 1);
  const hidden = Math.max(0, rows.length - visible);
  const step = Math.min(rowHeight, maxHeight / hidden);
  const first = clamp(Math.round(view.top / step), 0, hidden);
  const room = onOrder || link ? 2 : 0; // for an arrow
  const widths = useMemo(
    () => [number(offset + rows.length).length, ...measure(result).map((width) => width + room)],
    [result, rows.length, offset, room],
  );
  const style = { gridTemplateColumns: widths.map((width) => `calc(${width}ch + 24px)`).join(" "), height: `${rowHeight}px` };

  const move = ([down, right]: [number, number]) => {
    const row = clamp(active.row + down, 0, rows.length - 1);
    const column = clamp(active.column + right, 0, columns.length - 1);
    element.current?.querySelectorAll("[role=columnheader]")[column && column + 1]?.scrollIntoView({ block: "nearest", inline: "nearest" });
    element.current?.scrollTo({ top: clamp(first, row - visible + 1, row) * step });
    setActive({ row, column });
  };
  const sortBy = (column: string) =>
    onOrder?.(order?.column !== column ? { column, descending: false } : order.descending ? undefined : { column, descending: true });
  const activate = (row: Value[], column: string, cell: Element | null) =>
    (cell && onEdit?.(row, column, cell.getBoundingClientRect())) || onOpen(row);
  const onKeyDown = (event: KeyboardEvent) => {
    const moves: Record<string, [number, number]> = {
      ArrowUp: [-1, 0],
      ArrowDown: [1, 0],
      ArrowLeft: [0, -1],
      ArrowRight: [0, 1],
      PageUp: [-visible, 0],
      PageDown: [visible, 0],
      Home: [-rows.length, 0],
      End: [rows.length, 0],
    };
    const [by, row] = [event.altKey ? undefined : moves[event.key], rows[active.row]];
    const column = columns[active.column]?.name ?? "";
    if (by) move(by);
    else if (event.key === "Enter" && row) activate(row, column, event.shiftKey ? null : document.getElementById(id));
    else if (event.key.toLowerCase() === "s" && onOrder && !event.ctrlKey && !event.metaKey && !event.altKey) sortBy(column);
    else if (event.key === "c" && (event.ctrlKey || event.metaKey) && getSelection()?.isCollapsed)
      navigator.clipboard.writeText(row?.[active.column] ?? "");
    else return;
    event.preventDefault();
  };
  const shownColumns = [...columns.entries()].filter(([i]) => (i >= view.from && i < view.to) || i === active.column);
  const renderRow = (values: Value[], row: number) => (
    <div
      key={row - first}
      role="row"
      aria-rowindex={row + 2}
      style={style}
      onDblClick={(event) => event.target === event.currentTarget && onOpen(values)}
    >
      <div role="rowheader" class="number opens" title="Open the row" onClick={() => onOpen(values)}>
        {number(offset + row + 1)}
      </div>
      {shownColumns.map(([column, c]) => (
        <div
          key={c.name}
          role="gridcell"
          aria-colindex={column + 2}
          style={{ gridColumn: String(column + 2) }}
          id={row === active.row && column === active.column ? id : undefined}
          class={isNumeric(c) ? "number" : undefined}
          onClick={() => setActive({ row, column })}
          onDblClick={(event) => activate(values, c.name, event.currentTarget)}
        >
          {follow(link?.(values, c.name))}
          {values[column]?.slice(0, maxCellText).replaceAll("\n", "↵") ?? <i>NULL</i>}
        </div>
      ))}
    </div>
  );
  const inView = active.row >= first && active.row < Math.min(first + visible, rows.length);
  return (
    <div class="fill">
      <div
        ref={element}
        class="grid"
        role="grid"
        aria-label="Rows"
        aria-colcount={columns.length + 1}
        aria-rowcount={rows.length + 1}
        aria-activedescendant={inView ? id : undefined}
        tabIndex={0}
        onScroll={track}
        onKeyDown={onKeyDown}
      >
        <div style={{ height: `calc(100% + ${hidden * step}px)` }}>
          <div role="rowgroup" style={{ maxHeight: `${view.height}px` }}>
            <div role="row" aria-rowindex={1} style={style}>
              <div role="columnheader" class="number">
                #
              </div>
              {columns.map((c) => (
                <div
                  key={c.name}
                  role="columnheader"
                  class={isNumeric(c) ? "number" : undefined}
                  aria-sort={onOrder && (order?.column !== c.name ? "none" : order.descending ? "descending" : "ascending")}
                  onClick={() => sortBy(c.name)}
                >
                  {c.name}
                </div>
              ))}
            </div>
            {rows.slice(first, first + visible + 1).map((values, i) => renderRow(values, first + i))}
          </div>
        </div>
      </div>
    </div>
  );
}
