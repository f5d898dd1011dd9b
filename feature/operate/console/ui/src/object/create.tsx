import { useState } from "preact/hooks";
import { openDialog } from "../components/dialog";
import { Tabs } from "../components/input";
import { RoutineForm } from "./form";
import { kinds } from "./kinds";
import type { Routine } from "./routine";

function Variants({ variants, about }: { variants: Record<string, Routine>; about: string }) {
  const titles = Object.keys(variants);
  const [title, setTitle] = useState(titles[0] ?? "");
  const routine = variants[title];
  return (
    <div class="stack">
      <Tabs label="Type" value={title} options={titles} onChange={setTitle} />
      {routine && <RoutineForm key={title} routine={routine} label="Create" about={about} />}
    </div>
  );
}

/** Opens the form, or the page, that creates an object. */
export function startCreating(kind: string) {
  const { create, about = "" } = kinds.get(kind) ?? {};
  if (typeof create === "string") location.hash = create;
  else if (create && "variants" in create) openDialog(`Create ${kind}`, <Variants variants={create.variants} about={about} />);
  else if (create) openDialog(`Create ${kind}`, <RoutineForm routine={create} label="Create" about={about} />);
}

export function CreateButton({ kind }: { kind: string }) {
  return (
    <button type="button" class="primary" onClick={() => startCreating(kind)}>
      Create {kind}
    </button>
  );
}
