import assert from "node:assert/strict";
import { test } from "node:test";
import { profile } from "./profile";
import { types, type Value } from "./result";

const of = (type: number, ...values: Value[]) => profile({ statement: "", columns: [{ name: "", type }], rows: values.map((v) => [v]) }, 0);

test("numbers have a range, a mean, a median and a histogram", () => {
  const { mean, ...rest } = of(types.float8, "10", "1", null, "2", "2", "NaN", "5", "-Infinity");
  assert.equal(mean?.toFixed(9), "4.000000000");
  assert.deepEqual(rest, {
    nulls: 1,
    distinct: 6,
    least: "-Infinity",
    greatest: "10",
    median: 2,
    histogram: [3, 1, 0, 1],
    common: [["2", 2]],
  });
});

test("the range is exact beyond the precision of a float", () => {
  const large = of(types.int8, "-9007199254740992", "9007199254740993", "-9007199254740993", "9007199254740992");
  assert.deepEqual([large.least, large.greatest], ["-9007199254740993", "9007199254740993"]);
  const times = of(types.timestamp, "2026-01-01 00:00:00.000002", "2026-01-01 00:00:00.000001", "infinity");
  assert.deepEqual([times.least, times.greatest, times.mean], ["2026-01-01 00:00:00.000001", "infinity", undefined]);
});

test("texts and empty results have only counts", () => {
  assert.deepEqual(of(types.text, "a", "", "", null), { nulls: 1, distinct: 2, common: [["", 2]] });
  assert.equal(of(types.int4).mean, undefined);
});
