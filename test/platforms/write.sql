-- A directory whose keys and encodings depend on floats and hashes.
CREATE EXTENSION vector;
CREATE EXTENSION postgis;
CREATE EXTENSION cube;
CREATE TABLE t (id int PRIMARY KEY, x float8, y float8, price float8, name text, p geometry, v vector(70));
CREATE FUNCTION made(low int, high int) RETURNS SETOF t LANGUAGE sql AS $$
  SELECT i, sin(i) * 9, cos(i) * 40, i % 1000 / 100::float8, md5(i::text), ST_SetSRID(ST_MakePoint(12 + sin(i) * 3, cos(i) * 60), 4326),
    (SELECT array_agg(sin(i * j)) FROM generate_series(1, 70) j)::vector
  FROM generate_series(low, high) i $$;
INSERT INTO t SELECT * FROM made(1, 300);
CREATE INDEX t_sum ON t ((x * y + price));
CREATE INDEX t_exp ON t (exp(x), ln(abs(y)), power(abs(x), y), tan(x), cbrt(y));
CREATE INDEX t_special ON t (sinh(x), tanh(x), erfc(x), gamma(y), asinh(y), sind(y));
CREATE INDEX t_point ON t ((point(x, y) <-> point(y, price)));
CREATE INDEX t_map ON t (ST_X(ST_Transform(p, 32633)), ST_Distance(p::geography, 'POINT(1 2)'::geography));
CREATE INDEX t_norm ON t (vector_norm(v), l2_distance(v, v * v));
CREATE INDEX t_hash ON t USING hash (x);
CREATE INDEX t_near ON t USING hnsw (v vector_l2_ops);
CREATE INDEX t_lists ON t USING ivfflat (v vector_cosine_ops) WITH (lists = 4);
-- x86-64 and arm64 give a new NaN different bits, which entries of indexes keep.
CREATE TABLE undefined AS SELECT 'Infinity'::float8 AS x, 'Infinity'::float4 AS y, '[0,0]'::vector AS v;
CREATE INDEX ON undefined ((x - x), (y * 0::float4), (v <=> v), ST_MakePoint(x / x, 1));
CREATE INDEX ON undefined (cube_enlarge(cube(x), x, 1), (cube(x) <-> cube(x)), ST_MakeLine(ST_MakePoint(x - x, 1), 'POINT(2.1 2)'::geometry));
CREATE INDEX ON undefined USING gist ((point(x, 0) * point(x, 0)));
CREATE TABLE wide USING columnar AS SELECT i AS id, sin(i) AS x, i % 1000 / 100::float8 AS price, (i % 7)::text AS name FROM generate_series(1, 20000) i;
CREATE TABLE parts (x float8, name text) PARTITION BY HASH (x, name);
CREATE TABLE part0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE part1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO parts SELECT x, name FROM t;
VACUUM ANALYZE;
