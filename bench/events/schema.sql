CREATE TABLE events (
  id uuid PRIMARY KEY,
  ts timestamptz NOT NULL,
  user_id bigint NOT NULL,
  device int NOT NULL,
  kind text NOT NULL,
  country text NOT NULL,
  latency float8 NOT NULL,
  amount float8,
  props jsonb NOT NULL
);
