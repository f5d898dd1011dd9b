CREATE FUNCTION mqtt_fdw_handler() RETURNS fdw_handler AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION mqtt_fdw_validator(text[], oid) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FOREIGN DATA WRAPPER mqtt_fdw HANDLER mqtt_fdw_handler VALIDATOR mqtt_fdw_validator;
