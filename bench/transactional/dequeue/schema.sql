-- One queue for each workload, and a view by which its contents are compared.
CREATE FUNCTION due_at(n bigint) RETURNS timestamptz LANGUAGE sql STABLE
  RETURN CASE n WHEN 1 THEN timestamptz '2999-01-01 Z' ELSE timestamptz '2020-01-01 Z' + n * interval '1 s' END;

CREATE TABLE advisory (id uuid PRIMARY KEY, n bigserial, priority int, due timestamptz, finished timestamptz, arguments jsonb);
INSERT INTO advisory (id, priority, due, arguments) SELECT md5(g::text)::uuid, 0, due_at(g), jsonb_build_object('order', g) FROM generate_series(1, :jobs) g;
CREATE INDEX ON advisory (priority, n) WHERE finished IS NULL;
CREATE INDEX ON advisory (due) WHERE finished IS NULL;
CREATE VIEW advisory_state AS SELECT count(*), sum(n) FROM advisory WHERE finished IS NULL;

CREATE TYPE phase AS ENUM ('planned', 'waiting', 'running', 'done', 'dropped');
CREATE TABLE mutex (id bigserial PRIMARY KEY, rank int NOT NULL DEFAULT 0, resource text, phase phase NOT NULL DEFAULT 'waiting', due timestamptz);
INSERT INTO mutex (resource, due) SELECT CASE WHEN g % 2 = 0 THEN 'r' || g % 500 END, due_at(g) FROM generate_series(1, :jobs) g;
CREATE UNIQUE INDEX ON mutex (resource) WHERE phase = 'running';
CREATE INDEX ON mutex (id, resource) WHERE phase IN ('waiting', 'running');
CREATE INDEX ON mutex (rank DESC, id) WHERE phase = 'waiting';
CREATE VIEW mutex_state AS SELECT phase, count(*), sum(id) FROM mutex GROUP BY 1 ORDER BY 1;

CREATE TABLE composite (kind text, name text, due timestamptz NOT NULL, taken bool NOT NULL, version bigint NOT NULL, PRIMARY KEY (kind, name));
INSERT INTO composite SELECT 'mail', md5(g::text), due_at(g), false, 1 FROM generate_series(1, :jobs) g;
CREATE INDEX ON composite (due);
CREATE VIEW composite_state AS SELECT name, taken, version FROM composite WHERE version > 1 ORDER BY 1;

CREATE TABLE scheduler (id bigserial PRIMARY KEY, queue text NOT NULL DEFAULT 'default', priority int2 NOT NULL DEFAULT 1, phase phase NOT NULL, due timestamptz NOT NULL, token bytea);
INSERT INTO scheduler (phase, due) SELECT CASE WHEN g < 10 THEN phase 'planned' ELSE 'waiting' END, due_at(g) FROM generate_series(1, :jobs) g;
CREATE INDEX ON scheduler (phase, queue, priority, due, id);
CREATE UNIQUE INDEX ON scheduler (token) WHERE token IS NOT NULL AND phase = 'waiting';
CREATE VIEW scheduler_state AS SELECT phase, count(*), sum(id) FROM scheduler GROUP BY 1 ORDER BY 1;
VACUUM ANALYZE;
