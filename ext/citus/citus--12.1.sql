-- All routines run with the privileges of their caller.

CREATE FUNCTION create_distributed_table(table_name regclass, distribution_column text, distribution_type text = 'hash',
  colocate_with text = 'default', shard_count int = NULL) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
CREATE FUNCTION create_reference_table(table_name regclass) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION undistribute_table(table_name regclass, cascade_via_foreign_keys bool = false) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
CREATE FUNCTION alter_distributed_table(table_name regclass, distribution_column text = NULL, shard_count int = NULL,
  colocate_with text = NULL, cascade_to_colocated bool = NULL) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C;
