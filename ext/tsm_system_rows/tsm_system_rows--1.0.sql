-- TABLESAMPLE system_rows (n): so many rows of a table.

CREATE FUNCTION system_rows(internal) RETURNS tsm_handler LANGUAGE C AS 'MODULE_PATHNAME', 'tsm_system_rows_handler' STRICT;
