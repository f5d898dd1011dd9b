-- The server queries these objects as a superuser, so nobody else may be able to replace them.
DO $$ BEGIN
  IF NOT (SELECT rolsuper FROM pg_catalog.pg_namespace JOIN pg_catalog.pg_roles r ON r.oid = nspowner WHERE nspname = 'vault') THEN
    RAISE insufficient_privilege USING MESSAGE = 'schema "vault" must be owned by a superuser';
  END IF;
END $$;
GRANT USAGE ON SCHEMA vault TO PUBLIC;

CREATE TABLE vault.keys (
  id uuid PRIMARY KEY,
  name text UNIQUE,
  root_key_id text,
  wrapped bytea, -- null once it is destroyed
  created_at timestamptz NOT NULL DEFAULT now()
);

CREATE TABLE vault.secrets (
  id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  name text UNIQUE,
  description text NOT NULL DEFAULT '',
  secret text NOT NULL CONSTRAINT written_by_vault_functions CHECK (secret LIKE 'vault:1:%'),
  key_id uuid,
  nonce bytea,
  created_at timestamptz NOT NULL DEFAULT now(),
  updated_at timestamptz NOT NULL DEFAULT now()
);

CREATE TABLE vault.key_grants (key_id uuid REFERENCES vault.keys ON DELETE CASCADE, grantee regrole, PRIMARY KEY (key_id, grantee));
CREATE TABLE vault.secret_grants (secret_id uuid REFERENCES vault.secrets ON DELETE CASCADE, grantee regrole, PRIMARY KEY (secret_id, grantee));

-- Row security without policies keeps pg_write_all_data out.
ALTER TABLE vault.keys ENABLE ROW LEVEL SECURITY;
ALTER TABLE vault.key_grants ENABLE ROW LEVEL SECURITY;
ALTER TABLE vault.secret_grants ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('vault.keys', '');
SELECT pg_extension_config_dump('vault.secrets', '');
SELECT pg_extension_config_dump('vault.key_grants', 'WHERE grantee IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('vault.secret_grants', 'WHERE grantee IN (SELECT oid FROM pg_catalog.pg_roles)');

CREATE FUNCTION vault.create_secret(new_secret text, new_name text DEFAULT NULL, new_description text DEFAULT '', new_key_id uuid DEFAULT NULL)
RETURNS uuid AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION vault.update_secret(secret_id uuid, new_secret text DEFAULT NULL, new_name text DEFAULT NULL, new_description text DEFAULT NULL,
  new_key_id uuid DEFAULT NULL) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION vault.grant_secret(name text, grantee regrole) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION vault.revoke_secret(name text, grantee regrole) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION vault.create_key(name text DEFAULT NULL) RETURNS uuid AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION vault.destroy_key(key text) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION vault.grant_key(key text, grantee regrole) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION vault.revoke_key(key text, grantee regrole) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION vault.rotate_root_key() RETURNS bigint AS 'MODULE_PATHNAME' LANGUAGE C;
REVOKE ALL ON FUNCTION vault.create_secret, vault.update_secret, vault.grant_secret, vault.revoke_secret, vault.create_key, vault.destroy_key,
  vault.grant_key, vault.revoke_key, vault.rotate_root_key FROM PUBLIC;

-- These check privileges themselves.
CREATE FUNCTION vault.open_secret(secret text, id uuid, nonce bytea) RETURNS text AS 'MODULE_PATHNAME' LANGUAGE C STABLE STRICT;
CREATE FUNCTION vault.decrypt(text) RETURNS text AS 'MODULE_PATHNAME' LANGUAGE C STABLE;
CREATE FUNCTION vault.decrypt(bytea) RETURNS bytea AS 'MODULE_PATHNAME' LANGUAGE C STABLE;
CREATE FUNCTION vault.decrypt(text, VARIADIC "any") RETURNS text AS 'MODULE_PATHNAME' LANGUAGE C STABLE;
CREATE FUNCTION vault.decrypt(bytea, VARIADIC "any") RETURNS bytea AS 'MODULE_PATHNAME' LANGUAGE C STABLE;
CREATE FUNCTION vault.encrypt(value text, key text) RETURNS text AS 'MODULE_PATHNAME' LANGUAGE C STABLE STRICT;
CREATE FUNCTION vault.encrypt(value bytea, key text) RETURNS bytea AS 'MODULE_PATHNAME' LANGUAGE C STABLE STRICT;
CREATE FUNCTION vault.is_encrypted(text) RETURNS boolean AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vault.is_encrypted(bytea) RETURNS boolean AS 'MODULE_PATHNAME' LANGUAGE C IMMUTABLE STRICT PARALLEL SAFE;
CREATE FUNCTION vault.seal_row() RETURNS trigger AS 'MODULE_PATHNAME' LANGUAGE C;

CREATE VIEW vault.decrypted_secrets AS
SELECT id, name, description, secret, vault.open_secret(secret, id, nonce) AS decrypted_secret, key_id, nonce, created_at, updated_at FROM vault.secrets;
