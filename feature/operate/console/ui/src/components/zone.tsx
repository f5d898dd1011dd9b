// The choice of the console's time zone, and the input for an instant.
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { run } from "../api";
import { chosenZone, login, zone } from "../state";
import { useStore } from "../store";
import { instantOf, instantsOf, offsetText, showTime, splitTime } from "../zone";

export function ZoneChoice() {
  const [chosen, { name }] = [useStore(chosenZone), useStore(zone)];
  const [names, setNames] = useState<string[]>([]);
  useEffect(() => {
    run({ sql: "SELECT name FROM pg_timezone_names ORDER BY 1", mode: "node", database: login.value?.database }).then(
      ({ rows }) => setNames(rows.flat().map(String)),
      () => undefined, // the page reports what is wrong with the node
    );
  }, []);
  const own = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return (
    <label class="inline">
      Time zone
      <select aria-label="Time zone" value={chosen} onChange={(event) => chosenZone.set(event.currentTarget.value)}>
        <option value="">{chosen ? "That of the database" : `${name} (database)`}</option>
        {names.includes(own) && <option value={own}>{own} (browser)</option>}
        {[...new Set([...names, chosen])].map(
          (other) => other && (other !== own || !names.includes(own)) && <option key={other}>{other}</option>,
        )}
      </select>
    </label>
  );
}

const suffix = /(?<=:\d\d(\.\d+)?) ?(Z|[+-][\d:]+)$/;

/**
 * Returns what an input for a timestamptz shows and reports. The session reads a time without an offset in the console's zone, so the
 * text has one only in a repeated hour, or if the user types it. Otherwise a new date would keep the offset of the old one.
 */
export function useInstantInput(value: string, onChange: (value: string) => void) {
  const current = useStore(zone);
  const input = useRef<HTMLInputElement>(null);
  const [typed, setTyped] = useState(false);
  const offsetsOf = (text: string) => {
    const { clock } = splitTime(text);
    return instantsOf(clock, current).map((instant) => clock - instant);
  };
  const { clock, offset } = splitTime(value);
  const [offsets, bare] = [offsetsOf(value), value.replace(suffix, "")];
  const skipped = value.includes(":") && !Number.isNaN(clock) && offset === undefined && !offsets.length;
  const problem = skipped ? `This time does not exist in ${current.name}, where the clocks go forward.` : "";
  useLayoutEffect(() => input.current?.setCustomValidity(problem));
  const foreign = offset !== undefined && !offsets.includes(offset);
  const note =
    value.includes(":") && offsets.length > 1 && !foreign ? (
      <label class="inline">
        This time occurs twice in {current.name}.
        <select
          aria-label="Occurrence"
          value={offsetText(offset ?? clock - instantOf(clock, current))}
          onChange={(event) => onChange(bare + event.currentTarget.value)}
        >
          {offsets.map(offsetText).map((text, i) => (
            <option key={text} value={text}>
              {i ? "Second" : "First"} ({text})
            </option>
          ))}
        </select>
      </label>
    ) : (
      <small role={problem ? "alert" : undefined}>
        {problem || `${foreign ? `That is ${showTime(clock - offset, current)} in` : "In"} ${current.name}.`}
      </small>
    );
  return {
    note,
    props: {
      ref: input,
      value: typed || foreign || offsets.length > 1 ? value : bare,
      onInput: (event: { currentTarget: { value: string } }) => {
        setTyped(true);
        onChange(event.currentTarget.value);
      },
    },
    pick: (text: string) => {
      const picked = text.replace(suffix, "");
      const both = offsetsOf(picked);
      onChange(both.length > 1 ? picked + offsetText(both.find((other) => other === offset) ?? both[0] ?? 0) : picked);
    },
  };
}
