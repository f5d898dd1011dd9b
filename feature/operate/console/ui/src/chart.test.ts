import assert from "node:assert/strict";
import { test } from "node:test";
import { type ChartSpec, savedChart, suggestChart } from "./chart";
import { chartData } from "./chart/data";
import { gridLines, mapData } from "./chart/places";
import { profiles } from "./chart/profile";
import { describe } from "./chart/spec";
import { subquery } from "./chart/subquery";
import { parseTextTime } from "./chart/time";
import { bindPlaceholders, filterColumns, filtersOf, unapplied } from "./dashboard/bind";
import { parseSettings } from "./dashboard/settings";
import { type Result, types } from "./result";
import { utc } from "./zone";

const { text, int4, float8, date } = types;
type Cell = string | number | null;

const result = (columns: Record<string, number>, rows: Cell[][]): Result => ({
  statement: "",
  columns: Object.entries(columns).map(([name, type]) => ({ name, type })),
  rows: rows.map((row) => row.map((value) => (value === null ? null : String(value)))),
});
const table = (columns: Record<string, number>, length: number, row: (i: number) => Cell[]) =>
  result(
    columns,
    Array.from({ length }, (_, i) => row(i)),
  );
const day = (n: number) => new Date(Date.UTC(2020, 0, 1 + n)).toISOString().slice(0, 10);
const noise = (i: number) => ((i * 7919) % 1009) / 10;
const first = (rows: Result) => `${suggestChart(rows).kind}: ${describe(suggestChart(rows))}`;

test("only amounts are summed", () => {
  const roles = (names: string) =>
    names.split(" ").map((name) => profiles(table({ [name]: int4 }, 30, (i) => [Math.round(noise(i) / 2)]))[0]?.role);
  assert.deepEqual(new Set(roles("customer_id orderId zip_code flight_number status month")), new Set(["code"]));
  assert.deepEqual(new Set(roles("unit_price temp_max speed error_rate cost_per_click width")), new Set(["level"]));
  assert.deepEqual(new Set(roles("revenue units number_of_guests TotalCost")), new Set(["amount"]));
  assert.deepEqual(roles("lat lng"), ["latitude", "longitude"]);
  assert.equal(profiles(table({ built: int4 }, 30, (i) => [1950 + ((i * 7) % 60)]))[0]?.role, "year");
});

test("the first chart follows types, names and values", () => {
  const quotes = table({ ticker: text, day: text, price: float8 }, 20, (i) => ["AB"[i % 2] ?? "", `Jan ${1 + (i >> 1)} 2000`, noise(i)]);
  assert.equal(first(quotes), "line: Average of price by day, for each ticker");
  assert.equal(chartData(quotes, suggestChart(quotes)).caption, "price by day, for each ticker (not aggregated)");
  const animals = table({ id: int4, kind: text, length: float8, mass: float8 }, 60, (i) => [i, `k${i % 3}`, noise(i), noise(i + 9)]);
  assert.equal(first(animals), "points: mass by length, for each kind");
  assert.equal(first(table({ lat: float8, lon: float8 }, 9, (i) => [i, -i])), "map: Map of lat and lon");
  assert.equal(first(table({ id: int4, speed: float8 }, 99, (i) => [i, noise(i)])), "histogram: Number of rows by speed");
  assert.equal(first(table({ shop: text, zip: int4 }, 99, (i) => [`s${i % 4}`, 10_000 + 3 * i])), "bar: Number of rows by shop");
  assert.equal(first(table({ year: int4, births: int4 }, 9, (i) => [2000 + i, i * i])), "line: Sum of births by year");
  const games = table({ day: date, team: text, score: int4 }, 200, (i) => [day(i >> 1), `t${i % 50}`, i % 5]);
  assert.equal(first(games), "line: Average of score by day");
  assert.equal(first(result({ count: int4 }, [[7]])), "figure: count");
  for (const empty of [result({ a: text }, []), result({ a: int4, b: date }, [[null, null]])]) chartData(empty, suggestChart(empty));
});

test("a chart aggregates as SQL does, and an earlier one keeps its meaning", () => {
  const sales = result({ shop: text, total: int4 }, [
    ["a", 1],
    ["a", null],
    [null, null],
    ["a", 5],
    ["b", 9],
  ]);
  const spec = savedChart('{"kind": "points", "x": "shop", "y": ["total"], "aggregate": "sum"}', sales) as ChartSpec;
  const values = (aggregate: ChartSpec["aggregate"]) => chartData(sales, { ...spec, aggregate }).series[0]?.values;
  assert.equal(chartData(sales, spec).caption, "Sum of total by shop");
  assert.deepEqual(chartData(sales, spec).categories, ["a", "NULL", "b"]);
  assert.deepEqual(values("sum"), [6, null, 9]);
  assert.deepEqual(values("average"), [3, null, 9]);
  assert.deepEqual(values("minimum"), [1, null, 9]);
  assert.deepEqual(values("count"), [3, 1, 1]);
  assert.deepEqual(values("none"), [1, 5, 9]);
  assert.equal(chartData(sales, { ...spec, x: "total" }).note, "Left out: 2 rows without total.");
  assert.equal(savedChart(JSON.stringify({ ...spec, y: ["gone"] }), sales), undefined);
});

test("what is left out is named", () => {
  const many = table({ a: text, b: text }, 50, (i) => [`a${i}`, `b${i % 12}`]);
  const count: ChartSpec = { kind: "bar", x: "a", y: [], aggregate: "count" };
  assert.equal(chartData(many, count).note, "The 40 largest of 50 categories are shown.");
  assert.match(chartData(many, { ...count, color: "b" }).note ?? "", /^The 10 largest of 12 values of b/);
});

test("periods and bins count every row", () => {
  const events = result({ at: date, size: float8 }, [
    [day(0), 0.1],
    [day(30), 0.3],
    [day(70), 1],
    [day(71), null],
  ]);
  const monthly = chartData(events, { kind: "line", x: "at", y: [], aggregate: "count", period: "month" });
  assert.deepEqual([monthly.caption, monthly.series[0]?.values], ["Number of rows by month of at", [2, 0, 2]]);
  const bins = chartData(events, { kind: "histogram", x: "size", y: [], aggregate: "count" });
  assert.deepEqual([bins.bin, bins.series[0]?.values.join(""), bins.note], [0.1, "1010000001", "Left out: 1 row without size."]);
});

test("only unambiguous texts are times", () => {
  for (const written of ["Feb 3 2001", "February 3, 2001", "3-Feb-2001", "2001/02/03 00:00"])
    assert.equal(parseTextTime(written), Date.UTC(2001, 1, 3), written);
  for (const written of ["02/03/2001", "Feb 30 2001", "Room 3 2001", "2001"]) assert.ok(Number.isNaN(parseTextTime(written)), written);
});

test("a map has the right aspect, also across the 180th meridian", () => {
  const places = result({ lat: float8, lon: float8 }, [
    [59, 178],
    [61, -178],
    [95, 0],
  ]);
  const { size, notes } = mapData(places, { kind: "map", x: "lon", y: ["lat"], aggregate: "none" });
  assert.deepEqual([size.map(Math.round), notes], [[1000, 1000], ["Left out: 1 row without a valid position."]]);
  assert.deepEqual(
    gridLines(178, 182, 2, "WE").map(([, label]) => label),
    ["178°E", "180°", "178°W"],
  );
});

test("placeholders are bound only outside strings and comments", () => {
  const filters = { parameters: [{ name: "text", type: "text" as const, value: "'; --" }] };
  const inert = `':text', E'\\':text', $a$ :text $a$, ":text", 1::text, a[1:n] /* /* */ :text */ -- :text\n`;
  const { sql, params } = bindPlaceholders(`SELECT ${inert}, :text, :"text", :from`, filters);
  assert.equal(sql, `SELECT ${inert}, ($1::pg_catalog.text), ($1::pg_catalog.text), ($2::pg_catalog.timestamptz)`);
  assert.deepEqual(params, ["'; --", "-infinity"]);
  assert.equal(subquery("SELECT ';'; -- done"), "(SELECT ';'\n) AS panel");
});

test("a range and parameters filter the columns of a result", () => {
  const parameters = [
    { name: 'a"b', value: "x'" },
    { name: "other", value: "1" },
  ];
  const filters = filtersOf(parseSettings(JSON.stringify({ range: "Custom", to: "2020-01-31", parameters, layout: 7 }), []), 0, utc);
  const bound = filterColumns(bindPlaceholders("TABLE t", filters), result({ 'a"b': text, day: date }, []).columns, filters);
  assert.match(bound.sql, /WHERE "day" < \$1::pg_catalog.timestamp AND "a""b"::pg_catalog.text = \$2::pg_catalog.text$/);
  assert.match(bound.params.join(), /^2020-02-01 00:00:00,x'$/);
  assert.deepEqual(unapplied(bound, filters), ["other"]);
});
