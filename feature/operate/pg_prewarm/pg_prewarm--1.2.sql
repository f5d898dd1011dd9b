-- Relations read into memory before they are needed.

CREATE FUNCTION pg_prewarm(regclass, mode text DEFAULT 'buffer', fork text DEFAULT 'main', first_block int8 DEFAULT NULL, last_block int8 DEFAULT NULL)
  RETURNS int8 LANGUAGE C AS 'MODULE_PATHNAME' PARALLEL SAFE;
CREATE FUNCTION autoprewarm_start_worker() RETURNS void LANGUAGE C AS 'MODULE_PATHNAME' STRICT;
CREATE FUNCTION autoprewarm_dump_now() RETURNS int8 LANGUAGE C AS 'MODULE_PATHNAME' STRICT;
