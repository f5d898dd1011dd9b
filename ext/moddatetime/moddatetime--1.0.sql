-- A trigger that notes when a row was last updated.

CREATE FUNCTION moddatetime() RETURNS trigger LANGUAGE C AS 'MODULE_PATHNAME';
