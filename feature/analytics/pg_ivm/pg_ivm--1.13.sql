CREATE SCHEMA pgivm;
GRANT USAGE ON SCHEMA pgivm TO PUBLIC;

CREATE VIEW pgivm.pg_ivm_immv AS
SELECT view AS immvrelid, pg_get_viewdef(view) AS viewdef, state <> 'unpopulated' AS ispopulated FROM pg_datapunk.incremental_views;
GRANT SELECT ON pgivm.pg_ivm_immv TO PUBLIC;

CREATE FUNCTION pgivm.create_immv(text, text) RETURNS bigint LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'create_immv';
CREATE FUNCTION pgivm.refresh_immv(text, boolean) RETURNS bigint LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'refresh_immv';
CREATE FUNCTION pgivm.get_immv_def(immvrelid regclass) RETURNS text STRICT
  RETURN (SELECT left(viewdef, -1) FROM pgivm.pg_ivm_immv v WHERE v.immvrelid = $1);

-- Windows of event time. Each function returns the start of a window.
CREATE FUNCTION pgivm.tumble(at timestamptz, size interval) RETURNS timestamptz IMMUTABLE PARALLEL SAFE RETURN date_bin(size, at, '1970-01-01 00:00+00');

CREATE FUNCTION pgivm.hop(at timestamptz, slide interval, size interval) RETURNS SETOF timestamptz IMMUTABLE PARALLEL SAFE ROWS 5
  LANGUAGE sql AS $$
    SELECT start AT TIME ZONE 'UTC' FROM pg_catalog.generate_series(pgivm.tumble($1, $2) AT TIME ZONE 'UTC', $1 AT TIME ZONE 'UTC' - $3 + interval '1 us', -$2) start
  $$;

-- The state has the start of the session and its last event.
CREATE FUNCTION pgivm.session_step(state timestamptz[], at timestamptz, gap interval) RETURNS timestamptz[] IMMUTABLE PARALLEL SAFE
  RETURN ARRAY[CASE WHEN at - state[2] <= gap THEN state[1] ELSE at END, at];
CREATE FUNCTION pgivm.session_final(state timestamptz[]) RETURNS timestamptz IMMUTABLE PARALLEL SAFE RETURN state[1];
CREATE AGGREGATE pgivm.session(at timestamptz, gap interval) (SFUNC = pgivm.session_step, STYPE = timestamptz[], FINALFUNC = pgivm.session_final);
