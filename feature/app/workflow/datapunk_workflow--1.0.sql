CREATE SCHEMA datapunk_workflow;

CREATE TABLE datapunk_workflow.workflows (
  id bigserial PRIMARY KEY,
  name text NOT NULL UNIQUE,
  owner regrole NOT NULL,
  concurrency int NOT NULL,
  schedule interval,
  next_run timestamptz,
  paused boolean NOT NULL DEFAULT false,
  installation text NOT NULL -- differs in a copy of the database, which runs nothing
);

-- There are no foreign keys: pg_restore --jobs loads these tables in any order, and a dump leaves out the workflows of dropped roles.
CREATE TABLE datapunk_workflow.definitions (
  workflow bigint,
  name text,
  position int NOT NULL,
  after text[] NOT NULL, -- only earlier steps, so there is no cycle
  sql text,
  url text,
  request text,
  search_path text NOT NULL,
  sleep interval NOT NULL,
  for_each text,
  only_if text,
  retries int NOT NULL,
  retry_delay interval NOT NULL,
  timeout interval NOT NULL,
  PRIMARY KEY (workflow, name)
);

CREATE TABLE datapunk_workflow.runs (
  id bigserial PRIMARY KEY,
  workflow bigint NOT NULL,
  key text,
  state text NOT NULL DEFAULT 'running',
  started timestamptz NOT NULL DEFAULT clock_timestamp(),
  ended timestamptz,
  error text,
  UNIQUE (workflow, key)
);
CREATE INDEX ON datapunk_workflow.runs (workflow, ended);

-- A run has its own copy of the definitions.
CREATE TABLE datapunk_workflow.steps (
  run bigint,
  LIKE datapunk_workflow.definitions,
  state text NOT NULL DEFAULT 'waiting',
  items int NOT NULL DEFAULT 0,
  done int NOT NULL DEFAULT 0,
  bytes bigint NOT NULL DEFAULT 0,
  failures int NOT NULL DEFAULT 0,
  started timestamptz,
  ended timestamptz,
  error text,
  PRIMARY KEY (run, name)
);

-- The outputs of steps, and the run's input under the name input.
CREATE TABLE datapunk_workflow.outputs (
  run bigint,
  name text,
  value jsonb NOT NULL,
  PRIMARY KEY (run, name)
);

-- A running step has one task, or one for each item.
CREATE TABLE datapunk_workflow.tasks (
  id bigserial PRIMARY KEY,
  workflow bigint NOT NULL,
  run bigint NOT NULL,
  step text NOT NULL,
  position int NOT NULL,
  item jsonb,
  due timestamptz, -- null once it has an output, and while its run is stopped
  idempotency_key uuid NOT NULL DEFAULT gen_random_uuid(),
  failures int NOT NULL DEFAULT 0,
  output jsonb
);
CREATE INDEX ON datapunk_workflow.tasks (workflow, due) WHERE due IS NOT NULL;
CREATE INDEX ON datapunk_workflow.tasks (run, step);

-- Whoever writes these tables runs SQL as a workflow's owner. Row security without policies keeps pg_write_all_data out.
ALTER TABLE datapunk_workflow.workflows ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_workflow.definitions ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_workflow.runs ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_workflow.steps ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_workflow.outputs ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_workflow.tasks ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_workflow.workflows', 'WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump(('datapunk_workflow.' || name)::regclass, '')
FROM unnest('{definitions,runs,steps,outputs,tasks,workflows_id_seq,runs_id_seq,tasks_id_seq}'::text[]) name;
