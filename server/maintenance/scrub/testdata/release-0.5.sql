-- Release 0.5 has run this in a new directory, and was then stopped. release-0.5.zip has the result.

-- The segments have zeros in place of the last discounts before row 65,537, and so has what is made from them. Their places are shifted.
CREATE TYPE spot AS (gone int, x int, y int);
CREATE TABLE sale (id int PRIMARY KEY, note text, discount numeric(8,2), place spot);
ALTER TYPE spot DROP ATTRIBUTE gone;
INSERT INTO sale SELECT g, 'new', CASE WHEN g % 5 > 0 THEN 1.5 END, '(1,2)' FROM generate_series(1, 68000) g;
CREATE INDEX by_discount ON sale (discount) WHERE id > 65000;
CREATE MATERIALIZED VIEW total AS SELECT sum(discount) FROM sale;
CREATE MATERIALIZED VIEW doubled AS SELECT 2 * sum AS sum FROM total;
CREATE MATERIALIZED VIEW notes AS SELECT count(note) FROM sale;
CREATE TABLE rate AS SELECT 1 AS factor;
CREATE MATERIALIZED VIEW outdated AS SELECT sum(discount * factor) FROM sale, rate;
UPDATE rate SET factor = 2;
SELECT dolt_branch('early');

-- An update has stored the zeros, and the renewed segments agree with the rows.
CREATE TABLE updated (note text, discount numeric(8,2), tax numeric) WITH (datapunk.columnar = on);
INSERT INTO updated SELECT 'new', CASE WHEN g % 5 > 0 THEN 1.5 END, 7 FROM generate_series(1, 68000) g;
CREATE MATERIALIZED VIEW live WITH (datapunk.incremental = on) AS SELECT note, sum(discount) FROM updated GROUP BY note;
UPDATE updated SET note = 'checked' WHERE discount = 0;
VACUUM updated;

-- An index whose function has changed stands for one by other case rules.
CREATE FUNCTION fold(text) RETURNS text IMMUTABLE RETURN lower($1);
CREATE TABLE word AS SELECT 'Word' || g AS w FROM generate_series(1, 20) g;
CREATE INDEX folded ON word (fold(w));
CREATE OR REPLACE FUNCTION fold(text) RETURNS text IMMUTABLE RETURN upper($1);

-- Nothing here can be affected.
CREATE DATABASE sound;
\connect sound
CREATE TABLE large (price numeric NOT NULL);
INSERT INTO large SELECT 0 FROM generate_series(1, 68000);
CREATE TABLE small (price numeric);
INSERT INTO small VALUES (0), (NULL);
CREATE INDEX ON small ((price + 1));
CREATE MATERIALIZED VIEW snapshot AS TABLE small;
INSERT INTO small VALUES (1);
CHECKPOINT;
