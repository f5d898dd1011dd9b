import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultExpression } from "./table/ddl";
import { condition, type Filter, parseFilters, rowsLink } from "./table/filter";

test("a default is a constant unless it begins like an expression", () => {
  for (const text of ["now()", "auth.uid()", "-1.5", "true", "current_date", "'a'::text", "(1 + 2)"])
    assert.equal(defaultExpression(text), text);
  for (const text of ["draft", "007", "2026-01-01", "{}", "tea (hot)", "nullable"]) assert.equal(defaultExpression(text), `'${text}'`);
});

test("a link's filters are only names, known operators and values", () => {
  const filter: Filter = ['a"/b', "contains", "5%'"];
  assert.deepEqual(parseFilters(rowsLink("1", [filter]).split("/")[3] ?? ""), [filter]);
  assert.equal(condition(filter), `"a""/b"::text ILIKE E'%5\\\\%''%'`);
  for (const text of ["%", "{}", "null", '[["a", "= 1 OR", "b"]]', '[["a", "constructor", "b"]]', '[["a", "=", 1]]'])
    assert.equal(parseFilters(text), undefined, text);
});
