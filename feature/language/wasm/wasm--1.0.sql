-- Each plugin is stored as a function in this schema, so that pg_dump restores it before any data.
CREATE SCHEMA datapunk_plugins;
