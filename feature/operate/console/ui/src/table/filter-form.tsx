import { useState } from "preact/hooks";
import { closeDialog, DialogButtons, openDialog } from "../components/dialog";
import { binder, Input } from "../components/field";
import { condition, type Filter, needsValue, operators } from "./filter";
import type { Attribute, Reference } from "./model";
import { TypedInput } from "./value";

interface FilterProps {
  attributes: Attribute[];
  references: Reference[];
  onAdd: (filter: Filter) => void;
}

function FilterForm({ attributes, references, onAdd }: FilterProps) {
  const [values, setValues] = useState({ column: attributes[0]?.name ?? "", operator: "=", value: "" });
  const bind = binder(values, setValues);
  const { column, operator, value } = values;
  const attribute = attributes.find((a) => a.name === column);
  const filter: Filter = [column, operator, needsValue(operator) ? value : ""];
  const submit = (event: Event) => {
    event.preventDefault();
    closeDialog();
    onAdd(filter);
  };
  return (
    <form class="stack" onSubmit={submit}>
      <div class="pairs">
        <Input
          label="Column"
          options={attributes.map((a) => a.name)}
          value={column}
          onChange={(name) => setValues({ ...values, column: name, value: "" })}
        />
        <Input label="Operator" options={[...operators.keys()]} {...bind.operator} />
      </div>
      {attribute && operator.length === 1 ? (
        <div class="field">
          Value
          <TypedInput label="Value" attribute={attribute} references={references} {...bind.value} />
        </div>
      ) : (
        needsValue(operator) && <Input label="Value" hint="Upper and lower case are alike." {...bind.value} />
      )}
      <pre>WHERE {condition(filter)}</pre>
      <DialogButtons>
        <button type="submit" class="primary">
          Apply
        </button>
      </DialogButtons>
    </form>
  );
}

export const FilterButton = (props: FilterProps) => (
  <button type="button" disabled={!props.attributes.length} onClick={() => openDialog("Filter rows", <FilterForm {...props} />)}>
    Filter
  </button>
);
