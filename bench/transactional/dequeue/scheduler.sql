-- Like River's scheduler: planned jobs that are due begin to wait, unless their token is taken. Nearly all tokens are null.
INSERT INTO scheduler (phase, due) VALUES ('planned', now());
WITH ripe AS (SELECT id, token, due FROM scheduler WHERE phase = 'planned' AND priority >= 0 AND due <= now() ORDER BY priority, due, id LIMIT 10000 FOR UPDATE),
  ranked AS (SELECT *, CASE WHEN token IS NOT NULL THEN row_number() OVER (PARTITION BY token ORDER BY due, id) END AS place FROM ripe),
  clash AS (SELECT s.token FROM scheduler s JOIN ranked r ON s.token = r.token AND s.id <> r.id WHERE s.token IS NOT NULL AND s.phase = 'waiting'),
  verdict AS (SELECT r.id, c.token IS NOT NULL OR coalesce(place > 1, false) AS lost FROM ranked r LEFT JOIN clash c ON c.token = r.token),
  moved AS (UPDATE scheduler s SET phase = CASE WHEN lost THEN phase 'dropped' ELSE 'waiting' END FROM verdict v WHERE s.id = v.id RETURNING s.id, lost)
SELECT s.id, s.queue, lost FROM scheduler s JOIN moved USING (id) ORDER BY id;
