interface ChoiceProps<T extends string> {
  label: string;
  value: T;
  options: readonly T[];
  onChange: (value: T) => void;
}

export function Select<T extends string>({ label, value, options, onChange }: ChoiceProps<T>) {
  const choose = (select: HTMLSelectElement) => {
    const chosen = select.value as T;
    select.value = value; // unless the change is accepted
    onChange(chosen);
  };
  return (
    <label class="inline">
      {label}
      <select aria-label={label} value={value} onChange={(event) => choose(event.currentTarget)}>
        {options.map((option) => (
          <option key={option} value={option}>
            {option || "automatic"}
          </option>
        ))}
      </select>
    </label>
  );
}

export function Tabs<T extends string>({ label, value, options, onChange }: ChoiceProps<T>) {
  return (
    <fieldset class="tabs" aria-label={label}>
      {options.map((option) => (
        <button key={option} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
          {option}
        </button>
      ))}
    </fieldset>
  );
}

export function Checkbox({ label, checked, onChange }: { label: string; checked: boolean; onChange: (checked: boolean) => void }) {
  return (
    <label class="inline">
      <input type="checkbox" checked={checked} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  );
}

interface SearchProps {
  label: string;
  placeholder?: string;
  onChange: (text: string) => void;
  /** Waits for Enter. */
  lazy?: boolean;
}

export function Search({ label, placeholder, onChange, lazy }: SearchProps) {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={placeholder ?? label}
      onInput={({ currentTarget: { value } }) => (!lazy || !value) && onChange(value)}
      onKeyDown={(event) => event.key === "Enter" && onChange(event.currentTarget.value)}
    />
  );
}

export function Pager({ page, more, onChange }: { page: number; more: boolean; onChange: (page: number) => void }) {
  if (!page && !more) return null;
  return (
    <div class="row">
      <button type="button" disabled={!page} onClick={() => onChange(page - 1)}>
        Previous
      </button>
      <button type="button" disabled={!more} onClick={() => onChange(page + 1)}>
        Next
      </button>
    </div>
  );
}

/** The periods of histories, as intervals. */
export const periods = ["15 minutes", "1 hour", "1 day", "7 days"];
