\set x random(-5000, 5000) / 1000.0
\set y random(40000, 50000) / 1000.0
SELECT id FROM place ORDER BY geom <-> ST_Point(:x, :y, 4326) LIMIT 10;
