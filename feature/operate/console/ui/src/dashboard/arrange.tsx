// The grid of panels. While it is being arranged, each has two handles, for the mouse and for the arrow keys.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { gridColumns, type Placement, sized } from "./settings";

interface GridProps {
  layout: Placement[];
  /** Given while it is being arranged. */
  onChange?: (layout: Placement[]) => void;
  tools: (name: string) => ComponentChildren;
  children: (name: string) => ComponentChildren;
}

type Handle = { currentTarget: HTMLElement };
const arrows: Record<string, [number, number]> = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };

/** Follows the pointer until it is released. */
function drag({ currentTarget: handle, pointerId }: PointerEvent & Handle, move: (event: PointerEvent) => void, drop?: () => void) {
  const controller = new AbortController();
  const options = { signal: controller.signal };
  handle.setPointerCapture(pointerId);
  handle.addEventListener("pointermove", move, options);
  handle.addEventListener("pointerup", () => drop?.(), options);
  handle.addEventListener("lostpointercapture", () => controller.abort(), options);
}

export function PanelGrid({ layout, onChange, tools, children }: GridProps) {
  const grid = useRef<HTMLDivElement>(null);
  const focused = useRef<HTMLElement | undefined>(undefined);
  const [target, setTarget] = useState(-1);
  const [status, setStatus] = useState("");
  useLayoutEffect(() => {
    focused.current?.focus(); // an element that moves loses it
    focused.current = undefined;
  });
  const place = (from: number, to: number, placement: Placement) => {
    if (to < 0 || to >= layout.length) return;
    onChange?.(layout.toSpliced(from, 1).toSpliced(to, 0, placement));
    setStatus(`${placement.name}: position ${to + 1}, ${placement.width} columns, ${placement.height} rows`);
  };
  const onArrow = (act: (dx: number, dy: number) => void) => (event: KeyboardEvent & Handle) => {
    const step = arrows[event.key];
    if (!step) return;
    event.preventDefault();
    focused.current = event.currentTarget;
    act(...step);
  };
  const panel = (placement: Placement, i: number) => {
    const { name, width, height } = placement;
    const resize = (dx: number, dy: number) => place(i, i, sized({ name, width: width + dx, height: height + dy }));
    const startMove = (start: PointerEvent & Handle) => {
      let to = i;
      const over = ({ clientX, clientY }: PointerEvent) => {
        to = [...(grid.current?.children ?? [])].findIndex((other) => other.contains(document.elementFromPoint(clientX, clientY)));
        setTarget(to);
      };
      drag(start, over, () => {
        setTarget(-1);
        place(i, to, placement);
      });
    };
    const startResize = (start: PointerEvent & Handle) => {
      const [column, row] = [
        (grid.current?.clientWidth ?? 0) / gridColumns,
        (start.currentTarget.parentElement?.offsetHeight ?? 0) / height,
      ];
      drag(start, ({ clientX, clientY }) => resize((clientX - start.clientX) / column, (clientY - start.clientY) / row));
    };
    return (
      <section key={name} class={i === target ? "card target" : "card"} aria-label={name} style={{ "--width": width, "--height": height }}>
        <div class="card-head">
          {onChange && (
            <button
              type="button"
              class="move"
              aria-label={`Move ${name}`}
              onPointerDown={startMove}
              onKeyDown={onArrow((dx, dy) => place(i, i + dx + dy, placement))}
            >
              <Icon path="M8 1v14M1 8h14M6 3l2-2 2 2M6 13l2 2 2-2M3 6L1 8l2 2M13 6l2 2-2 2" />
            </button>
          )}
          <h2 title={name}>{name}</h2>
          {tools(name)}
        </div>
        {children(name)}
        {onChange && (
          <button type="button" class="resize" aria-label={`Resize ${name}`} onPointerDown={startResize} onKeyDown={onArrow(resize)}>
            <Icon path="M14 4L4 14M14 9l-5 5" />
          </button>
        )}
      </section>
    );
  };
  return (
    <>
      {onChange && (
        <p class="muted" role="status">
          {status || "Drag a panel's handles to move and resize it, or focus them and press the arrow keys."}
        </p>
      )}
      <div class="dashboard" ref={grid}>
        {layout.map(panel)}
      </div>
    </>
  );
}

const Icon = ({ path }: { path: string }) => (
  <svg width="16" height="16" aria-hidden="true">
    <path d={path} />
  </svg>
);
