-- 1,200 towns in clusters of different sizes all over the world, 900 airports near them, and 200 regions of 200 vertices.
CREATE EXTENSION postgis;
CREATE FUNCTION noise(int) RETURNS float8 IMMUTABLE RETURN hashint4($1) / 2 ^ 31;
CREATE TABLE town (id int PRIMARY KEY, name text, geom geometry(Point, 4326), geog geography(Point));
CREATE TABLE airport (LIKE town INCLUDING ALL);
CREATE VIEW site AS SELECT i, md5(i::text), p, p::geography AS g
FROM generate_series(1, 2100) i, ST_Point(155 * noise(i % 40) + (1 + i % 20) * noise(i + 100), 55 * noise(i % 40 + 50) + (1 + i % 20) * noise(-i), 4326) p;
INSERT INTO town SELECT * FROM site WHERE i <= 1200;
INSERT INTO airport SELECT * FROM site WHERE i > 1200;
CREATE TABLE region (id int PRIMARY KEY, geom geometry(Polygon, 4326));
INSERT INTO region SELECT i, ST_MakePolygon(ST_MakeLine(ST_Point(i % 20 * 17 - 165 + r * cos(a), i / 20 * 14 - 65 + r * sin(a), 4326) ORDER BY k))
FROM generate_series(0, 199) i, generate_series(0, 200) k, LATERAL (SELECT k % 200 * pi() / 100 AS a, 1 + i % 7 - k % 4 * 0.1 AS r) v GROUP BY i;
CREATE INDEX ON town USING gist (geom);
CREATE INDEX ON town USING gist (geog);
CREATE INDEX ON airport USING gist (geom);
CREATE INDEX ON airport USING gist (geog);
CREATE INDEX ON region USING gist (geom);
VACUUM ANALYZE town, airport, region;
