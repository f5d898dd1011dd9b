CREATE FUNCTION sqlite_fdw_handler() RETURNS fdw_handler AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION sqlite_fdw_validator(text[], oid) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FOREIGN DATA WRAPPER sqlite_fdw HANDLER sqlite_fdw_handler VALIDATOR sqlite_fdw_validator;
