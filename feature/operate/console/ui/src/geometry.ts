import type { Result } from "./result";

export type Position = [x: number, y: number];

/** A point, a line or a polygon with its holes. */
export interface Shape {
  kind: "point" | "line" | "area";
  rings: Position[][];
}

const [hasZ, hasM, hasSRID] = [1 << 31, 1 << 30, 1 << 29];
const [point, lineString, polygon, circularString, triangle] = [1, 2, 3, 8, 17];

/** Decodes hexadecimal EWKB, the text of geometry and geography. Arcs become chords. Returns undefined for any other text. */
export function parseGeometry(hex: string): Shape[] | undefined {
  if (!/^01[01][0-9A-F]0000[0-9A-F]+$/.test(hex)) return undefined;
  const data = new DataView(Uint8Array.from({ length: hex.length / 2 }, (_, i) => Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16)).buffer);
  let offset = 0;
  const take = (bytes: number) => {
    offset += bytes;
    return offset - bytes;
  };
  const list = <T>(read: () => T): T[] => {
    const items = [];
    for (let n = data.getUint32(take(4), true); n > 0; n--) items.push(read());
    return items;
  };
  const geometry = (): Shape[] => {
    const flags = data.getUint32(take(5) + 1, true);
    if (flags & hasSRID) take(4);
    const position = (): Position => {
      const at = take(16 + (flags & hasZ ? 8 : 0) + (flags & hasM ? 8 : 0));
      return [data.getFloat64(at, true), data.getFloat64(at + 8, true)];
    };
    const type = flags & 0xff;
    if (type === point) return [{ kind: "point", rings: [[position()]] }];
    if (type === lineString || type === circularString) return [{ kind: "line", rings: [list(position)] }];
    if (type === polygon || type === triangle) return [{ kind: "area", rings: list(() => list(position)) }];
    return list(geometry).flat();
  };
  try {
    const shapes = geometry().filter(({ rings }) => rings[0]?.length && rings.flat(2).every(Number.isFinite));
    return offset === data.byteLength ? shapes : undefined;
  } catch {
    return undefined; // truncated
  }
}

const firstUserType = 16384;

/** Returns the names of the columns with geometries. Their types have no fixed OIDs, so the first value decides. */
export const geometryColumns = ({ columns, rows }: Result): string[] =>
  columns.filter(({ type }, i) => type >= firstUserType && parseGeometry(rows.find((row) => row[i])?.[i] ?? "")).map(({ name }) => name);

/** Reports whether a geometry's SRID is one of longitudes and latitudes: WGS 84, ETRS89 or NAD83. */
export const inDegrees = (hex: string) => /^01.{6}[26AE]0(E610|A210|AD10)0000/.test(hex);
