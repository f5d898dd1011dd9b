CREATE FUNCTION pgml.train(
  project_name text, task text DEFAULT NULL, relation_name text DEFAULT NULL, y_column_name text DEFAULT NULL,
  algorithm text DEFAULT 'linear', hyperparams jsonb DEFAULT '{}',
  search text DEFAULT NULL, search_params jsonb DEFAULT '{}', search_args jsonb DEFAULT '{}',
  test_size real DEFAULT 0.25, test_sampling text DEFAULT 'stratified', runtime text DEFAULT NULL,
  automatic_deploy boolean DEFAULT true, materialize_snapshot boolean DEFAULT false, preprocess jsonb DEFAULT '{}'
) RETURNS TABLE (project text, task text, algorithm text, deployed boolean) LANGUAGE c ROWS 1 AS 'MODULE_PATHNAME';

CREATE FUNCTION pgml.feature_importance(project_name text) RETURNS TABLE (feature text, importance float8)
  LANGUAGE c STABLE STRICT AS 'MODULE_PATHNAME', 'project_importance';
CREATE FUNCTION pgml.feature_importance(model_id bigint) RETURNS TABLE (feature text, importance float8)
  LANGUAGE c STABLE STRICT AS 'MODULE_PATHNAME', 'model_importance';

CREATE FUNCTION pgml.training_progress() RETURNS TABLE (pid int, project text, algorithm text, started_at timestamptz, phase text, rows_read bigint,
  fits_done bigint, fits_total bigint, iterations_done bigint, iterations_total bigint) LANGUAGE c AS 'MODULE_PATHNAME';
CREATE VIEW pgml.training_progress AS SELECT * FROM pgml.training_progress();
GRANT SELECT ON pgml.training_progress TO PUBLIC;
