CREATE SCHEMA schema_registry;

-- A row outlives its versions, so that its id is never given to another schema.
CREATE TABLE schema_registry.schemas (
  id integer PRIMARY KEY,
  schema_type text NOT NULL,
  schema text NOT NULL,
  refs jsonb NOT NULL,
  fingerprint text NOT NULL
);
CREATE INDEX ON schema_registry.schemas (fingerprint);

CREATE TABLE schema_registry.versions (
  subject text,
  version integer,
  id integer NOT NULL REFERENCES schema_registry.schemas,
  deleted boolean NOT NULL DEFAULT false,
  PRIMARY KEY (subject, version)
);
CREATE INDEX ON schema_registry.versions (id);

-- name is compatibility or mode. The empty subject has the defaults.
CREATE TABLE schema_registry.settings (
  subject text,
  name text,
  value text NOT NULL,
  PRIMARY KEY (subject, name)
);

SELECT pg_extension_config_dump(('schema_registry.' || name)::regclass, '') FROM unnest('{schemas, versions, settings}'::text[]) name;

CREATE FUNCTION schema_registry.register(subject text, schema text, schema_type text DEFAULT 'AVRO', refs jsonb DEFAULT '[]')
  RETURNS integer STRICT LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION schema_registry.check_compatibility(subject text, schema text, schema_type text DEFAULT 'AVRO', refs jsonb DEFAULT '[]')
  RETURNS TABLE (version integer, direction text, field text, rule text, message text) STRICT LANGUAGE C AS 'MODULE_PATHNAME';
