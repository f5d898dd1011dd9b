-- A made-up catalog of films. A few films, people, companies and keywords are in most rows, and columns depend on each other: old films
-- have small casts, a company's films are of its country's kind.
SELECT setseed(0.5);
CREATE TABLE kind AS SELECT g AS id, (ARRAY['film', 'series', 'episode', 'short', 'game', 'documentary'])[g] AS name FROM generate_series(1, 6) g;
CREATE TABLE role AS SELECT g AS id, (ARRAY['actor', 'director', 'writer', 'producer', 'composer', 'editor', 'camera', 'costumes'])[g] AS name FROM generate_series(1, 8) g;
CREATE TABLE topic AS SELECT g AS id, (ARRAY['genre', 'language', 'budget', 'rating', 'country', 'runtime'])[g] AS name FROM generate_series(1, 6) g;
CREATE TABLE keyword AS SELECT g AS id, (ARRAY['love', 'murder', 'sequel', 'space', 'family', 'war', 'music'])[1 + g % 7] || '-' || g AS word FROM generate_series(1, 10000) g;
CREATE TABLE company AS SELECT g AS id, 'company ' || substr(md5(g::text), 1, 6) AS name,
  (ARRAY['us', 'gb', 'de', 'fr', 'jp', 'in', 'se', 'br'])[1 + (7.49 * (g / 15000.0) ^ 2 * random())::int] AS country FROM generate_series(1, 15000) g;
CREATE TABLE person AS SELECT g AS id, initcap(substr(translate(md5(g::text), '0123456789', 'rstlnmoiuk'), 1, 9)) AS name,
  CASE WHEN random() < 0.35 + g / 600000.0 THEN 'f' ELSE 'm' END AS gender, 2000 - (g / 3000 + 20 * random())::int AS born FROM generate_series(1, 200000) g;
CREATE TABLE title AS SELECT g AS id, initcap(substr(translate(md5('t' || g), '0123456789', 'rstlnm iuk'), 1, 14)) AS name,
  1 + (5.49 * random() ^ (1 + g / 40000.0))::int AS kind_id, 2025 - (g / 1500 + 8 * random())::int AS year FROM generate_series(1, 150000) g;
CREATE TABLE credit AS SELECT g AS id, t AS title_id, 1 + (t + 199999 * random() ^ 4)::int % 200000 AS person_id, 1 + (7.49 * random() ^ 3)::int AS role_id,
  CASE WHEN random() < 0.05 THEN '(voice)' WHEN random() < 0.03 THEN '(uncredited)' END AS note
  FROM (SELECT g, 1 + (149999 * random() ^ 2.5)::int AS t FROM generate_series(1, 1200000) g) x;
CREATE TABLE title_company AS SELECT g AS id, t AS title_id, 1 + (14999 * random() ^ (6 - t / 40000.0))::int AS company_id, random() < 0.3 AS produced
  FROM (SELECT g, 1 + (149999 * random() ^ 1.5)::int AS t FROM generate_series(1, 250000) g) x;
CREATE TABLE title_keyword AS SELECT g AS id, 1 + (149999 * random() ^ 2)::int AS title_id, 1 + (9999 * random() ^ 5)::int AS keyword_id FROM generate_series(1, 400000) g;
CREATE TABLE fact AS SELECT g AS id, t AS title_id, 1 + g % 6 AS topic_id,
  CASE g % 6 WHEN 0 THEN (ARRAY['drama', 'comedy', 'horror', 'action', 'western'])[1 + (4.49 * random() * t / 150000)::int]
    WHEN 1 THEN (ARRAY['english', 'german', 'french', 'japanese'])[1 + (3.49 * random() ^ 4)::int] WHEN 3 THEN to_char(2 + 7 * random(), 'FM0.0') ELSE (1000 * random())::int::text END AS value
  FROM (SELECT g, 1 + (149999 * random() ^ 1.3)::int AS t FROM generate_series(1, 600000) g) x;
DO $$
DECLARE c record;
BEGIN
  FOR c IN SELECT table_name t, column_name a FROM information_schema.columns WHERE table_schema = 'public' AND column_name ~ '(^|_)id$' ORDER BY ordinal_position LOOP
    EXECUTE format(CASE c.a WHEN 'id' THEN 'ALTER TABLE %I ADD PRIMARY KEY (%I), SET ACCESS METHOD columnar' ELSE 'CREATE INDEX ON %I (%I)' END, c.t, c.a);
  END LOOP;
END $$;
