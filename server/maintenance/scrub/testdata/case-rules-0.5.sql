-- Release 0.5 has run this in a new directory, and was then stopped. case-rules-0.5.zip has the result.

-- That release converted Ä to ä although LC_CTYPE is C.
CREATE DATABASE plain TEMPLATE template0 LOCALE 'C';
\connect plain
CREATE EXTENSION citext;
CREATE EXTENSION pg_trgm;
CREATE EXTENSION pg_textsearch;
CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'fired'; END$$;

-- The hashes of these keys have changed.
CREATE TABLE tagged (tags text[] COLLATE caseless PRIMARY KEY, id int GENERATED ALWAYS AS IDENTITY) PARTITION BY HASH (tags);
CREATE TABLE tagged_0 PARTITION OF tagged FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE tagged_1 (id int NOT NULL, tags text[] COLLATE caseless NOT NULL);
ALTER TABLE tagged ATTACH PARTITION tagged_1 FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO tagged SELECT ARRAY['Tag' || g] FROM generate_series(1, 200) g;
CREATE TABLE child (tags text[] COLLATE caseless REFERENCES tagged ON DELETE CASCADE);
INSERT INTO child SELECT tags FROM tagged;
CREATE TRIGGER refuse BEFORE INSERT OR UPDATE OR DELETE ON tagged FOR EACH ROW EXECUTE FUNCTION refuse();
CREATE MATERIALIZED VIEW live WITH (datapunk.incremental = on) AS SELECT count(*), sum(id) FROM tagged;

CREATE TABLE mail (addresses citext[]) PARTITION BY HASH (addresses);
CREATE TABLE mail_0 PARTITION OF mail FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE mail_1 PARTITION OF mail FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO mail SELECT ARRAY['User' || g] FROM generate_series(1, 50) g;

-- One row can move. The others have a duplicate in the default partition, no partition, a reference, or a trigger that always fires.
CREATE TABLE city (id int, name text, folded text GENERATED ALWAYS AS (lower(name)) STORED) PARTITION BY LIST (lower(name));
CREATE TABLE city_a PARTITION OF city FOR VALUES IN ('ä');
CREATE TABLE city_other PARTITION OF city (UNIQUE (id)) DEFAULT;
INSERT INTO city VALUES (1, 'Ä'), (2, 'Ä'), (2, 'b'), (3, 'ä');

CREATE TABLE lost (name text) PARTITION BY LIST (lower(name));
CREATE TABLE lost_a PARTITION OF lost FOR VALUES IN ('ä');
INSERT INTO lost VALUES ('Ä');

CREATE TABLE pinned (name text) PARTITION BY LIST (lower(name));
CREATE TABLE pinned_a PARTITION OF pinned (PRIMARY KEY (name)) FOR VALUES IN ('ä');
CREATE TABLE pinned_other PARTITION OF pinned DEFAULT;
INSERT INTO pinned VALUES ('Ä');
CREATE TABLE pin (name text REFERENCES pinned_a);
INSERT INTO pin VALUES ('Ä');

CREATE TABLE watched (name text) PARTITION BY LIST (lower(name));
CREATE TABLE watched_a PARTITION OF watched FOR VALUES IN ('ä');
CREATE TABLE watched_other PARTITION OF watched DEFAULT;
INSERT INTO watched VALUES ('Ä');
CREATE TRIGGER refuse BEFORE DELETE ON watched_a FOR EACH ROW EXECUTE FUNCTION refuse();
ALTER TABLE watched_a ENABLE ALWAYS TRIGGER refuse;

-- Generated columns and indexes. The second column is right, but has to be rounded.
CREATE TABLE note (body text, words tsvector GENERATED ALWAYS AS (to_tsvector('simple', body)) STORED,
  third numeric(5,1) GENERATED ALWAYS AS (length(body) / 3.0) STORED);
INSERT INTO note VALUES ('Ärger'), ('calm');
CREATE INDEX by_words ON note USING gin (words);
CREATE INDEX by_text ON note USING gin (to_tsvector('simple', body));
CREATE INDEX by_rank ON note USING bm25 (body) WITH (text_config = 'simple');
CREATE INDEX by_trigrams ON note USING gin (body gin_trgm_ops);
CREATE FUNCTION fold(text) RETURNS text IMMUTABLE RETURN lower($1);
CREATE TABLE custom (name text, folded text GENERATED ALWAYS AS (fold(name)) STORED);
INSERT INTO custom VALUES ('Ä');
CHECKPOINT;
