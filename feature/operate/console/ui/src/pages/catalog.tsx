import { useState } from "preact/hooks";
import { Action } from "../components/action";
import { badge, number, time } from "../components/cells";
import { Search } from "../components/input";
import { Report } from "../components/report";
import { builtin } from "../sql";

const tags = (json: string) => (JSON.parse(json) as string[]).map((tag) => <span key={tag}>{badge(tag)} </span>);
const lineageLink = (name: string, { oid }: { oid: string }) => (oid ? <a href={`#/lineage/${oid}`}>{name}</a> : name);

function Results() {
  const [query, setQuery] = useState("");
  return (
    <Report
      title="Search"
      about="Finds names, comments, tags and owners. Filters are written as tag:pii, owner:crm or type:view."
      tools={<Search lazy label="Search the catalog" onChange={setQuery} />}
      empty="Nothing was found."
      sql="SELECT name, object_type, comment, to_json(tags) AS tags, owner, relation::oid AS oid FROM pg_datapunk.search_catalog($1, 200)"
      params={[query]}
      columns={{ name: ["Name", lineageLink], object_type: "Type", comment: "Comment", tags: ["Tags", tags], owner: "Owner", oid: null }}
    />
  );
}

function Contracts() {
  const create = (
    <Action
      label="Create contract"
      kind="primary"
      mode=""
      sql={(values) => `SELECT ${builtin("create_contract", values)}`}
      fields={{
        name: { label: "Name", required: true },
        definition: { label: "Definition (ODCS, as YAML or JSON)", required: true, type: "lines" },
      }}
    />
  );
  return (
    <Report
      title="Data contracts"
      about="A change that would break the schema of a contract is refused. A test also checks freshness and quality."
      tools={create}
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
          <Action label="Delete" kind="danger" sql={() => `SELECT ${builtin("drop_contract", { name })}`} />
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
        about="The most used tables first."
        empty="There are no tables."
        sql={`SELECT relation AS name, relation::oid AS oid, owner, last_write, live_rows, scans FROM pg_datapunk.freshness
          ORDER BY scans DESC, relation::text LIMIT 500`}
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
