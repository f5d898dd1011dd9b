-- Embeddings of :dims dimensions around 50 centres. Hashes make them equal on both servers.
CREATE EXTENSION vector;
CREATE TABLE sample (id int PRIMARY KEY, v vector(:dims));
INSERT INTO sample
SELECT g, ARRAY(SELECT (hashint4(-(g % 50 * :dims + i))::float8 + hashint4(g * :dims + i) / 2) / 2 ^ 31 FROM generate_series(1, :dims) i)
FROM generate_series(1, 20200) g;
CREATE TABLE question (LIKE sample INCLUDING ALL);
INSERT INTO question SELECT id - 20000, v FROM sample WHERE id > 20000;
CREATE TABLE document (LIKE sample INCLUDING ALL);
INSERT INTO document SELECT * FROM sample WHERE id <= 8000;
CREATE INDEX ON document USING hnsw (v vector_cosine_ops);
VACUUM ANALYZE question, document;

-- The share of the ten nearest rows that the index finds. Adding 0 keeps it from being used.
CREATE VIEW recall AS
SELECT count(*) / 200.0 AS recall FROM question q, LATERAL (
  (SELECT id FROM document ORDER BY v <=> q.v LIMIT 10) INTERSECT (SELECT id FROM document ORDER BY (v <=> q.v) + 0 LIMIT 10)) found
WHERE q.id <= 20;
