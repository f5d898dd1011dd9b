CREATE SCHEMA datapunk_api;

CREATE TABLE datapunk_api.schemas (
  name text PRIMARY KEY, -- not an OID, so that a migration can drop and recreate the schema
  position int NOT NULL,
  deprecated timestamptz,
  sunset timestamptz,
  installation text NOT NULL -- differs in a copy of the database, which exposes nothing
);

CREATE TABLE datapunk_api.options (name text PRIMARY KEY, value jsonb NOT NULL);

-- The role of requests without credentials, and those that a token may name.
CREATE TABLE datapunk_api.roles (role regrole, anonymous boolean, PRIMARY KEY (role, anonymous));

CREATE TABLE datapunk_api.keys (
  name text PRIMARY KEY,
  role regrole NOT NULL,
  hash bytea NOT NULL UNIQUE, -- SHA-256
  qps int,
  created timestamptz NOT NULL DEFAULT now(),
  expires timestamptz,
  previous_hash bytea UNIQUE,
  previous_expires timestamptz
);

CREATE TABLE datapunk_api.usage (
  day date,
  key text, -- empty for requests without one
  service text,
  requests bigint NOT NULL,
  errors bigint NOT NULL,
  throttled bigint NOT NULL,
  PRIMARY KEY (day, key, service)
);

-- Row security without policies keeps pg_read_all_data and pg_write_all_data out.
ALTER TABLE datapunk_api.schemas ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_api.options ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_api.roles ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_api.keys ENABLE ROW LEVEL SECURITY;
ALTER TABLE datapunk_api.usage ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_api.schemas', '');
SELECT pg_extension_config_dump('datapunk_api.options', '');
SELECT pg_extension_config_dump('datapunk_api.roles', 'WHERE role IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('datapunk_api.keys', 'WHERE role IN (SELECT oid FROM pg_catalog.pg_roles)');
SELECT pg_extension_config_dump('datapunk_api.usage', '');
