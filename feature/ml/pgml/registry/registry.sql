-- There are no foreign keys, because pg_restore --jobs loads these tables in any order.
CREATE TABLE pgml.projects (
  id bigserial PRIMARY KEY,
  name text NOT NULL UNIQUE,
  task text NOT NULL,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  updated_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  owner regrole NOT NULL
);

CREATE TABLE pgml.grants (
  project_id bigint,
  grantee regrole, -- null is PUBLIC
  privilege text CHECK (privilege IN ('predict', 'manage')),
  UNIQUE NULLS NOT DISTINCT (project_id, grantee, privilege)
);

CREATE TABLE pgml.snapshots (
  id bigserial PRIMARY KEY,
  relation_name text NOT NULL,
  y_column_name text[],
  test_size real NOT NULL,
  test_sampling text NOT NULL,
  status text NOT NULL DEFAULT 'successful',
  columns jsonb,
  analysis jsonb,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  updated_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  materialized boolean NOT NULL DEFAULT false,
  project_id bigint NOT NULL
);

CREATE TABLE pgml.models (
  id bigserial PRIMARY KEY,
  project_id bigint NOT NULL,
  snapshot_id bigint, -- null if it was imported
  num_features int NOT NULL,
  algorithm text NOT NULL,
  runtime text NOT NULL DEFAULT 'native',
  hyperparams jsonb NOT NULL,
  status text NOT NULL DEFAULT 'successful',
  metrics jsonb,
  search text,
  search_params jsonb NOT NULL,
  search_args jsonb NOT NULL,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  updated_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  score float8, -- higher is better
  digest text NOT NULL -- SHA-256 of its file
);
CREATE INDEX ON pgml.models (project_id);

CREATE TABLE pgml.files (model_id bigint, part int, data bytea NOT NULL, PRIMARY KEY (model_id, part));

CREATE TABLE pgml.deployments (
  id bigserial PRIMARY KEY,
  project_id bigint NOT NULL,
  model_id bigint NOT NULL,
  strategy text NOT NULL,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  deployed_by text NOT NULL
);
CREATE INDEX ON pgml.deployments (project_id, id);

-- Only functions write these tables. Metrics and snapshots contain values of the training data.
CREATE FUNCTION pgml.has_project_privilege(project_id bigint, privilege text) RETURNS boolean LANGUAGE c STABLE STRICT AS 'MODULE_PATHNAME';
ALTER TABLE pgml.projects ENABLE ROW LEVEL SECURITY;
ALTER TABLE pgml.grants ENABLE ROW LEVEL SECURITY;
ALTER TABLE pgml.snapshots ENABLE ROW LEVEL SECURITY;
ALTER TABLE pgml.models ENABLE ROW LEVEL SECURITY;
ALTER TABLE pgml.files ENABLE ROW LEVEL SECURITY;
ALTER TABLE pgml.deployments ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON pgml.projects FOR SELECT USING (pgml.has_project_privilege(id, 'predict'));
CREATE POLICY visible ON pgml.grants FOR SELECT USING (pgml.has_project_privilege(project_id, 'manage'));
CREATE POLICY visible ON pgml.snapshots FOR SELECT USING (pgml.has_project_privilege(project_id, 'manage'));
CREATE POLICY visible ON pgml.models FOR SELECT USING (pgml.has_project_privilege(project_id, 'manage'));
CREATE POLICY visible ON pgml.deployments FOR SELECT USING (pgml.has_project_privilege(project_id, 'manage'));

CREATE VIEW pgml.deployed_models WITH (security_invoker) AS
  SELECT DISTINCT ON (p.name) m.id, p.name, p.task, m.algorithm, m.runtime, d.created_at AS deployed_at
  FROM pgml.deployments d JOIN pgml.models m ON m.id = d.model_id JOIN pgml.projects p ON p.id = d.project_id ORDER BY p.name, d.id DESC;

CREATE VIEW pgml.trained_models WITH (security_invoker) AS
  SELECT m.id, p.name, p.task, m.algorithm, m.runtime, m.created_at, s.test_sampling, s.test_size, m.id IN (SELECT id FROM pgml.deployed_models) AS deployed
  FROM pgml.models m JOIN pgml.projects p ON p.id = m.project_id LEFT JOIN pgml.snapshots s ON s.id = m.snapshot_id ORDER BY m.id DESC;

CREATE VIEW pgml.overview WITH (security_invoker) AS
  SELECT p.name, d.created_at AS deployed_at, p.task, m.algorithm, m.runtime, s.relation_name, s.y_column_name, s.test_sampling, s.test_size
  FROM pgml.deployments d JOIN pgml.models m ON m.id = d.model_id JOIN pgml.projects p ON p.id = d.project_id
    LEFT JOIN pgml.snapshots s ON s.id = m.snapshot_id ORDER BY d.id DESC;

GRANT SELECT ON pgml.projects, pgml.grants, pgml.snapshots, pgml.models, pgml.deployments, pgml.deployed_models, pgml.trained_models, pgml.overview TO PUBLIC;

SELECT pg_extension_config_dump(('pgml.' || name)::regclass, '')
FROM unnest('{snapshots,models,files,deployments,projects_id_seq,snapshots_id_seq,models_id_seq,deployments_id_seq}'::text[]) name;
-- The OID of a dropped owner could be another role's after a restore, so such a project is dumped with OID 1, which no role has.
SELECT pg_extension_config_dump('pgml.projects', 'WHERE owner IN (SELECT oid FROM pg_catalog.pg_roles)
  UNION ALL SELECT id, name, task, created_at, updated_at, 1::pg_catalog.regrole FROM pgml.projects WHERE owner NOT IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('pgml.grants', 'WHERE grantee IS NULL OR grantee IN (SELECT oid FROM pg_catalog.pg_roles)');

CREATE FUNCTION pgml.deploy(project_name text, strategy text, algorithm text DEFAULT NULL) RETURNS TABLE (project text, strategy text, algorithm text)
  LANGUAGE c AS 'MODULE_PATHNAME', 'deploy_by_strategy';
CREATE FUNCTION pgml.deploy(model_id bigint) RETURNS TABLE (project text, strategy text, algorithm text) LANGUAGE c AS 'MODULE_PATHNAME', 'deploy_model';
CREATE FUNCTION pgml.drop_model(model_id bigint) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.drop_project(project_name text) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.grant_project(project_name text, role_name text, privilege text DEFAULT 'predict') RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.revoke_project(project_name text, role_name text) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.transfer_project(project_name text, role_name text) RETURNS void LANGUAGE c AS 'MODULE_PATHNAME';
