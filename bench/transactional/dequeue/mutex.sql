-- Like Procrastinate: the first job whose resource no running or earlier job needs.
WITH free AS (
  SELECT j.* FROM mutex j
  WHERE NOT EXISTS (SELECT FROM mutex e WHERE j.resource IS NOT NULL AND e.resource = j.resource
      AND (e.phase = 'running' OR e.phase = 'waiting' AND (e.rank > j.rank OR e.rank = j.rank AND e.id < j.id)))
    AND j.phase = 'waiting' AND (j.due IS NULL OR j.due <= now())
  ORDER BY j.rank DESC, j.id LIMIT 1 FOR UPDATE OF j SKIP LOCKED)
UPDATE mutex SET phase = 'running' FROM free WHERE mutex.id = free.id RETURNING mutex.id \gset
WITH done AS (UPDATE mutex SET phase = 'done' WHERE id = :id RETURNING *) INSERT INTO mutex (resource, due) SELECT resource, due FROM done;
