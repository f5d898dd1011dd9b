-- Like GoodJob: the first due job whose advisory lock is free.
SELECT n, arguments FROM advisory WHERE id IN (
  WITH head AS MATERIALIZED (SELECT id, n FROM advisory WHERE finished IS NULL AND (due <= now() OR due IS NULL) ORDER BY priority, n LIMIT 1000)
  SELECT id FROM head WHERE pg_try_advisory_lock(n) LIMIT 1) ORDER BY priority, n LIMIT 1 \gset
WITH done AS (UPDATE advisory SET finished = now() WHERE priority = 0 AND n = :n AND finished IS NULL RETURNING *)
INSERT INTO advisory (id, priority, due, arguments) SELECT md5(id::text)::uuid, priority, due, arguments FROM done;
SELECT pg_advisory_unlock(:n);
