-- The rows of schema.sql. f and o are random, d has 100 values, r has runs of 5,000, and s is small. 2 % of f are null.
-- The ranges of two operands overlap, so that no engine can answer a comparison from its statistics.
COPY (
  SELECT id, d % 10, o % (:rows / 4),
    f % 2 = 0, o % 3 = 0,
    f % 150 + 1, o % 150 + 1, d + 1, r % 150 + 1, s,
    f % 1000000 + 1, o % 1000 + 1, d + 1, r + 1, s,
    f * 1000003 % 1000000007 + 1, o % 1000 + 1, d * 1000003 + 1, r + 1, s,
    f % 100000 / 8.0 + 1, o % 1000 / 8.0 + 1, (o % 999 + 1) / 1000.0,
    f / 1009.0 + 1, o % 100000 / 997.0 + 1, d * 1.5 + 1, r * 1.5 + 1, (o % 99999 + 1) / 100000.0,
    f % 10000000 / 100.0 + 1, o % 10000 / 100.0 + 1, d * 1.25 + 1, r * 1.25 + 1, (o % 999 + 1) / 100.0,
    f * 1000000007.0001 * 1000000009,
    CASE WHEN d = 0 THEN 'user-' ELSE 'User-' END || f % 1000000 || '@shop' || d || '.example', 'item ' || o % 1000000, 'Category-' || d || '@north region', 'Batch-' || r || '@day shift', o % 10000,
    day + (f % 3650)::int, day + (o % 3650)::int, day + d::int * 30, day + r::int,
    time '00:00' + f % 86400 * interval '1 s', time '00:00' + o % 86400 * interval '1 s',
    day + f % 300000000 * interval '1 s', day + o % 300000000 * interval '1 s', day + d * interval '731 h', day + r * interval '25 h',
    day + f % 300000000 * interval '1 s', day + o % 300000000 * interval '1 s', day + d * interval '731 h', day + r * interval '25 h',
    f % 80000 * interval '1 s', o % 80000 * interval '1 s',
    md5(f::text)::uuid, md5(o::text)::uuid,
    CASE WHEN f IS NOT NULL THEN jsonb_build_object('a', f % 1000, 'kind', 'k' || d, 'tags', jsonb_build_array(s, d)) END,
    CASE WHEN s = 1 THEN jsonb_build_object('a', o % 1000) ELSE jsonb_build_array(s, d) END,
    day + (f % 3650)::int, day + f % 300000000 * interval '1 s'
  FROM (
    SELECT id, CASE WHEN id % 50 <> 0 THEN hashint8extended(id, 1) & 2147483647 END AS f, hashint8extended(id, 2) & 2147483647 AS o,
      (hashint8extended(id, 3) & 2147483647) % 100 AS d, id / 5000 AS r, id % 7 + 1 AS s, date '2015-01-01' AS day
    FROM generate_series(1, :rows) id
  ) seeds
) TO STDOUT;
