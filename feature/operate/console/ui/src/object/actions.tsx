import type { Row } from "../api";
import { openDialog } from "../components/dialog";
import { Action } from "../components/form";
import { builtin } from "../sql";
import { RoutineForm } from "./form";
import { addStep, dropObject, kinds } from "./kinds";

type Subject = Row<"kind" | "name" | "state">;

function Switch({ kind, name, state }: Subject) {
  const call = (routine: string) => `SELECT ${builtin(routine, { kind, name })}`;
  if (state !== "paused")
    return <Action label="Pause" title={`Pause ${kind} ${name}`} about={kinds.get(kind)?.pause} sql={() => call("pause_object")} />;
  if (kind !== "sink") return <Action label="Resume" title={`Resume ${kind} ${name}`} sql={() => call("resume_object")} />;
  return (
    <Action
      label="Resume"
      title={`Resume sink ${name}`}
      fields={{ restart: { label: "Start again with a snapshot", type: "checkbox", hint: "Needed if it is a copy, or has lost changes." } }}
      sql={({ restart }) => `SELECT ${builtin("resume_sink", { name, restart })}`}
    />
  );
}

/** The buttons of an object. Its state is empty if it has no background work. */
export function ObjectActions({ onDrop, ...subject }: Subject & { onDrop?: () => void }) {
  const { kind, name, state } = subject;
  const { drop, dropFields, loses } = kinds.get(kind) ?? {};
  const stepForm = <RoutineForm routine={addStep} given={{ workflow: name }} label="Add step" />;
  return (
    <>
      {kind === "workflow" && (
        <button type="button" onClick={() => openDialog(`Add a step to ${name}`, stepForm)}>
          Add step
        </button>
      )}
      {state && state !== "idle" && <Switch {...subject} />}
      <Action<string>
        label="Drop"
        kind="danger"
        title={`Drop ${kind} ${name}`}
        about={loses}
        fields={dropFields}
        sql={(values) => drop?.(name, values) ?? dropObject(kind, name)}
        onDone={onDrop}
      />
    </>
  );
}
