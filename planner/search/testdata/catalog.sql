CREATE FUNCTION many(query text) RETURNS boolean LANGUAGE plpgsql AS $$
  DECLARE plan json; BEGIN EXECUTE 'EXPLAIN (FORMAT JSON) ' || query INTO plan; RETURN (plan -> 0 -> 'Plan' ->> 'Plan Rows')::float > 10; END $$;
SELECT many('SELECT * FROM information_schema.tables JOIN information_schema.columns USING (table_schema, table_name)');
SELECT many($$SELECT * FROM information_schema.table_constraints JOIN information_schema.key_column_usage USING (constraint_schema, constraint_name)
  WHERE constraint_type = 'PRIMARY KEY'$$);
SELECT many($$SELECT * FROM information_schema.tables WHERE table_name = 'pg_class'$$);
