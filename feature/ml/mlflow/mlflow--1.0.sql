-- USAGE on the schema admits a role. Only functions write the tables, whose columns are named as in the REST API.
-- There are no foreign keys, because pg_restore --jobs loads the tables in any order.
CREATE SCHEMA mlflow;

CREATE FUNCTION mlflow.now_ms() RETURNS bigint LANGUAGE sql RETURN floor(extract(epoch FROM clock_timestamp()) * 1000);
CREATE FUNCTION mlflow.pairs(object jsonb) RETURNS jsonb LANGUAGE sql STABLE
  RETURN (SELECT jsonb_agg(jsonb_build_object('key', key, 'value', value) ORDER BY key) FROM jsonb_each(object));
CREATE DOMAIN mlflow.properties AS jsonb CONSTRAINT at_most_1_mb CHECK (octet_length(VALUE::text) <= 1048576);

CREATE TABLE mlflow.experiments (
  experiment_id bigserial PRIMARY KEY,
  name text NOT NULL UNIQUE,
  artifact_location text NOT NULL,
  lifecycle_stage text NOT NULL DEFAULT 'active',
  creation_time bigint NOT NULL DEFAULT mlflow.now_ms(),
  last_update_time bigint NOT NULL DEFAULT mlflow.now_ms(),
  tags mlflow.properties NOT NULL,
  owner regrole NOT NULL
);

CREATE TABLE mlflow.runs (
  run_id text PRIMARY KEY,
  experiment_id bigint NOT NULL,
  run_name text NOT NULL,
  user_id text NOT NULL,
  status text NOT NULL DEFAULT 'RUNNING',
  start_time bigint NOT NULL,
  end_time bigint,
  artifact_uri text NOT NULL,
  lifecycle_stage text NOT NULL DEFAULT 'active',
  params mlflow.properties NOT NULL DEFAULT '{}',
  tags mlflow.properties NOT NULL,
  dataset_inputs mlflow.properties NOT NULL DEFAULT '[]',
  model_inputs mlflow.properties NOT NULL DEFAULT '[]',
  model_outputs mlflow.properties NOT NULL DEFAULT '[]',
  metric_count bigint NOT NULL DEFAULT 0
);
CREATE INDEX ON mlflow.runs (experiment_id);

CREATE TABLE mlflow.metrics (
  run_id text, key text, step bigint, timestamp bigint, value float8, model_id text, dataset_name text, dataset_digest text,
  PRIMARY KEY (run_id, key, step, timestamp, value, model_id, dataset_name, dataset_digest)
);
CREATE INDEX ON mlflow.metrics (model_id) WHERE model_id <> '';

CREATE TABLE mlflow.latest_metrics (run_id text, key text, step bigint, timestamp bigint, value float8, PRIMARY KEY (run_id, key));

CREATE TABLE mlflow.logged_models (
  model_id text PRIMARY KEY,
  experiment_id bigint NOT NULL,
  name text NOT NULL,
  model_type text,
  source_run_id text,
  artifact_uri text NOT NULL,
  status text NOT NULL DEFAULT 'PENDING',
  lifecycle_stage text NOT NULL DEFAULT 'active',
  creation_timestamp_ms bigint NOT NULL DEFAULT mlflow.now_ms(),
  last_updated_timestamp_ms bigint NOT NULL DEFAULT mlflow.now_ms(),
  params mlflow.properties NOT NULL,
  tags mlflow.properties NOT NULL
);
CREATE INDEX ON mlflow.logged_models (experiment_id);

CREATE TABLE mlflow.artifacts (path text COLLATE "C" PRIMARY KEY, experiment_id bigint NOT NULL, size bigint NOT NULL);
CREATE TABLE mlflow.artifact_parts (path text COLLATE "C", start bigint, data bytea NOT NULL, PRIMARY KEY (path, start));

CREATE TABLE mlflow.registered_models (
  name text PRIMARY KEY,
  description text NOT NULL,
  creation_timestamp bigint NOT NULL DEFAULT mlflow.now_ms(),
  last_updated_timestamp bigint NOT NULL DEFAULT mlflow.now_ms(),
  last_version bigint NOT NULL DEFAULT 0,
  aliases mlflow.properties NOT NULL DEFAULT '{}', -- versions by alias
  tags mlflow.properties NOT NULL,
  owner regrole NOT NULL
);

CREATE TABLE mlflow.model_versions (
  name text,
  version bigint,
  description text NOT NULL,
  current_stage text NOT NULL DEFAULT 'None',
  source text NOT NULL,
  artifact_uri text NOT NULL,
  run_id text,
  run_link text,
  model_id text,
  user_id text NOT NULL,
  creation_timestamp bigint NOT NULL DEFAULT mlflow.now_ms(),
  last_updated_timestamp bigint NOT NULL DEFAULT mlflow.now_ms(),
  tags mlflow.properties NOT NULL,
  PRIMARY KEY (name, version)
);

CREATE VIEW mlflow.model_aliases WITH (security_invoker) AS
  SELECT name, key AS alias, value::bigint AS version FROM mlflow.registered_models, jsonb_each_text(aliases);

ALTER TABLE mlflow.experiments ENABLE ROW LEVEL SECURITY;
ALTER TABLE mlflow.runs ENABLE ROW LEVEL SECURITY;
ALTER TABLE mlflow.metrics ENABLE ROW LEVEL SECURITY;
ALTER TABLE mlflow.latest_metrics ENABLE ROW LEVEL SECURITY;
ALTER TABLE mlflow.logged_models ENABLE ROW LEVEL SECURITY;
ALTER TABLE mlflow.artifacts ENABLE ROW LEVEL SECURITY;
ALTER TABLE mlflow.artifact_parts ENABLE ROW LEVEL SECURITY;
ALTER TABLE mlflow.registered_models ENABLE ROW LEVEL SECURITY;
ALTER TABLE mlflow.model_versions ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON mlflow.experiments FOR SELECT USING (pg_has_role(owner::oid, 'USAGE'));
CREATE POLICY visible ON mlflow.runs FOR SELECT USING (experiment_id IN (SELECT e.experiment_id FROM mlflow.experiments e));
CREATE POLICY visible ON mlflow.metrics FOR SELECT USING (EXISTS (SELECT FROM mlflow.runs r WHERE r.run_id = metrics.run_id));
CREATE POLICY visible ON mlflow.latest_metrics FOR SELECT USING (EXISTS (SELECT FROM mlflow.runs r WHERE r.run_id = latest_metrics.run_id));
CREATE POLICY visible ON mlflow.logged_models FOR SELECT USING (experiment_id IN (SELECT e.experiment_id FROM mlflow.experiments e));
CREATE POLICY visible ON mlflow.artifacts FOR SELECT USING (experiment_id IN (SELECT e.experiment_id FROM mlflow.experiments e));
CREATE POLICY visible ON mlflow.artifact_parts FOR SELECT USING (EXISTS (SELECT FROM mlflow.artifacts a WHERE a.path = artifact_parts.path));
CREATE POLICY visible ON mlflow.registered_models FOR SELECT USING (pg_has_role(owner::oid, 'USAGE'));
CREATE POLICY visible ON mlflow.model_versions FOR SELECT USING (name IN (SELECT m.name FROM mlflow.registered_models m));
GRANT SELECT ON ALL TABLES IN SCHEMA mlflow TO PUBLIC;

SELECT pg_extension_config_dump(('mlflow.' || name)::regclass, '')
FROM unnest('{runs,metrics,latest_metrics,logged_models,artifacts,artifact_parts,model_versions,experiments_experiment_id_seq}'::text[]) name;
-- The OID of a dropped owner could be another role's after a restore, so such a row is dumped with OID 1, which no role has.
SELECT pg_extension_config_dump(name::regclass, format('WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles)
  UNION ALL SELECT %s, 1::pg_catalog.regrole FROM %s WHERE owner NOT IN (SELECT oid FROM pg_catalog.pg_roles)', others, name))
FROM (VALUES ('mlflow.experiments', 'experiment_id, name, artifact_location, lifecycle_stage, creation_time, last_update_time, tags'),
  ('mlflow.registered_models', 'name, description, creation_timestamp, last_updated_timestamp, last_version, aliases, tags')) t (name, others);

CREATE FUNCTION mlflow.request(endpoint text, body json DEFAULT '{}') RETURNS json LANGUAGE c STRICT AS 'MODULE_PATHNAME';
CREATE FUNCTION mlflow.write_artifact(path text, data bytea, append boolean DEFAULT false) RETURNS void LANGUAGE c STRICT AS 'MODULE_PATHNAME';
CREATE FUNCTION mlflow.read_artifact(path text) RETURNS bytea LANGUAGE sql STABLE
  RETURN (SELECT string_agg(data, '' ORDER BY start) FROM mlflow.artifact_parts p WHERE p.path = $1);
CREATE FUNCTION mlflow.import_model(project_name text, model_uri text, classes text[] DEFAULT NULL, deploy boolean DEFAULT true) RETURNS bigint
  LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION mlflow.transfer_experiment(name text, owner regrole) RETURNS void LANGUAGE c STRICT AS 'MODULE_PATHNAME';
CREATE FUNCTION mlflow.transfer_model(name text, owner regrole) RETURNS void LANGUAGE c STRICT AS 'MODULE_PATHNAME';
CREATE FUNCTION mlflow.gc() RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
