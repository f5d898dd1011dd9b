CREATE FUNCTION mongo_fdw_handler() RETURNS fdw_handler AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION mongo_fdw_validator(text[], oid) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FOREIGN DATA WRAPPER mongo_fdw HANDLER mongo_fdw_handler VALIDATOR mongo_fdw_validator;
