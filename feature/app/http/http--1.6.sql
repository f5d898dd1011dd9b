CREATE DOMAIN http_method AS text;
CREATE TYPE http_header AS (field varchar, value varchar);
CREATE TYPE http_request AS (method http_method, uri varchar, headers http_header[], content_type varchar, content varchar);
CREATE TYPE http_response AS (status integer, content_type varchar, headers http_header[], content varchar);

CREATE FUNCTION http_header(field varchar, value varchar) RETURNS http_header IMMUTABLE RETURN ROW(field, value)::http_header;
CREATE FUNCTION urlencode(string varchar) RETURNS text IMMUTABLE STRICT LANGUAGE C AS 'MODULE_PATHNAME', 'urlencode';

-- It takes an http_request and returns an http_response, both as JSON.
CREATE FUNCTION http_json(request json) RETURNS json STRICT LANGUAGE C AS 'MODULE_PATHNAME', 'http_json';
CREATE FUNCTION http(request http_request) RETURNS http_response RETURN json_populate_record(NULL::http_response, http_json(to_json(request)));

CREATE FUNCTION http_get(uri varchar) RETURNS http_response RETURN http(('GET', uri, NULL, NULL, NULL)::http_request);
CREATE FUNCTION http_head(uri varchar) RETURNS http_response RETURN http(('HEAD', uri, NULL, NULL, NULL)::http_request);
CREATE FUNCTION http_delete(uri varchar) RETURNS http_response RETURN http(('DELETE', uri, NULL, NULL, NULL)::http_request);
CREATE FUNCTION http_post(uri varchar, content varchar, content_type varchar) RETURNS http_response
  RETURN http(('POST', uri, NULL, content_type, content)::http_request);
CREATE FUNCTION http_put(uri varchar, content varchar, content_type varchar) RETURNS http_response
  RETURN http(('PUT', uri, NULL, content_type, content)::http_request);
CREATE FUNCTION http_patch(uri varchar, content varchar, content_type varchar) RETURNS http_response
  RETURN http(('PATCH', uri, NULL, content_type, content)::http_request);

CREATE FUNCTION http_set_curlopt(curlopt varchar, value varchar) RETURNS boolean LANGUAGE C AS 'MODULE_PATHNAME', 'http_set_curlopt';
