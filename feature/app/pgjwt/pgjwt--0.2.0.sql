CREATE FUNCTION url_encode(data bytea) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION url_decode(data text) RETURNS bytea IMMUTABLE STRICT PARALLEL SAFE LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION algorithm_sign(signables text, secret text, algorithm text) RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION sign(payload json, secret text, algorithm text DEFAULT 'HS256') RETURNS text IMMUTABLE STRICT PARALLEL SAFE LANGUAGE c AS 'MODULE_PATHNAME';
CREATE FUNCTION try_cast_double(inp text) RETURNS double precision IMMUTABLE STRICT PARALLEL SAFE LANGUAGE c AS 'MODULE_PATHNAME';

-- It is stable, since a token expires. Signatures are compared by their hashes, so that the time taken reveals no prefix.
CREATE FUNCTION verify(token text, secret text, algorithm text DEFAULT 'HS256') RETURNS TABLE (header json, payload json, valid boolean)
  STABLE PARALLEL SAFE LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  SELECT convert_from(@extschema@.url_decode(part[1]), 'UTF8')::json, claims,
    sha256(convert_to(part[3], 'UTF8')) = sha256(convert_to(@extschema@.algorithm_sign(part[1] || '.' || part[2], secret, algorithm), 'UTF8'))
      AND coalesce(@extschema@.try_cast_double(claims ->> 'nbf') <= date_part('epoch', now()), true)
      AND coalesce(nullif(@extschema@.try_cast_double(claims ->> 'exp'), 'NaN') > date_part('epoch', now()), @extschema@.try_cast_double(claims ->> 'exp') IS NULL)
  FROM string_to_array(token, '.') part, CAST(convert_from(@extschema@.url_decode(part[2]), 'UTF8') AS json) claims
$$;
