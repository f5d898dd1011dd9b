-- :points scattered points, and 2,500 star-shaped zones of 100 vertices. The hash makes the data equal on both servers.
CREATE EXTENSION IF NOT EXISTS postgis;
CREATE TABLE place (id int PRIMARY KEY, geom geometry(Point, 4326), geog geography(Point));
INSERT INTO place SELECT i, p, p
FROM generate_series(1, :points) i, ST_Point(5 * (hashint4(i) / 2 ^ 31), 45 + 5 * (hashint4(-i) / 2 ^ 31), 4326) p;
CREATE TABLE zone (id int PRIMARY KEY, geom geometry(Polygon, 4326));
INSERT INTO zone SELECT i, ST_MakePolygon(ST_MakeLine(ST_Point(i % 50 * 0.2 - 4.9 + r * cos(a), i / 50 * 0.2 + 40.1 + r * sin(a), 4326) ORDER BY k))
FROM generate_series(0, 2499) i, (SELECT k, k % 100 * pi() / 50 AS a, 0.1 - k % 4 * 0.005 AS r FROM generate_series(0, 100) k) v GROUP BY i;
CREATE INDEX ON place USING gist (geom);
CREATE INDEX ON place USING gist (geog);
CREATE INDEX ON zone USING gist (geom);
VACUUM ANALYZE place, zone;
