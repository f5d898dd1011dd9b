CREATE SCHEMA pgml;
GRANT USAGE ON SCHEMA pgml TO PUBLIC;

-- The scripts of the parts in pgml.go follow.
