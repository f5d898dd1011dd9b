import { code } from "../components/cells";
import { Input, Several } from "../components/field";
import { Action } from "../components/form";
import { Report } from "../components/report";
import { identifier } from "../sql";
import { ReferenceInputs } from "./columns";
import { nameList, parenthesized, referencesClause } from "./ddl";
import type { TableProps } from "./model";

const initial = { kind: "UNIQUE", name: "", columns: [] as string[], condition: "", references: "", onDelete: "NO ACTION" };

function definition({ kind, columns, condition, references, onDelete }: typeof initial) {
  if (kind === "CHECK") return condition && `CHECK ${parenthesized(condition)}`;
  const clause = columns.length ? `${kind} (${nameList(columns)})` : "";
  return kind === "FOREIGN KEY" ? clause && references && `${clause} ${referencesClause(references, onDelete)}` : clause;
}

function AddConstraint({ table, attributes }: TableProps) {
  return (
    <Action
      ddl
      label="Add constraint"
      initial={initial}
      inputs={(bind, { kind }) => (
        <>
          <div class="pairs">
            <Input label="Kind" options={["UNIQUE", "PRIMARY KEY", "FOREIGN KEY", "CHECK"]} {...bind.kind} />
            <Input label="Name" placeholder="automatic" {...bind.name} />
          </div>
          {kind === "CHECK" ? (
            <Input label="Condition" required placeholder="price > 0" {...bind.condition} />
          ) : (
            <Several label="Columns" options={attributes.map((a) => a.name)} {...bind.columns} />
          )}
          {kind === "FOREIGN KEY" && <ReferenceInputs bind={bind} required />}
        </>
      )}
      sql={(v) => [definition(v) && `ALTER TABLE ${table.name} ADD ${v.name && `CONSTRAINT ${identifier(v.name)} `}${definition(v)}`]}
    />
  );
}

export function Constraints(props: TableProps) {
  const { oid, name } = props.table;
  return (
    <Report
      title="Constraints"
      sql="SELECT conname, pg_get_constraintdef(oid) AS definition, nullif(confrelid, 0) AS target FROM pg_constraint WHERE conrelid = $1 ORDER BY 1"
      params={[oid]}
      empty="It has no constraints."
      tools={<AddConstraint {...props} />}
      columns={{
        conname: "Name",
        target: null,
        definition: [
          "Definition",
          (text, { target }) =>
            target ? (
              <a href={`#/tables/${target}`}>
                <code>{text}</code>
              </a>
            ) : (
              code(text)
            ),
        ],
      }}
      actions={({ conname }) => (
        <Action
          ddl
          label="Drop"
          kind="danger"
          title={`Drop constraint ${conname}`}
          sql={() => [`ALTER TABLE ${name} DROP CONSTRAINT ${identifier(conname)}`]}
        />
      )}
    />
  );
}
