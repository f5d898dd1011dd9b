import { badge, bytes, number, progress, time } from "../components/cells";
import { Report } from "../components/report";

export function CachesPage() {
  return (
    <>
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
          pinned_bytes: ["Pinned", bytes],
          evictions: ["Evictions", number],
          invalidations: ["Invalidations", number],
          bypasses: ["Bypasses", number],
        }}
      />
      <Report
        title="Row cache at other sizes"
        about="Predicted from a sample of recent lookups. Set the size with datapunk.row_cache_size."
        mode="node"
        every={60}
        empty="Too few rows have been read by key."
        sql="SELECT * FROM pg_datapunk.miss_ratio_curve()"
        columns={{ capacity_bytes: ["Capacity", bytes], hit_ratio: ["Hit ratio", progress] }}
      />
      <Report
        title="Warming"
        mode="node"
        every={5}
        empty="The row cache has not been warmed since the start."
        sql="SELECT * FROM pg_datapunk.warming ORDER BY started_at DESC"
        columns={{
          started_at: ["Started", time],
          reason: "Reason",
          state: ["State", badge],
          pending_keys: ["Pending", number],
          rows: ["Rows", number],
          bytes: ["Size", bytes],
          error: "Error",
        }}
      />
      <Report
        title="Forecast"
        mode="node"
        every={60}
        empty="No recurring load is known. It is learned while datapunk.warming is predictive."
        sql="SELECT * FROM pg_datapunk.warming_forecast"
        columns={{
          relname: "Relation",
          starts_at: ["From", time],
          period: "Period",
          keys: ["Keys", number],
          probability: ["Probability", progress],
          read_keys: ["Read so far", number],
        }}
      />
    </>
  );
}
