CREATE FUNCTION pgml.load_model(project_name text, model bytea, task text DEFAULT NULL, classes text[] DEFAULT NULL, deploy boolean DEFAULT true)
  RETURNS bigint LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION pgml.load_model(project_name text, path text, task text DEFAULT NULL, classes text[] DEFAULT NULL, deploy boolean DEFAULT true)
  RETURNS bigint LANGUAGE c AS 'MODULE_PATHNAME';
