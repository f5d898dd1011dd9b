CREATE SCHEMA datapunk_scaling;

-- At most one row. It is not dumped, since it describes this cluster.
CREATE TABLE datapunk_scaling.policy (
  single boolean PRIMARY KEY DEFAULT true CHECK (single),
  id bigserial, -- of the job
  installation text NOT NULL,
  owner oid NOT NULL,
  min_nodes int NOT NULL,
  max_nodes int NOT NULL,
  target_utilization float8 NOT NULL,
  lead_time interval NOT NULL,
  scale_down_after interval NOT NULL,
  schedule interval NOT NULL,
  webhook text,
  desired_nodes int,
  needed_at timestamptz, -- when desired_nodes was last needed or changed
  notified_nodes int,
  checked_at timestamptz,
  read_load float8,
  leader_load float8,
  advice text
);

-- Averages over 15 minutes.
CREATE TABLE datapunk_scaling.history (
  at timestamptz PRIMARY KEY,
  read_load float8 NOT NULL CHECK (read_load BETWEEN 0 AND 1e6),
  leader_load float8 NOT NULL CHECK (leader_load BETWEEN 0 AND 1e6),
  samples int NOT NULL DEFAULT 1
);

-- Row security without policies keeps pg_read_all_data and pg_write_all_data out.
ALTER TABLE datapunk_scaling.policy ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_scaling.history ENABLE ROW LEVEL SECURITY;
