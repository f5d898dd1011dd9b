import { useEffect, useState } from "preact/hooks";
import { Scroll } from "../components/layout";
import { number } from "../format";
import { useRows } from "../hooks";
import { type Profile, profile } from "../profile";
import type { Result } from "../result";

const typeNames = "SELECT format_type(t::oid, NULL) AS name FROM json_array_elements_text($1) WITH ORDINALITY u (t, n) ORDER BY n";

function Distribution({ histogram, common }: Profile) {
  if (histogram) {
    const top = Math.max(...histogram);
    return (
      <div class="histogram" role="img" aria-label="Histogram">
        {histogram.map((count, i) => (
          <div key={i} title={number(count)} style={{ height: count ? `max(2px, ${(100 * count) / top}%)` : "0" }} />
        ))}
      </div>
    );
  }
  if (!common.length) return <i>no value repeats</i>;
  return common.map(([value, count]) => (
    <p key={value}>
      {value.length > 60 ? `${value.slice(0, 60)}…` : value || <i>empty</i>} <i>× {number(count)}</i>
    </p>
  ));
}

/** Profiles a few columns at a time, so that a large result does not block the page. */
function useProfiles(result: Result) {
  const [profiles, setProfiles] = useState<Profile[]>([]);
  useEffect(() => {
    if (profiles.length === result.columns.length) return;
    const count = Math.min(result.columns.length - profiles.length, Math.ceil(100_000 / (result.rows.length + 1)));
    const timer = setTimeout(() =>
      setProfiles([...profiles, ...Array.from({ length: count }, (_, i) => profile(result, profiles.length + i))]),
    );
    return () => clearTimeout(timer);
  }, [result, profiles]);
  return profiles;
}

export function Profiles({ result }: { result: Result }) {
  const profiles = useProfiles(result);
  const types = useRows<"name">({ sql: typeNames, params: [JSON.stringify(result.columns.map(({ type }) => type))] }).data;
  return (
    <div class="fill" aria-busy={profiles.length < result.columns.length}>
      <Scroll label="Profile">
        <table>
          <thead>
            <tr>
              <th>Column</th>
              <th>Values</th>
              {["Nulls", "Distinct", "Least", "Median", "Mean", "Greatest"].map((heading) => (
                <th key={heading} class="number">
                  {heading}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {profiles.map((p, i) => (
              <tr key={i}>
                <td>
                  <b>{result.columns[i]?.name}</b>
                  <p class="muted">{types?.[i]?.name}</p>
                </td>
                <td>{p.distinct > 0 && <Distribution {...p} />}</td>
                {[p.nulls, p.distinct, p.least, p.median, p.mean, p.greatest].map((value, j) => (
                  <td key={j} class="number">
                    {typeof value === "number" ? number(value) : value}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
    </div>
  );
}
