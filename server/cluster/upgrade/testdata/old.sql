CREATE DATABASE words;
\c words
CREATE COLLATION mine FROM "C";
CREATE FUNCTION folded(text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN lower($1); END';
CREATE TABLE word (w text COLLATE "C");
CREATE UNIQUE INDEX word_folded ON word (folded(w));
INSERT INTO word VALUES ('É');
