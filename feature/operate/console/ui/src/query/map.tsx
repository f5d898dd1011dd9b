import { useMemo, useState } from "preact/hooks";
import { Select } from "../components/input";
import { counted } from "../format";
import { fit, parseGeometry } from "../geometry";
import type { Result } from "../result";

const [width, height, margin] = [1000, 400, 20];
const maxRows = 10_000;
/** In characters of hexadecimal text: about a million points. */
const maxText = 32_000_000;

function draw({ columns, rows }: Result, name: string) {
  const column = columns.findIndex((c) => c.name === name);
  const features = [];
  let text = 0;
  for (const row of rows.slice(0, maxRows)) {
    text += row[column]?.length ?? 0;
    if (text > maxText) break;
    const label = columns.flatMap((c, i) => (i === column ? [] : `${c.name}: ${row[i]?.slice(0, 80) ?? "NULL"}`)).join("\n");
    features.push({ label, shapes: parseGeometry(row[column] ?? "") ?? [] });
  }
  const project = fit(
    features.flatMap((f) => f.shapes),
    width - 2 * margin,
    height - 2 * margin,
  );
  return features.map(({ label, shapes }, row) => (
    <g key={row}>
      <title>{label}</title>
      {shapes.map(({ kind, rings }, i) => (
        <path key={i} class={kind} d={rings.map((ring) => `M${ring.map(project).join("L")}${kind === "line" ? "" : "Z"}`).join("")} />
      ))}
    </g>
  ));
}

const whole = { x: 0, y: 0, zoom: 1 };

/** Draws a column of geometries in its own coordinates, without a base map. */
export function GeometryMap({ result, columns }: { result: Result; columns: string[] }) {
  const [column, setColumn] = useState(columns[0] ?? "");
  const [view, setView] = useState(whole);
  const features = useMemo(() => draw(result, column), [result, column]);
  const zoom = (factor: number) => setView((v) => ({ ...v, zoom: Math.min(Math.max(v.zoom * factor, 1), 4096) }));
  const pan = (event: PointerEvent & { currentTarget: SVGSVGElement }) => {
    const scale = event.currentTarget.getScreenCTM()?.a ?? 1;
    if (event.buttons) setView((v) => ({ ...v, x: v.x - event.movementX / scale, y: v.y - event.movementY / scale }));
  };
  const [w, h] = [width / view.zoom, height / view.zoom];
  return (
    <>
      <div class="row padded">
        <Select label="Geometry" value={column} options={columns} onChange={setColumn} />
        <button type="button" onClick={() => zoom(2)}>
          Zoom in
        </button>
        <button type="button" onClick={() => zoom(0.5)}>
          Zoom out
        </button>
        <button type="button" onClick={() => setView(whole)}>
          Show all
        </button>
        {features.length < result.rows.length && <span class="muted">Only the first {counted(features.length, "row")} are drawn.</span>}
      </div>
      <div class="fill">
        <svg
          class="map"
          role="img"
          aria-label={`Map of ${column}`}
          viewBox={`${view.x - w / 2} ${view.y - h / 2} ${w} ${h}`}
          onPointerMove={pan}
        >
          {features}
        </svg>
      </div>
    </>
  );
}
