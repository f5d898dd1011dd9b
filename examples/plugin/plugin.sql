-- Run after: SELECT datapunk.install_plugin('example', pg_read_binary_file('/path/to/plugin.wasm'));
CREATE FUNCTION hamming(bigint, bigint) RETURNS int LANGUAGE wasm IMMUTABLE STRICT AS 'example';
CREATE FUNCTION slug(text) RETURNS text LANGUAGE wasm IMMUTABLE STRICT AS 'example';
CREATE FUNCTION words(text) RETURNS TABLE (n int, word text) LANGUAGE wasm IMMUTABLE STRICT AS 'example';
CREATE FUNCTION count_words(path text) RETURNS int LANGUAGE wasm STRICT AS 'example';
CREATE FUNCTION link_status(url text) RETURNS int LANGUAGE wasm STRICT AS 'example';
