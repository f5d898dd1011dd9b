CREATE SCHEMA datapunk_topic;

CREATE TABLE datapunk_topic.topics (topic regclass PRIMARY KEY, retention interval NOT NULL, max_messages bigint NOT NULL);

-- A partition has the offsets after expired, up to head.
CREATE TABLE datapunk_topic.partitions (
  topic regclass,
  partition int,
  head bigint NOT NULL DEFAULT 0,
  expired bigint NOT NULL DEFAULT 0,
  PRIMARY KEY (topic, partition)
);

CREATE TABLE datapunk_topic.groups (
  topic regclass,
  name text,
  partition int,
  owner regrole NOT NULL,
  consumed bigint NOT NULL,
  last_read timestamptz,
  PRIMARY KEY (topic, name, partition)
);

SELECT pg_extension_config_dump(('datapunk_topic.' || name)::regclass, 'WHERE topic IN (SELECT oid FROM pg_catalog.pg_class)')
FROM unnest('{topics,partitions,groups}'::text[]) name;

-- The job runs as a topic's owner. Row security without policies keeps pg_write_all_data from declaring any table a topic.
ALTER TABLE datapunk_topic.topics ENABLE ROW LEVEL SECURITY;
