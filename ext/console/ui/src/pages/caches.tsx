import { bytes, number, progress } from "../components/cells";
import { Report } from "../components/report";

export function CachesPage() {
  return (
    <Report
      title="Caches of this node"
      about="Queries use the result cache if datapunk.result_cache is on, or if they have the hint ResultCache."
      mode="node"
      every={5}
      empty="This node reports no caches."
      sql="SELECT * FROM pg_datapunk.cache_stats"
      columns={{
        cache: "Cache",
        policy: "Policy",
        hit_ratio: ["Hit ratio", progress],
        hits: ["Hits", number],
        misses: ["Misses", number],
        entries: ["Entries", number],
        bytes: ["Size", bytes],
        capacity_bytes: ["Capacity", bytes],
        evictions: ["Evictions", number],
        invalidations: ["Invalidations", number],
        bypasses: ["Bypasses", number],
      }}
    />
  );
}
