CREATE SCHEMA datapunk_volume;

CREATE TABLE datapunk_volume.volumes (
  volume regclass PRIMARY KEY,
  size bigint NOT NULL,
  generation bigint NOT NULL DEFAULT 1 -- of new writes
);

CREATE TABLE datapunk_volume.snapshots (
  volume regclass,
  name text,
  size bigint NOT NULL,
  generation bigint NOT NULL,
  created timestamptz NOT NULL DEFAULT clock_timestamp(),
  PRIMARY KEY (volume, name)
);

-- Keys are not dumped, and are not valid in a copy of the database.
CREATE TABLE datapunk_volume.keys (
  hash bytea PRIMARY KEY, -- SHA-256
  database oid NOT NULL,
  volume regclass NOT NULL,
  role regrole NOT NULL,
  snapshot bigint, -- its generation
  read_only boolean NOT NULL
);

-- Row security without policies keeps pg_write_all_data from making keys for other roles.
ALTER TABLE datapunk_volume.keys ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_volume.volumes', 'WHERE volume IN (SELECT oid FROM pg_catalog.pg_class)');
SELECT pg_extension_config_dump('datapunk_volume.snapshots', 'WHERE volume IN (SELECT oid FROM pg_catalog.pg_class)');
