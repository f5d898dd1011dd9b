CREATE FUNCTION kafka_fdw_handler() RETURNS fdw_handler AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION kafka_fdw_validator(text[], oid) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FOREIGN DATA WRAPPER kafka_fdw HANDLER kafka_fdw_handler VALIDATOR kafka_fdw_validator;
