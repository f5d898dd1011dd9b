import { useState } from "preact/hooks";
import { badge, number, time } from "../components/cells";
import { Action } from "../components/form";
import { Search } from "../components/input";
import { noTables } from "../components/layout";
import { Report } from "../components/report";
import { InternalSwitch, useShown } from "../internal";
import { CreateButton } from "../object/create";
import { builtin } from "../sql";

const tags = (json: string) => (JSON.parse(json) as string[]).map((tag) => <span key={tag}>{badge(tag)} </span>);
const lineageLink = (name: string, { oid }: { oid: string }) => (oid ? <a href={`#/lineage/${oid}`}>{name}</a> : name);

const among = (shown: string) => `relation::oid IN (SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND ${shown})`;

function Results() {
  const [query, setQuery] = useState("");
  return (
    <Report
      title="Search"
      about="The 200 best matches by name, comment, tag or owner. Filters: tag:pii, owner:crm, type:view."
      searchable={false}
      tools={
        <>
          <InternalSwitch />
          <Search lazy label="Search the catalog" onChange={setQuery} />
        </>
      }
      empty="Nothing was found."
      sql={`SELECT name, object_type, comment, to_json(tags) AS tags, owner, relation::oid AS oid FROM pg_datapunk.search_catalog($1, 2000) WITH ORDINALITY
        WHERE relation IS NULL OR ${among(useShown().relation)} ORDER BY ordinality LIMIT 200`}
      params={[query]}
      columns={{ name: ["Name", lineageLink], object_type: "Type", comment: "Comment", tags: ["Tags", tags], owner: "Owner", oid: null }}
    />
  );
}

function Contracts() {
  return (
    <Report
      title="Data contracts"
      about="A change that would break the schema of a contract is refused. A test also checks freshness and quality."
      tools={<CreateButton kind="contract" />}
      empty="No data contracts are defined in this database."
      sql={`SELECT name, status, tested_at, array_to_string(relations, ', ') AS relations, owner, array_to_string(consumers, ', ') AS consumers
        FROM pg_datapunk.contracts ORDER BY status = 'passed', name`}
      columns={{
        name: "Name",
        status: ["Status", badge],
        tested_at: ["Tested", time],
        relations: "Relations",
        owner: "Owner",
        consumers: "Consumers",
      }}
      actions={({ name }) => (
        <>
          <Action label="Test" mode="" sql={() => `SELECT * FROM ${builtin("test_contract", { name })}`} />
          <Action label="Drop" kind="danger" sql={() => `SELECT ${builtin("drop_contract", { name })}`} />
        </>
      )}
    />
  );
}

export function CatalogPage() {
  return (
    <>
      <Results />
      <Report
        title="Freshness"
        about="The 500 most used tables."
        empty={noTables}
        sql={`SELECT relation AS name, relation::oid AS oid, owner, last_write, live_rows, scans FROM pg_datapunk.freshness
          WHERE ${among(useShown().relation)} ORDER BY scans DESC, relation::text LIMIT 500`}
        columns={{
          name: ["Table", lineageLink],
          owner: "Owner",
          last_write: ["Last write", time],
          live_rows: ["Rows", number],
          scans: ["Scans", number],
          oid: null,
        }}
      />
      <Contracts />
    </>
  );
}
