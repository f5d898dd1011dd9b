CREATE SCHEMA anon;
GRANT USAGE ON SCHEMA anon TO PUBLIC;

-- A mask must not depend on its reader's search path. So each function has a body that is bound now, or its own search path.

-- The fake data are compiled in, so there is nothing to load.
CREATE FUNCTION anon.init() RETURNS boolean RETURN true;
CREATE FUNCTION anon.is_initialized() RETURNS boolean RETURN true;
CREATE FUNCTION anon.version() RETURNS text IMMUTABLE RETURN '2.2.1';
CREATE FUNCTION anon.start_dynamic_masking() RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE format('ALTER DATABASE %I SET anon.transparent_dynamic_masking = on', current_database());
  RETURN set_config('anon.transparent_dynamic_masking', 'on', false) = 'on';
END $$;
CREATE FUNCTION anon.stop_dynamic_masking() RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE format('ALTER DATABASE %I SET anon.transparent_dynamic_masking = off', current_database());
  RETURN set_config('anon.transparent_dynamic_masking', 'off', false) = 'off';
END $$;

CREATE FUNCTION anon.random() RETURNS float8 LANGUAGE c PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'random';
CREATE FUNCTION anon.fake(kind text) RETURNS text LANGUAGE c STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'fake';
CREATE FUNCTION anon.pseudo(kind text, seed text, salt text) RETURNS text LANGUAGE c STRICT IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'pseudo';
CREATE FUNCTION anon.pseudo(kind text, seed text) RETURNS text LANGUAGE c STABLE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'pseudo_salted';
CREATE FUNCTION anon.digest(seed text, salt text, algorithm text) RETURNS text LANGUAGE c STRICT IMMUTABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'digest';
CREATE FUNCTION anon.hash(seed text) RETURNS text LANGUAGE c STABLE STRICT PARALLEL RESTRICTED AS 'MODULE_PATHNAME', 'hash';

-- Partial and conditional masks
CREATE FUNCTION anon.partial(ov text, prefix int, padding text, suffix int) RETURNS text IMMUTABLE PARALLEL SAFE
  RETURN left(ov, greatest(prefix, 0)) || padding || right(ov, greatest(suffix, 0));
CREATE FUNCTION anon.partial_email(ov text) RETURNS text IMMUTABLE PARALLEL SAFE
  RETURN left(split_part(ov, '@', 1), 2) || '******@' || left(split_part(ov, '@', 2), 2) || '******.' || coalesce(substring(ov FROM '@.*[.]([^.]*)$'), '');
CREATE FUNCTION anon.ternary(condition boolean, then_val anyelement, else_val anyelement) RETURNS anyelement LANGUAGE sql IMMUTABLE PARALLEL SAFE
  SET search_path = pg_catalog, pg_temp AS 'SELECT CASE WHEN condition THEN then_val ELSE else_val END';

-- Aliases that rules written for PostgreSQL Anonymizer use, where pg_catalog is not trusted.
DO $$
DECLARE
  f pg_proc;
BEGIN
  FOR f IN SELECT * FROM pg_proc WHERE pronamespace = 'pg_catalog'::regnamespace AND oid < 6000 AND proname IN ('age', 'date_part', 'date_trunc', 'left', 'length',
    'lower', 'make_date', 'make_time', 'md5', 'now', 'right', 'substr', 'to_char', 'to_date', 'to_number', 'to_timestamp', 'upper') AND prorettype <> 'anyelement'::regtype
  LOOP
    EXECUTE format('CREATE FUNCTION anon.%I(%s) RETURNS %s STABLE PARALLEL RESTRICTED RETURN pg_catalog.%1$I(%4$s)', f.proname, oidvectortypes(f.proargtypes),
      f.prorettype::regtype, (SELECT string_agg('$' || i, ', ') FROM generate_series(1, f.pronargs) i));
  END LOOP;
END $$;
CREATE FUNCTION anon.concat(VARIADIC text[]) RETURNS text STABLE PARALLEL SAFE RETURN array_to_string($1, '');
CREATE FUNCTION anon.date_add(timestamptz, interval) RETURNS timestamptz STABLE PARALLEL SAFE RETURN $1 + $2;
CREATE FUNCTION anon.date_subtract(timestamptz, interval) RETURNS timestamptz STABLE PARALLEL SAFE RETURN $1 - $2;

-- Random values
CREATE FUNCTION anon.random_bigint_between(int_start bigint, int_stop bigint) RETURNS bigint
  RETURN int_start + trunc(least(anon.random(), 1 - 1e-15)::numeric * (int_stop::numeric - int_start + 1));
CREATE FUNCTION anon.random_int_between(int_start int, int_stop int) RETURNS int RETURN anon.random_bigint_between(int_start, int_stop);
CREATE FUNCTION anon.random_date_between(date_start timestamptz, date_end timestamptz) RETURNS timestamptz
  RETURN date_start + make_interval(secs => anon.random() * extract(epoch FROM date_end - date_start));
CREATE FUNCTION anon.random_date() RETURNS timestamptz RETURN anon.random_date_between('1900-01-01 00:00+00', now());
CREATE FUNCTION anon.random_string(l int) RETURNS text STRICT
  RETURN (SELECT coalesce(string_agg(chr(65 + floor(anon.random() * 26)::int), ''), '') FROM generate_series(1, l));
CREATE FUNCTION anon.random_zip() RETURNS text RETURN anon.fake('postcode');
CREATE FUNCTION anon.random_phone(phone_prefix text DEFAULT '0') RETURNS text RETURN phone_prefix || anon.random_int_between(100000000, 999999999)::text;
CREATE FUNCTION anon.random_hash(seed text) RETURNS text RETURN anon.hash(seed || gen_random_uuid()::text);
CREATE FUNCTION anon.random_in(a anyarray) RETURNS anyelement LANGUAGE sql
  SET search_path = pg_catalog, pg_temp AS 'SELECT a[anon.random_int_between(array_lower(a, 1), array_upper(a, 1))]';
CREATE FUNCTION anon.random_in_enum(element anyenum) RETURNS anyenum LANGUAGE sql SET search_path = pg_catalog, pg_temp AS 'SELECT anon.random_in(enum_range(element))';
CREATE FUNCTION anon.random_in_int4range(r int4range) RETURNS int RETURN anon.random_int_between(lower(r), upper(r) - 1);
CREATE FUNCTION anon.random_in_int8range(r int8range) RETURNS bigint RETURN anon.random_bigint_between(lower(r), upper(r) - 1);
CREATE FUNCTION anon.random_in_numrange(r numrange) RETURNS numeric RETURN lower(r) + anon.random()::numeric * (upper(r) - lower(r));
CREATE FUNCTION anon.random_in_daterange(r daterange) RETURNS date RETURN lower(r) + anon.random_int_between(0, upper(r) - lower(r) - 1);
CREATE FUNCTION anon.random_in_tsrange(r tsrange) RETURNS timestamp RETURN lower(r) + anon.random() * (upper(r) - lower(r));
CREATE FUNCTION anon.random_in_tstzrange(r tstzrange) RETURNS timestamptz RETURN anon.random_date_between(lower(r), upper(r));
CREATE FUNCTION anon.random_string(r int4range) RETURNS text RETURN anon.random_string(anon.random_in_int4range(r));
CREATE FUNCTION anon.random_time() RETURNS time RETURN time '00:00' + anon.random() * interval '24 hours';
CREATE FUNCTION anon.dummy_uuidv4() RETURNS text RETURN gen_random_uuid()::text;
CREATE FUNCTION anon.lorem_words(words int) RETURNS text STRICT
  RETURN (SELECT coalesce(string_agg(anon.fake('word'), ' '), '') FROM generate_series(1, words));
CREATE FUNCTION anon.lorem_ipsum(paragraphs int DEFAULT 5, words int DEFAULT 0, characters int DEFAULT 0) RETURNS text STRICT
  RETURN CASE WHEN characters > 0 THEN left(anon.lorem_words(characters / 3 + 1), characters) WHEN words > 0 THEN anon.lorem_words(words)
    ELSE (SELECT string_agg('Lorem ' || anon.lorem_words(60) || '.', E'\n') FROM generate_series(1, paragraphs)) END;

-- Noise
CREATE FUNCTION anon.noise(noise_value anyelement, ratio float8) RETURNS anyelement LANGUAGE sql
  SET search_path = pg_catalog, pg_temp AS 'SELECT noise_value * (1 + (2 * anon.random() - 1) * ratio)';
CREATE FUNCTION anon.dnoise(noise_value anyelement, noise_range interval) RETURNS anyelement LANGUAGE sql
  SET search_path = pg_catalog, pg_temp AS 'SELECT noise_value + (2 * anon.random() - 1) * noise_range';

-- Generalization
CREATE FUNCTION anon.generalize_numrange(val numeric, step int DEFAULT 10) RETURNS numrange IMMUTABLE PARALLEL SAFE
  RETURN numrange(floor(val / step) * step, floor(val / step) * step + step);
CREATE FUNCTION anon.generalize_int8range(val bigint, step bigint DEFAULT 10) RETURNS int8range IMMUTABLE PARALLEL SAFE
  RETURN int8range(val - (val % step + step) % step, val - (val % step + step) % step + step);
CREATE FUNCTION anon.generalize_int4range(val int, step int DEFAULT 10) RETURNS int4range IMMUTABLE PARALLEL SAFE
  RETURN int4range(lower(anon.generalize_int8range(val, step))::int, upper(anon.generalize_int8range(val, step))::int);
CREATE FUNCTION anon.generalize_tsrange(val timestamp, step text DEFAULT 'decade') RETURNS tsrange STABLE PARALLEL SAFE
  RETURN tsrange(date_trunc(step, val), date_trunc(step, val) + ('1 ' || step)::interval);
CREATE FUNCTION anon.generalize_tstzrange(val timestamptz, step text DEFAULT 'decade') RETURNS tstzrange STABLE PARALLEL SAFE
  RETURN tstzrange(date_trunc(step, val), date_trunc(step, val) + ('1 ' || step)::interval);
CREATE FUNCTION anon.generalize_daterange(val date, step text DEFAULT 'decade') RETURNS daterange STABLE PARALLEL SAFE
  RETURN daterange(lower(anon.generalize_tsrange(val, step))::date, upper(anon.generalize_tsrange(val, step))::date);

CREATE FUNCTION anon.k_anonymity(relid regclass) RETURNS int LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  identifiers text := (SELECT string_agg(quote_ident(attname), ', ') FROM pg_seclabel JOIN pg_attribute ON (attrelid, attnum) = (objoid, objsubid)
    WHERE provider = 'k_anonymity' AND objoid = relid);
  smallest int;
BEGIN
  IF identifiers IS NULL THEN
    RAISE WARNING 'relation % has no column with the label INDIRECT IDENTIFIER', relid;
  ELSE
    EXECUTE format('SELECT min(n) FROM (SELECT count(*) FROM %s GROUP BY %s) g (n)', relid, identifiers) INTO smallest;
  END IF;
  RETURN smallest;
END $$;

-- Static masking
CREATE FUNCTION anon.check_static_masking() RETURNS void LANGUAGE c AS 'MODULE_PATHNAME', 'check_static';
CREATE FUNCTION anon.anonymize_database() RETURNS boolean LANGUAGE c AS 'MODULE_PATHNAME', 'anonymize_database';
CREATE FUNCTION anon.anonymize_table(tablename regclass) RETURNS boolean LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'anonymize_table';
CREATE FUNCTION anon.anonymize_column(tablename regclass, colname name) RETURNS boolean LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'anonymize_table';
CREATE FUNCTION anon.add_noise_on_numeric_column(noise_table regclass, noise_column text, ratio float8) RETURNS boolean LANGUAGE plpgsql STRICT AS $$
BEGIN
  PERFORM anon.check_static_masking();
  EXECUTE pg_catalog.format('UPDATE %s SET %I = anon.noise(%2$I, $1)', noise_table, noise_column) USING ratio;
  RETURN true;
END $$;
CREATE FUNCTION anon.add_noise_on_datetime_column(noise_table regclass, noise_column text, variation interval) RETURNS boolean LANGUAGE plpgsql STRICT AS $$
BEGIN
  PERFORM anon.check_static_masking();
  EXECUTE pg_catalog.format('UPDATE %s SET %I = anon.dnoise(%2$I, $1)', noise_table, noise_column) USING variation;
  RETURN true;
END $$;
CREATE FUNCTION anon.shuffle_column(shuffle_table regclass, shuffle_column name, primary_key name) RETURNS boolean LANGUAGE plpgsql STRICT AS $$
BEGIN
  PERFORM anon.check_static_masking();
  EXECUTE pg_catalog.format('UPDATE %1$s t SET %2$I = v.value FROM (SELECT %3$I, row_number() OVER () FROM %1$s) k (key, n)
    JOIN (SELECT %2$I, row_number() OVER (ORDER BY anon.random()) FROM %1$s) v (value, n) USING (n) WHERE t.%3$I = k.key', shuffle_table, shuffle_column, primary_key);
  RETURN true;
END $$;

CREATE VIEW anon.pg_masking_rules AS
SELECT attrelid, attnum, relnamespace::regnamespace, relname, attname, format_type(atttypid, atttypmod), label AS col_description,
  substring(label FROM '(?i)^\s*MASKED\s+WITH\s+FUNCTION\s+(.*)') AS masking_function, substring(label FROM '(?i)^\s*MASKED\s+WITH\s+VALUE\s+(.*)') AS masking_value
FROM pg_seclabel JOIN pg_attribute ON (attrelid, attnum) = (objoid, objsubid) JOIN pg_class c ON c.oid = attrelid
WHERE provider = 'anon';
GRANT SELECT ON anon.pg_masking_rules TO PUBLIC;
