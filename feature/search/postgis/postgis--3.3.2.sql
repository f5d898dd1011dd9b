-- Spatial types and functions. The two placeholders are replaced by statements that declare.go generates.

@types@

CREATE TYPE geometry_dump AS (path int4[], geom geometry);
CREATE TYPE valid_detail AS (valid bool, reason varchar, location geometry);

@functions@

CREATE TABLE spatial_ref_sys (
  srid int4 PRIMARY KEY CHECK (srid > 0 AND srid <= 998999),
  auth_name varchar(256),
  auth_srid int4,
  srtext varchar(2048),
  proj4text varchar(2048)
);
INSERT INTO spatial_ref_sys SELECT srid, auth_name, srid, srtext, proj4text FROM _postgis_builtin_systems();
SELECT pg_catalog.pg_extension_config_dump('spatial_ref_sys', $$WHERE NOT @extschema@._postgis_is_builtin_srid(srid)$$);

-- A column without a type modifier may be described by constraints such as CHECK (st_srid(geom) = 4326).
CREATE FUNCTION _postgis_constraint(relation oid, number int2, property text) RETURNS text LANGUAGE sql STABLE STRICT AS $$
  SELECT max(substring(pg_get_constraintdef(oid) FROM property || '[(][^()]+[)] = ''?([0-9]{1,6}|[A-Z]+)'))
  FROM pg_catalog.pg_constraint WHERE conrelid = relation AND contype = 'c' AND conkey = ARRAY[number]
$$;

CREATE VIEW geometry_columns AS
SELECT current_database()::varchar(256) AS f_table_catalog, n.nspname AS f_table_schema, c.relname AS f_table_name, a.attname AS f_geometry_column,
  coalesce(postgis_typmod_dims(a.atttypmod), _postgis_constraint(c.oid, a.attnum, 'st_ndims')::int4, 2) AS coord_dimension,
  coalesce(nullif(postgis_typmod_srid(a.atttypmod), 0), _postgis_constraint(c.oid, a.attnum, 'st_srid')::int4, 0) AS srid,
  coalesce(nullif(postgis_type_name(postgis_typmod_type(a.atttypmod), postgis_typmod_dims(a.atttypmod), false), 'GEOMETRY'),
    _postgis_constraint(c.oid, a.attnum, '[(.]geometrytype'), 'GEOMETRY')::varchar(30) AS type
FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE a.atttypid = 'geometry'::regtype AND NOT a.attisdropped AND c.relkind IN ('r', 'v', 'm', 'f', 'p')
  AND NOT pg_is_other_temp_schema(n.oid) AND has_table_privilege(c.oid, 'SELECT');

-- Old clients maintain geometry_columns as a table.
CREATE RULE geometry_columns_insert AS ON INSERT TO geometry_columns DO INSTEAD NOTHING;
CREATE RULE geometry_columns_update AS ON UPDATE TO geometry_columns DO INSTEAD NOTHING;
CREATE RULE geometry_columns_delete AS ON DELETE TO geometry_columns DO INSTEAD NOTHING;

CREATE VIEW geography_columns AS
SELECT current_database() AS f_table_catalog, n.nspname AS f_table_schema, c.relname AS f_table_name, a.attname AS f_geography_column,
  postgis_typmod_dims(a.atttypmod) AS coord_dimension, postgis_typmod_srid(a.atttypmod) AS srid, postgis_typmod_type(a.atttypmod) AS type
FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid JOIN pg_namespace n ON n.oid = c.relnamespace
WHERE a.atttypid = 'geography'::regtype AND NOT a.attisdropped AND c.relkind IN ('r', 'v', 'm', 'f', 'p')
  AND NOT pg_is_other_temp_schema(n.oid) AND has_table_privilege(c.oid, 'SELECT');

GRANT SELECT ON spatial_ref_sys, geometry_columns, geography_columns TO PUBLIC;

-- An empty schema name stands for the search path.
CREATE FUNCTION _postgis_schema(schema_name text, table_name text) RETURNS text LANGUAGE sql STABLE AS $$
  SELECT coalesce(nullif(schema_name, ''), (SELECT n.nspname::text FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
    WHERE c.oid = to_regclass(quote_ident(table_name))), current_schema()::text)
$$;

CREATE FUNCTION _postgis_column(schema_name text, table_name text, column_name text) RETURNS geometry_columns LANGUAGE plpgsql STABLE AS $$
DECLARE
  c @extschema@.geometry_columns;
BEGIN
  schema_name := @extschema@._postgis_schema(schema_name, table_name);
  SELECT * INTO c FROM @extschema@.geometry_columns WHERE f_table_schema = schema_name AND f_table_name = table_name AND f_geometry_column = column_name;
  IF NOT FOUND THEN
    RAISE 'column not found in geometry_columns table';
  END IF;
  RETURN c;
END $$;

CREATE FUNCTION Find_SRID(varchar, varchar, varchar) RETURNS int4 LANGUAGE sql STABLE STRICT AS $$SELECT (@extschema@._postgis_column($1, $2, $3)).srid$$;

CREATE FUNCTION AddGeometryColumn(catalog_name varchar, schema_name varchar, table_name varchar, column_name varchar, new_srid_in int4,
  new_type varchar, new_dim int4, use_typmod bool = true) RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
  modifier text := @extschema@.postgis_type_name(new_type, new_dim);
  new_srid int4 := greatest(new_srid_in, 0);
  alter_table text;
BEGIN
  IF modifier IS NULL THEN
    RAISE 'Invalid type name "%(%)"', new_type, new_dim;
  ELSIF new_srid > 0 AND NOT EXISTS (SELECT FROM @extschema@.spatial_ref_sys WHERE srid = new_srid) THEN
    RAISE 'AddGeometryColumn() - invalid SRID';
  END IF;
  schema_name := @extschema@._postgis_schema(schema_name, table_name);
  alter_table := format('ALTER TABLE %I.%I ', schema_name, table_name);
  IF use_typmod THEN
    EXECUTE alter_table || format('ADD %I @extschema@.geometry(%s, %s)', column_name, modifier, new_srid);
  ELSE
    EXECUTE alter_table || format('ADD %I @extschema@.geometry CONSTRAINT %I CHECK (@extschema@.st_srid(%1$I) = %3$s) CONSTRAINT %I CHECK (@extschema@.st_ndims(%1$I) = %5$s)',
      column_name, 'enforce_srid_' || column_name, new_srid, 'enforce_dims_' || column_name, new_dim);
    IF upper(new_type) <> 'GEOMETRY' THEN
      EXECUTE alter_table || format('ADD CONSTRAINT %I CHECK (@extschema@.geometrytype(%I) = %L OR %2$I IS NULL)',
        'enforce_geotype_' || column_name, column_name, @extschema@.postgis_type_name(new_type, new_dim, false));
    END IF;
  END IF;
  RETURN format('%s.%s.%s SRID:%s TYPE:%s DIMS:%s ', schema_name, table_name, column_name, new_srid, new_type, new_dim);
END $$;
CREATE FUNCTION AddGeometryColumn(schema_name varchar, table_name varchar, column_name varchar, new_srid int4, new_type varchar, new_dim int4,
  use_typmod bool = true) RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.AddGeometryColumn('', $1, $2, $3, $4, $5, $6, $7)$$;
CREATE FUNCTION AddGeometryColumn(table_name varchar, column_name varchar, new_srid int4, new_type varchar, new_dim int4,
  use_typmod bool = true) RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.AddGeometryColumn('', '', $1, $2, $3, $4, $5, $6)$$;

CREATE FUNCTION DropGeometryColumn(catalog_name varchar, schema_name varchar, table_name varchar, column_name varchar) RETURNS text LANGUAGE plpgsql STRICT AS $$
BEGIN
  schema_name := (@extschema@._postgis_column(schema_name, table_name, column_name)).f_table_schema;
  EXECUTE format('ALTER TABLE %I.%I DROP %I', schema_name, table_name, column_name);
  RETURN format('%s.%s.%s effectively removed.', schema_name, table_name, column_name);
END $$;
CREATE FUNCTION DropGeometryColumn(schema_name varchar, table_name varchar, column_name varchar) RETURNS text LANGUAGE sql STRICT
  AS $$SELECT @extschema@.DropGeometryColumn('', $1, $2, $3)$$;
CREATE FUNCTION DropGeometryColumn(table_name varchar, column_name varchar) RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.DropGeometryColumn('', '', $1, $2)$$;

CREATE FUNCTION DropGeometryTable(catalog_name varchar, schema_name varchar, table_name varchar) RETURNS text LANGUAGE plpgsql STRICT AS $$
BEGIN
  schema_name := coalesce(nullif(schema_name, ''), current_schema());
  EXECUTE format('DROP TABLE IF EXISTS %I.%I', schema_name, table_name);
  RETURN format('%s.%s dropped.', schema_name, table_name);
END $$;
CREATE FUNCTION DropGeometryTable(schema_name varchar, table_name varchar) RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.DropGeometryTable('', $1, $2)$$;
CREATE FUNCTION DropGeometryTable(table_name varchar) RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.DropGeometryTable('', '', $1)$$;

CREATE FUNCTION UpdateGeometrySRID(catalogn_name varchar, schema_name varchar, table_name varchar, column_name varchar, new_srid_in int4)
RETURNS text LANGUAGE plpgsql STRICT AS $$
DECLARE
  c @extschema@.geometry_columns := @extschema@._postgis_column(schema_name, table_name, column_name);
  new_srid int4 := greatest(new_srid_in, 0);
BEGIN
  IF new_srid > 0 AND NOT EXISTS (SELECT FROM @extschema@.spatial_ref_sys WHERE srid = new_srid) THEN
    RAISE 'invalid SRID: % not found in spatial_ref_sys', new_srid;
  END IF;
  IF EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE conrelid = format('%I.%I', c.f_table_schema, table_name)::regclass AND conname = 'enforce_srid_' || column_name) THEN
    EXECUTE format('ALTER TABLE %I.%I DROP CONSTRAINT %I', c.f_table_schema, table_name, 'enforce_srid_' || column_name);
  END IF;
  EXECUTE format('ALTER TABLE %I.%I ALTER %I TYPE @extschema@.geometry(%s, %s) USING @extschema@.ST_SetSRID(%3$I, %5$s)',
    c.f_table_schema, table_name, column_name, @extschema@.postgis_type_name(c.type, c.coord_dimension), new_srid);
  RETURN format('%s.%s.%s SRID changed to %s', c.f_table_schema, table_name, column_name, new_srid);
END $$;
CREATE FUNCTION UpdateGeometrySRID(varchar, varchar, varchar, int4) RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.UpdateGeometrySRID('', $1, $2, $3, $4)$$;
CREATE FUNCTION UpdateGeometrySRID(varchar, varchar, int4) RETURNS text LANGUAGE sql STRICT AS $$SELECT @extschema@.UpdateGeometrySRID('', '', $1, $2, $3)$$;

-- Gives each geometry column without a type modifier that of its values, if they all agree. Returns the number of such columns.
CREATE FUNCTION Populate_Geometry_Columns(tbl_oid oid, use_typmod bool = true) RETURNS int4 LANGUAGE plpgsql STRICT AS $$
DECLARE
  column_name name;
  modifiers text[];
  changed int4 := 0;
BEGIN
  IF NOT use_typmod THEN
    RAISE feature_not_supported USING MESSAGE = 'Populate_Geometry_Columns with constraints is not supported';
  END IF;
  FOR column_name IN SELECT attname FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_class c ON c.oid = attrelid
    WHERE c.oid = tbl_oid AND relkind IN ('r', 'p') AND atttypid = '@extschema@.geometry'::regtype AND atttypmod < 0 AND attinhcount = 0
  LOOP
    EXECUTE format('SELECT array_agg(DISTINCT @extschema@.postgis_type_name(@extschema@.GeometryType(%I), @extschema@.ST_NDims(%1$I)) || '','' || @extschema@.ST_SRID(%1$I))
      FROM %2$s WHERE %1$I IS NOT NULL', column_name, tbl_oid::regclass) INTO modifiers;
    IF cardinality(modifiers) = 1 THEN
      EXECUTE format('ALTER TABLE %s ALTER %I TYPE @extschema@.geometry(%s)', tbl_oid::regclass, column_name, modifiers[1]);
      changed := changed + 1;
    END IF;
  END LOOP;
  RETURN changed;
END $$;
CREATE FUNCTION Populate_Geometry_Columns(use_typmod bool = true) RETURNS text LANGUAGE sql STRICT AS $$
  SELECT format('probed:%s inserted:%s', count(*), coalesce(sum(@extschema@.Populate_Geometry_Columns(t, use_typmod)), 0))
  FROM (SELECT DISTINCT format('%I.%I', f_table_schema, f_table_name)::regclass AS t FROM @extschema@.geometry_columns) tables
$$;

-- The statistics have no extent, so this scans the table and is exact.
CREATE FUNCTION ST_EstimatedExtent(text, text, text, bool) RETURNS box2d LANGUAGE plpgsql STABLE STRICT AS $$
DECLARE
  extent @extschema@.box2d;
BEGIN
  EXECUTE format('SELECT @extschema@.ST_Extent(%I::@extschema@.geometry) FROM %s %I.%I', $3, CASE WHEN $4 THEN 'ONLY' END, @extschema@._postgis_schema($1, $2), $2) INTO extent;
  RETURN extent;
END $$;
CREATE FUNCTION ST_EstimatedExtent(text, text, text) RETURNS box2d LANGUAGE sql STABLE STRICT AS $$SELECT @extschema@.ST_EstimatedExtent($1, $2, $3, false)$$;
CREATE FUNCTION ST_EstimatedExtent(text, text) RETURNS box2d LANGUAGE sql STABLE STRICT AS $$SELECT @extschema@.ST_EstimatedExtent('', $1, $2, false)$$;
