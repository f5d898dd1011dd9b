CREATE FUNCTION json_matches_schema(schema json, instance json) RETURNS boolean
  IMMUTABLE STRICT PARALLEL SAFE LANGUAGE C AS 'MODULE_PATHNAME', 'matches_schema';
CREATE FUNCTION jsonb_matches_schema(schema json, instance jsonb) RETURNS boolean
  IMMUTABLE STRICT PARALLEL SAFE LANGUAGE C AS 'MODULE_PATHNAME', 'matches_schema';
CREATE FUNCTION jsonschema_is_valid(schema json) RETURNS boolean
  IMMUTABLE STRICT PARALLEL SAFE LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION jsonschema_validation_errors(schema json, instance json) RETURNS text[]
  IMMUTABLE STRICT PARALLEL SAFE LANGUAGE C AS 'MODULE_PATHNAME';
