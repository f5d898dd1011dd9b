CREATE FUNCTION many(query text) RETURNS boolean LANGUAGE plpgsql AS $$
  DECLARE plan json; BEGIN EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan; RETURN (plan -> 0 -> 'Plan' ->> 'Plan Rows')::float > 10; END $$;
SELECT many('SELECT * FROM information_schema.tables JOIN information_schema.columns USING (table_schema, table_name)');
SELECT many($$SELECT * FROM information_schema.tables WHERE table_name = 'pg_class'$$);
CREATE FUNCTION linear(query text) RETURNS boolean LANGUAGE plpgsql AS $$
  DECLARE plan jsonb; BEGIN EXECUTE 'EXPLAIN (ANALYZE, FORMAT JSON) ' || query INTO plan; RETURN (SELECT max((n ->> 'Actual Loops')::float *
    ((n ->> 'Actual Rows')::float + coalesce((n ->> 'Rows Removed by Join Filter')::float, 0))) < 20000 FROM jsonb_path_query(plan, 'strict $.**') n); END $$;
DO $$ BEGIN FOR i IN 1..300 LOOP EXECUTE format('CREATE TABLE t%s (id int PRIMARY KEY, parent int REFERENCES t%1$s)', i); END LOOP; END $$;
SELECT linear($$SELECT * FROM information_schema.table_constraints JOIN information_schema.key_column_usage USING (constraint_schema, constraint_name)
  JOIN information_schema.constraint_column_usage USING (constraint_schema, constraint_name) WHERE constraint_type = 'PRIMARY KEY'$$);
SELECT linear($$SELECT * FROM information_schema.table_constraints JOIN information_schema.key_column_usage k USING (constraint_schema, constraint_name)
  JOIN information_schema.columns c ON (c.table_name, c.column_name) = (k.table_name, k.column_name) WHERE constraint_type = 'PRIMARY KEY'$$);
SELECT linear('SELECT * FROM pg_constraint a JOIN pg_constraint b ON a.oid::int8 - b.oid::int8 = 0');
