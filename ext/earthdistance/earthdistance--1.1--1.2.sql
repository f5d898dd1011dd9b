-- Standard SQL bodies resolve names once, so the functions work in index builds and restores, whatever the search path.

CREATE OR REPLACE FUNCTION earth() RETURNS float8 IMMUTABLE PARALLEL SAFE
  RETURN 6378168::float8;
CREATE OR REPLACE FUNCTION sec_to_gc(float8) RETURNS float8 IMMUTABLE STRICT PARALLEL SAFE
  RETURN 2 * earth() * asin(greatest(least($1 / (2 * earth()), 1), 0));
CREATE OR REPLACE FUNCTION gc_to_sec(float8) RETURNS float8 IMMUTABLE STRICT PARALLEL SAFE
  RETURN CASE WHEN $1 > pi() * earth() THEN 2 * earth() ELSE 2 * earth() * sin(greatest($1, 0) / (2 * earth())) END;
CREATE OR REPLACE FUNCTION ll_to_earth(float8, float8) RETURNS earth IMMUTABLE STRICT PARALLEL SAFE
  RETURN cube(ARRAY[earth() * cos(radians($1)) * cos(radians($2)), earth() * cos(radians($1)) * sin(radians($2)), earth() * sin(radians($1))])::earth;
CREATE OR REPLACE FUNCTION latitude(earth) RETURNS float8 IMMUTABLE STRICT PARALLEL SAFE
  RETURN degrees(asin(greatest(least(cube_ll_coord($1, 3) / earth(), 1), -1)));
CREATE OR REPLACE FUNCTION longitude(earth) RETURNS float8 IMMUTABLE STRICT PARALLEL SAFE
  RETURN degrees(atan2(cube_ll_coord($1, 2), cube_ll_coord($1, 1)));
CREATE OR REPLACE FUNCTION earth_distance(earth, earth) RETURNS float8 IMMUTABLE STRICT PARALLEL SAFE
  RETURN sec_to_gc(cube_distance($1, $2));
CREATE OR REPLACE FUNCTION earth_box(earth, float8) RETURNS cube IMMUTABLE STRICT PARALLEL SAFE
  RETURN cube_enlarge($1, gc_to_sec($2), 3);
