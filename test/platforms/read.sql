-- Every processor has to give the same answers.
SELECT 'recomputed', count(*) FROM t JOIN made(1, 300) m USING (id) WHERE t::text = m::text;
SELECT 'columns', count(*), sum(x), sum(price), stddev(x), corr(x, price), regr_slope(x, id), regr_intercept(x, id) FROM wide WHERE price > 1.5;
SELECT 'partitions', count(*) FROM t WHERE EXISTS (SELECT FROM parts WHERE x = t.x AND name = t.name OFFSET 0);
SET enable_seqscan = off;
SELECT 'indexes', count((SELECT 1 FROM t WHERE x * y + price = m.x * m.y + m.price)), count((SELECT 1 FROM t WHERE exp(x) = exp(m.x))),
  count((SELECT 1 FROM t WHERE sinh(x) = sinh(m.x))), count((SELECT 1 FROM t WHERE x = m.x)),
  count((SELECT 1 FROM t WHERE ST_X(ST_Transform(p, 32633)) = ST_X(ST_Transform(m.p, 32633))))
FROM made(1, 300) m;
SELECT 'hnsw', id, v <-> (SELECT v FROM made(7, 7)) AS d FROM t ORDER BY d LIMIT 5;
SELECT 'ivfflat', id, v <=> (SELECT v FROM made(7, 7)) AS d FROM t ORDER BY d LIMIT 5;
RESET enable_seqscan;

-- Each immutable function of floats, with ordinary values and with those that no integer can hold.
CREATE TEMP TABLE samples AS
  SELECT 'float8'::regtype AS type, unnest('{0.3,-1.7,2.9,37.3,3e9,1e19,-1e300,Infinity,NaN}'::text[]) AS value
  UNION ALL SELECT 'float4', unnest('{0.3,-1.7,3e9,1e19,NaN}'::text[])
  UNION ALL VALUES ('int4'::regtype, '7'), ('money', '12.34'), ('interval', '1 mon 2 days 3.5 s'), ('point', '(0.1,0.7)'), ('circle', '<(0.1,0.2),1.3>');
CREATE FUNCTION pg_temp.answer(call text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE result text;
BEGIN
  EXECUTE 'SELECT ' || call || '::text' INTO result;
  RETURN result;
EXCEPTION WHEN OTHERS THEN RETURN SQLSTATE;
END $$;
SELECT call, pg_temp.answer(call) FROM (
  SELECT format('%I(%s)', proname, concat_ws(', ', quote_literal(a.value) || '::' || a.type, quote_literal(b.value) || '::' || b.type)) AS call
  FROM pg_proc JOIN samples a ON a.type = proargtypes[0] LEFT JOIN samples b ON b.type = proargtypes[1]
  WHERE provolatile = 'i' AND prokind = 'f' AND NOT proretset AND (pronargs = 1 OR pronargs = 2 AND b.type IS NOT NULL)
    AND (a.type IN ('float8', 'float4', 'point', 'circle') OR b.type IN ('float8', 'float4')) AND prorettype NOT IN ('bool'::regtype, 'internal'::regtype)
) calls ORDER BY call COLLATE "C";
