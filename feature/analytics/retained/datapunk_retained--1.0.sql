CREATE SCHEMA datapunk_retained;

-- The view is a qualified name, not a regclass: a restore creates a view that relies on a primary key only after the data.
CREATE TABLE datapunk_retained.contributions (
  view text COLLATE "C",
  id uuid DEFAULT gen_random_uuid(),
  content text NOT NULL,
  PRIMARY KEY (view, id)
);

-- The content can have rows that policies hide. Row security without policies keeps pg_read_all_data and pg_write_all_data out.
ALTER TABLE datapunk_retained.contributions ENABLE ROW LEVEL SECURITY;

SELECT pg_extension_config_dump('datapunk_retained.contributions', '');
