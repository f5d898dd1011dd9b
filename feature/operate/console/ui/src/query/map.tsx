import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { gridLines, mapData, type Place } from "../chart/places";
import { type ChartSpec, describe } from "../chart/spec";
import { Select } from "../components/input";
import { Empty } from "../components/layout";
import type { Position } from "../geometry";
import type { Result } from "../result";

type MapData = ReturnType<typeof mapData>;

const tint = (series: number) => ({ color: `var(--series-${series})` });
const firstPosition = ({ shapes }: Place): Position => shapes[0]?.rings[0]?.[0] ?? [0, 0];

function draw({ places, legend, onlyPoints, project }: MapData, label: (place: Place) => string) {
  const path = (ring: Position[]) => `M${ring.map((at) => project(at).map((n) => n.toFixed(3))).join("L")}`;
  if (onlyPoints) {
    // An element for each point would be too slow.
    const paths = Array.from({ length: legend.length || 1 }, () => new Set<string>());
    for (const { shapes, series } of places) for (const { rings } of shapes) paths[series]?.add(`${rings.map(path)}Z`);
    const strokeWidth = places.length > 10_000 ? 2 : places.length > 1000 ? 3.5 : 7;
    return paths.map((points, i) => <path key={i} class="point" style={{ ...tint(i), strokeWidth }} d={[...points].join("")} />);
  }
  return places.map((place, row) => (
    <g key={row} class="shape" style={tint(place.series)}>
      <title>{label(place)}</title>
      {place.shapes.map(({ kind, rings }, i) => (
        <path key={i} class={kind} d={rings.map((ring) => `${path(ring)}${kind === "line" ? "" : "Z"}`).join("")} />
      ))}
    </g>
  ));
}

function useSize() {
  const element = useRef<HTMLDivElement>(null);
  const [size, setSize] = useState({ width: 600, height: 300 });
  useLayoutEffect(() => {
    const observer = new ResizeObserver(
      ([entry]) => entry && setSize({ width: entry.contentRect.width, height: entry.contentRect.height }),
    );
    if (element.current) observer.observe(element.current);
    return () => observer.disconnect();
  }, []);
  return { element, ...size };
}

const whole = { x: 0, y: 0, zoom: 1 };
const arrows: Record<string, Position> = { ArrowLeft: [60, 0], ArrowRight: [-60, 0], ArrowUp: [0, 60], ArrowDown: [0, -60] };

function Canvas({ data, name, label }: { data: MapData; name: string; label: (place: Place) => string }) {
  const { element, width, height } = useSize();
  const [view, setView] = useState(whole);
  const [pointed, setPointed] = useState("");
  const shapes = useMemo(() => draw(data, label), [data]);
  const scale = view.zoom * Math.min(Math.max(1, width - 60) / (data.size[0] ?? 1), Math.max(1, height - 44) / (data.size[1] ?? 1));
  const toScreen = (at: Position): Position => {
    const [x, y] = data.project(at);
    return [width / 2 + scale * (x - view.x), height / 2 + scale * (y - view.y)];
  };
  const [left, top] = data.unproject([view.x - width / 2 / scale, view.y - height / 2 / scale]);
  const [right, bottom] = data.unproject([view.x + width / 2 / scale, view.y + height / 2 / scale]);
  const pan = ([dx, dy]: Position) => setView((v) => ({ ...v, x: v.x - dx / scale, y: v.y - dy / scale }));
  const zoom = (factor: number) => setView((v) => ({ ...v, zoom: Math.min(Math.max(v.zoom * factor, 1), 4096) }));
  const point = (event: PointerEvent) => {
    if (event.buttons) return pan([event.movementX, event.movementY]);
    if (!data.onlyPoints) return;
    const box = element.current?.getBoundingClientRect() ?? { x: 0, y: 0 };
    let nearest: [distance: number, place?: Place] = [8];
    for (const place of data.places) {
      const [x, y] = toScreen(firstPosition(place));
      const distance = Math.hypot(box.x + x - event.clientX, box.y + y - event.clientY);
      if (distance < nearest[0]) nearest = [distance, place];
    }
    setPointed(nearest[1] ? label(nearest[1]) : "");
  };
  const press = (event: KeyboardEvent) => {
    const step = arrows[event.key];
    if (step) event.preventDefault();
    if (step) pan(step);
  };
  return (
    <div class="fill" ref={element}>
      <svg class="map" role="img" aria-label={name} onPointerMove={point} onPointerLeave={() => setPointed("")}>
        {pointed && <title>{pointed}</title>}
        {gridLines(left, right, width / 90, data.degrees ? "WE" : undefined).map(([at, text]) => (
          <g key={`x${at}`} class="graticule" transform={`translate(${toScreen([at, 0])[0]})`}>
            <line y2={height} />
            <text x={4} y={height - 5}>
              {text}
            </text>
          </g>
        ))}
        {gridLines(bottom, top, height / 60, data.degrees ? "SN" : undefined).map(([at, text]) => (
          <g key={`y${at}`} class="graticule" transform={`translate(0 ${toScreen([0, at])[1]})`}>
            <line x2={width} />
            <text x={14} y={-4}>
              {toScreen([0, at])[1] < height - 16 && text}
            </text>
          </g>
        ))}
        <g transform={`translate(${width / 2} ${height / 2}) scale(${scale}) translate(${-view.x} ${-view.y})`}>{shapes}</g>
      </svg>
      <div class="map-tools" role="toolbar" aria-label="Zoom; the arrow keys pan" onKeyDown={press}>
        <button type="button" aria-label="Zoom in" onClick={() => zoom(2)}>
          +
        </button>
        <button type="button" aria-label="Zoom out" onClick={() => zoom(0.5)}>
          −
        </button>
        <button type="button" onClick={() => setView(whole)}>
          Show all
        </button>
      </div>
    </div>
  );
}

/** Draws geometries, or latitudes and longitudes, on a graticule. */
export function MapChart({ result, spec }: { result: Result; spec: ChartSpec }) {
  const data = useMemo(() => mapData(result, spec), [result, JSON.stringify(spec)]);
  if (!data.places.length) return <Empty>There are no rows to draw. {data.notes.join(" ")}</Empty>;
  const geometry = spec.y.length ? undefined : spec.x;
  const label = ({ row }: Place) =>
    result.columns.flatMap((c, i) => (c.name === geometry ? [] : `${c.name}: ${row[i]?.slice(0, 80) ?? "NULL"}`)).join("\n");
  return (
    <>
      <p class="caption">{describe(spec)}</p>
      <Canvas key={`${spec.x} ${spec.y}`} data={data} name={describe({ ...spec, color: undefined })} label={label} />
      {data.legend.length > 0 && (
        <ul class="map-legend">
          {data.legend.map((text, i) => (
            <li key={i}>
              <span style={tint(i)} /> {text}
            </li>
          ))}
        </ul>
      )}
      {data.notes.length > 0 && <div class="foot">{data.notes.join(" ")}</div>}
    </>
  );
}

export function GeometryMap({ result, columns }: { result: Result; columns: string[] }) {
  const [x, setColumn] = useState(columns[0] ?? "");
  return (
    <>
      <div class="row padded">
        <Select label="Geometry" value={x} options={columns} onChange={setColumn} />
      </div>
      <MapChart result={result} spec={{ kind: "map", x, y: [], aggregate: "none" }} />
    </>
  );
}
