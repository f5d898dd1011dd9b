-- A trigger that notes who wrote a row.

CREATE FUNCTION insert_username() RETURNS trigger LANGUAGE C AS 'MODULE_PATHNAME';
