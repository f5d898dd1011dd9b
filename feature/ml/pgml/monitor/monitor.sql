
-- The prediction log is not dumped.
CREATE TABLE pgml.predictions (
  project_id bigint,
  id bigint GENERATED ALWAYS AS IDENTITY,
  model_id bigint NOT NULL,
  key text,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  features jsonb NOT NULL, -- an array of the values that the model read
  prediction text,
  probability float8, -- of the predicted class, if there are two
  actual text,
  PRIMARY KEY (project_id, id)
);
CREATE INDEX ON pgml.predictions (project_id, key, id) WHERE key IS NOT NULL;
ALTER TABLE pgml.predictions ENABLE ROW LEVEL SECURITY;
CREATE POLICY visible ON pgml.predictions FOR SELECT USING (project_id IN (SELECT id FROM pgml.projects WHERE pgml.has_project_privilege(id, 'manage')));
GRANT SELECT ON pgml.predictions TO PUBLIC;

CREATE FUNCTION pgml.log_prediction(project_name text, features "any", key text DEFAULT NULL) RETURNS text LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.log_actual(project_name text, key text, actual text) RETURNS bigint LANGUAGE c STRICT AS 'MODULE_PATHNAME';

CREATE FUNCTION pgml.drift(project_name text, span interval DEFAULT '1 day')
  RETURNS TABLE (feature text, predictions bigint, missing float8, psi float8, ks float8, drifted boolean) LANGUAGE c STRICT AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.accuracy(project_name text, span interval DEFAULT '1 day', bucket interval DEFAULT NULL)
  RETURNS TABLE (period timestamptz, model_id bigint, predictions bigint, labelled bigint, accuracy float8, roc_auc float8, mae float8, r2 float8)
  LANGUAGE c AS 'MODULE_PATHNAME';

CREATE FUNCTION pgml.create_alert(project_name text, span interval DEFAULT '1 day', min_score float8 DEFAULT NULL, notify text DEFAULT NULL)
  RETURNS text LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.create_pipeline(project_name text, schedule interval DEFAULT '1 day', drift_span interval DEFAULT NULL, min_score float8 DEFAULT NULL,
  prepare text DEFAULT NULL, timeout interval DEFAULT '1 hour') RETURNS text LANGUAGE c AS 'MODULE_PATHNAME';
