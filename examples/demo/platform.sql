-- What PostgreSQL alone cannot do. Runs after demo.sql and the import of reviews.csv.
\set ON_ERROR_STOP on
\set QUIET on
\pset footer off
SET client_min_messages = warning;
\echo
\echo '== A live view: it follows each change, without REFRESH =='
\set ECHO queries
CREATE MATERIALIZED VIEW ratings WITH (datapunk.incremental = on) AS
  SELECT product, count(*) AS reviews, round(avg(stars), 2) AS stars FROM reviews GROUP BY product;
SELECT * FROM ratings WHERE product = 1;
INSERT INTO reviews VALUES (1, '2025-03-01', 5, 'The new model is much better');
SELECT * FROM ratings WHERE product = 1;

\echo '== A search, ranked by BM25 =='
CREATE EXTENSION pg_textsearch;
CREATE INDEX review_text ON reviews USING bm25 (body) WITH (text_config = 'english');
SELECT product, bm25_snippet(body, 'charging batteries', 'review_text') AS review
  FROM reviews ORDER BY body <@> 'charging batteries' LIMIT 3;

\echo '== A branch: change a copy-on-write copy of the database, review the change, and merge it =='
SELECT dolt_branch('sale');
\echo 'In the database postgres/sale:'
\c postgres/sale
UPDATE products SET price = price / 2 WHERE id <= 2;
\echo 'Back in postgres:'
\c postgres
SELECT to_name, from_price, to_price, diff_type FROM dolt_diff('main...sale', 'products');
SELECT conflicts FROM dolt_merge('sale');
SELECT name, price FROM products WHERE id <= 2;
