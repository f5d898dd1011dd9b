-- Digests, password hashes, ciphers and OpenPGP.

CREATE FUNCTION digest(text, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_digest' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION digest(bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_digest' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION hmac(text, text, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_hmac' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION hmac(bytea, bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_hmac' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION crypt(text, text) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_crypt' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION gen_salt(text) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_gen_salt' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION gen_salt(text, integer) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_gen_salt_rounds' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION encrypt(bytea, bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_encrypt' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION decrypt(bytea, bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_decrypt' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION encrypt_iv(bytea, bytea, bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_encrypt_iv' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION decrypt_iv(bytea, bytea, bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_decrypt_iv' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION gen_random_bytes(integer) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_random_bytes' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION gen_random_uuid() RETURNS uuid
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_random_uuid' VOLATILE PARALLEL SAFE;
CREATE FUNCTION pgp_sym_encrypt(text, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_sym_encrypt_text' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_sym_encrypt_bytea(bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_sym_encrypt_bytea' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_sym_encrypt(text, text, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_sym_encrypt_text' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_sym_encrypt_bytea(bytea, text, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_sym_encrypt_bytea' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_sym_decrypt(bytea, text) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_sym_decrypt_text' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_sym_decrypt_bytea(bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_sym_decrypt_bytea' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_sym_decrypt(bytea, text, text) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_sym_decrypt_text' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_sym_decrypt_bytea(bytea, text, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_sym_decrypt_bytea' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_encrypt(text, bytea) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_encrypt_text' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_encrypt_bytea(bytea, bytea) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_encrypt_bytea' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_encrypt(text, bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_encrypt_text' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_encrypt_bytea(bytea, bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_encrypt_bytea' VOLATILE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_decrypt(bytea, bytea) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_decrypt_text' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_decrypt_bytea(bytea, bytea) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_decrypt_bytea' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_decrypt(bytea, bytea, text) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_decrypt_text' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_decrypt_bytea(bytea, bytea, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_decrypt_bytea' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_decrypt(bytea, bytea, text, text) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_decrypt_text' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_pub_decrypt_bytea(bytea, bytea, text, text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_pub_decrypt_bytea' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_key_id(bytea) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_key_id_w' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION armor(bytea) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_armor' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION armor(bytea, text[], text[]) RETURNS text
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_armor' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION dearmor(text) RETURNS bytea
  LANGUAGE C AS 'MODULE_PATHNAME', 'pg_dearmor' IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION pgp_armor_headers(text, OUT key text, OUT value text) RETURNS SETOF record
  LANGUAGE C AS 'MODULE_PATHNAME', 'pgp_armor_headers' IMMUTABLE STRICT PARALLEL SAFE;
