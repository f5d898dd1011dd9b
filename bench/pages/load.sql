-- An issue tracker: 300,000 rows of 500 bytes with random keys and five indexes. Each of 400 projects has 750 issues.
CREATE TABLE issues (id uuid PRIMARY KEY, project int NOT NULL, number int NOT NULL, assignee int, state text NOT NULL, priority int NOT NULL,
  created timestamptz NOT NULL, updated timestamptz NOT NULL, title text NOT NULL, body text);
INSERT INTO issues
SELECT md5(n::text)::uuid, n % 400, n / 400, nullif(n::bigint * 7919 % 5003, 0), (ARRAY['open', 'started', 'done', 'closed', 'done'])[1 + n / 7 % 5], n / 11 % 4,
       timestamptz '2024-01-01 00:00+00' + n * interval '1 minute', timestamptz '2025-01-01 00:00+00' + n::bigint * 104729 % 300007 * interval '1 second',
       'Issue ' || md5('t' || n), (SELECT string_agg(md5(n || '.' || k), ' ') FROM generate_series(1, 12) k)
FROM generate_series(1, 300000) n;
CREATE INDEX ON issues (project);
CREATE INDEX ON issues (assignee, updated);
CREATE INDEX ON issues (created);
CREATE INDEX ON issues (title);
