-- Values of these domains become typed arrays.
CREATE DOMAIN plv8_int2array AS int2[];
CREATE DOMAIN plv8_int4array AS int4[];
CREATE DOMAIN plv8_int8array AS int8[];
CREATE DOMAIN plv8_float4array AS float4[];
CREATE DOMAIN plv8_float8array AS float8[];

CREATE FUNCTION plv8_version() RETURNS text LANGUAGE sql RETURN '3.2.2';
CREATE FUNCTION plv8_reset() RETURNS void LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION plv8_info() RETURNS json LANGUAGE C AS 'MODULE_PATHNAME';
