CREATE TABLE sale (id int PRIMARY KEY, amount int) WITH (datapunk.columnar = on);
INSERT INTO sale SELECT g, g % 1000 FROM generate_series(1, 20000) g;
VACUUM ANALYZE sale;
EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF) SELECT id, count(*) FROM sale WHERE amount > (SELECT 1000) GROUP BY id;
