import assert from "node:assert/strict";
import { test } from "node:test";
import { toCSV, toJSON } from "./export";
import { parseGeometry } from "./geometry";
import { type Result, types, uniqueNames, type Value } from "./result";

const result = (columns: Record<string, number>, ...rows: Value[][]): Result => ({
  statement: "",
  columns: Object.entries(columns).map(([name, type]) => ({ name, type })),
  rows,
});

test("CSV has no formula, and tells null from the empty string", () => {
  const rows = [
    ["\t=A1", "-1.5e-07"],
    ['+"x"', "-Infinity"],
    ["", null],
  ];
  assert.deepEqual(toCSV(result({ a: types.text, n: types.float8 }, ...rows)).slice(1), [
    `"'\t=A1",-1.5e-07\r\n`,
    `"'+""x""","'-Infinity"\r\n`,
    `"",\r\n`,
  ]);
});

test("JSON keeps all digits", () => {
  const text = toJSON(result({ n: types.numeric, b: types.bool }, ["9007199254740993", "f"], ["NaN", null])).join("");
  assert.equal(text, '[\n{"n": 9007199254740993, "b": false},\n{"n": "NaN", "b": null}\n]\n');
});

test("repeated column names become unique", () => {
  assert.deepEqual(
    uniqueNames(["a", "a_2", "a"].map((name) => ({ name, type: types.text }))).map((c) => c.name),
    ["a", "a_2", "a_3"],
  );
});

test("geometries are read from EWKB", () => {
  const pointZ = "01010000A0E6100000000000000000F03F00000000000000400000000000000840";
  assert.deepEqual(parseGeometry(`010700000002000000${pointZ}010200000000000000`), [{ kind: "point", rings: [[[1, 2]]] }]);
  for (const text of [pointZ.slice(0, -2), `${pointZ}00`, "0102000000FFFFFFFF", "[1,2]"]) assert.equal(parseGeometry(text), undefined);
});
