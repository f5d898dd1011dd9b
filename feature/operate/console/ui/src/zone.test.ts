import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTextTime, periodsBetween, timeLabels, timeTicks, truncate } from "./chart/time";
import { types } from "./result";
import { instantOf, instantsOf, inZone, parseTime, showTime, timesOf, type Zone } from "./zone";

process.env.TZ = "America/New_York"; // which must have no effect

const zoneOf = (name: string, ...periods: [string, number, string][]): Zone => ({
  name,
  periods: periods.map(([from, hours, abbreviation]) => ({ from: parseTime(from) / 1000, offset: 3600 * hours, abbreviation })),
});
const berlin = zoneOf("Berlin", ["1900-01-01", 1, "CET"], ["2026-03-29 01:00", 2, "CEST"], ["2026-10-25 01:00", 1, "CET"]);
const lordHowe = zoneOf("Lord Howe", ["1900-01-01", 10.5, "+1030"], ["2026-10-03 15:30", 11, "+11"]);
const hour = 3_600_000;

test("times keep their offset, and have none of the browser", () => {
  for (const text of [
    "2026-01-31 13:00:00.25+01",
    "2026-01-31 17:30:00.25+05:30",
    "2026-01-31 11:59:30.25-00:00:30",
    "2026-01-31 12:00:00.25",
  ])
    assert.equal(parseTime(text), Date.UTC(2026, 0, 31, 12, 0, 0, 250), text);
  assert.equal(parseTime("0099-03-08"), Date.parse("0099-03-08T00:00Z"));
  for (const text of ["infinity", "0044-03-15 BC"]) assert.ok(Number.isNaN(parseTime(text)));
  assert.equal(parseTextTime("2026-06-30T22:30:00Z", berlin), parseTime("2026-07-01 00:30"));
  assert.equal(parseTextTime("Mar 29 2026 2:30", berlin), parseTime("2026-03-29 02:30"));
});

test("a clock time has no instant in a gap, and two in a repeated hour", () => {
  const shown = (text: string) => instantsOf(parseTime(text), berlin).map((instant) => showTime(instant, berlin));
  assert.deepEqual(shown("2026-03-29 02:30"), []);
  assert.deepEqual(shown("2026-03-29 03:00"), ["2026-03-29 03:00:00"]);
  assert.deepEqual(shown("2026-10-25 02:30"), ["2026-10-25 02:30:00+02", "2026-10-25 02:30:00+01"]);
  assert.equal(instantOf(parseTime("2026-03-29 02:30"), berlin), parseTime("2026-03-29 03:30+02"));
  assert.equal(inZone("2026-07-01 00:00:00.123456+00", lordHowe), "2026-07-01 10:30:00.123456+10:30");
});

test("each DateStyle is read", () => {
  const read = (dateStyle: string, type: number, text: string) =>
    timesOf({ statement: "", columns: [], rows: [], zone: berlin, dateStyle }, { name: "", type }).parse(text);
  for (const [style, text, date] of [
    ["German, MDY", "25.10.2026 02:30:00 CEST", "25.10.2026"],
    ["SQL, MDY", "10/25/2026 02:30:00 CEST", "10/25/2026"],
    ["SQL, DMY", "25/10/2026 02:30:00 CEST", "25/10/2026"],
    ["Postgres, YMD", "Sun Oct 25 02:30:00 2026 CEST", "10-25-2026"],
    ["Postgres, DMY", "Sun 25 Oct 02:30:00 2026 CEST", "25-10-2026"],
  ] as const) {
    assert.equal(read(style, types.timestamptz, text), parseTime("2026-10-25 02:30+02"), style);
    assert.equal(read(style, types.timestamptz, text.replace("CEST", "CET")), parseTime("2026-10-25 02:30+01"), style);
    assert.equal(read(style, types.timestamp, text.replace(" CEST", "")), parseTime("2026-10-25 02:30"), style);
    assert.equal(read(style, types.date, date), parseTime("2026-10-25"), style);
  }
});

test("periods and ticks begin at round clock times", () => {
  assert.equal(truncate(parseTime("2026-03-31 22:30Z"), "month", berlin), parseTime("2026-04-01 00:00+02"));
  assert.equal(truncate(parseTime("2026-07-01 10:45+10:30"), "hour", lordHowe), parseTime("2026-07-01 10:00+10:30"));
  const [first, last] = [parseTime("2026-03-28 00:00+01"), parseTime("2026-03-30 00:00+02")];
  assert.deepEqual(periodsBetween(first, last, "day", berlin), [first, first + 24 * hour, last]);
  assert.equal(periodsBetween(first, last, "hour", berlin).length, 48);
  const labels = (from: string, to: string, step: number, zone: Zone) =>
    timeLabels(timeTicks(parseTime(from), parseTime(to), step, zone), step, zone).join();
  assert.equal(labels("2026-03-29 01:00+01", "2026-03-29 04:00+02", hour, berlin), "01:00\n2026-03-29,03:00,04:00");
  assert.equal(labels("2026-10-25 01:00+02", "2026-10-25 03:00+01", hour, berlin), "01:00\n2026-10-25,02:00,02:00,03:00");
  assert.equal(labels("2026-10-03 12:00+10:30", "2026-10-04 12:00+11", 12 * hour, lordHowe), "12:00\n2026-10-03,00:00\n2026-10-04,12:00");
  assert.equal(labels("2026-03-10 00:00+01", "2026-04-20 00:00+02", 360 * hour, berlin), "Mar 16\n2026,Apr 1,Apr 16");
  assert.equal(labels("2026-03-01 00:00+01", "2026-05-01 00:00+02", 720 * hour, berlin), "Mar\n2026,Apr,May");
});
