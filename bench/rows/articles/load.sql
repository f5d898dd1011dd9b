-- Each row has 100 kB of text beside its small columns.
CREATE TABLE articles (id int PRIMARY KEY, title text NOT NULL, body text NOT NULL, views int NOT NULL);
INSERT INTO articles
SELECT i, 'Article ' || i, substr(corpus, 1 + i * 97, 100000), 0
FROM generate_series(1, 1000) i,
     (SELECT string_agg(left(md5((n::bigint * n % 4001)::text), 3 + n % 7), ' ' ORDER BY n) FROM generate_series(1, 30000) n) c (corpus);
