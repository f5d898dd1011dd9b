-- What the questions of the grammars ask about: the same rows in a table, in partitions, in a child and behind a policy, with the same indexes.
drop schema if exists forms cascade;
create schema forms;
set search_path = forms;
create extension pg_trgm schema forms;
create extension citext schema forms;
create domain natural_number as int check (value >= 0);
create table model as
select i id, i::bigint * 3 b, (i % 30000)::smallint s, (i / 7.0)::numeric(12, 2) n, i / 3.0::float8 f, md5(i::text) t, md5('v' || i)::varchar(40) v,
  md5('c' || i)::char(32) ch, md5('ci' || i)::citext ci, date '1800-01-01' + i d, timestamp '2020-01-01' + i * interval '1 h' ts,
  timestamptz '2020-01-01' + i * interval '1 h' tz, md5(i::text)::uuid u, case when i % 9000 = 0 then 'new' else 'done' end state,
  i::natural_number o, i % 9000 = 0 fl, nullif(i % 9000, 0) nu, i / 10 g, i % 10 h, array[i, i + 100000] ar, jsonb_build_object('k', i) j,
  to_tsvector('simple', 'w' || i) tv, int4range(i, i + 2) r, point(i % 300, i / 300) pt, '10.0.0.0'::inet + i ip, 'N' || i nm
from generate_series(1, :rows) i;
create table plain (like model, primary key (id));
create table parted (like model, primary key (id)) partition by hash (id);
create table parted_0 partition of parted for values with (modulus 2, remainder 0);
create table parted_1 partition of parted for values with (modulus 2, remainder 1);
create table ranged (like model, primary key (id)) partition by range (id);
create table ranged_0 partition of ranged for values from (0) to (30000);
create table ranged_1 partition of ranged for values from (30000) to (90000);
create table ranged_rest partition of ranged default;
create table empty (like model);
create table parent (like model);
create table child (more int, unique (id)) inherits (parent);
do $$ declare name text; keys text; begin
  foreach name in array '{plain, parted, ranged, child}'::text[] loop
    execute format('insert into %s select * from model', name);
    foreach keys in array array['(b)', '(s)', '(n)', '(f desc)', '(t text_pattern_ops)', '(v, id)', '(ch)', '(ci)', '(d)', '(ts)', '(tz)', '(u)', '(o)',
      '(b) where fl', '(b) where state = ''new''', '(nu)', '(g, h)', '(lower(nm))', '(((j ->> ''k'')::int))', '(ip)', 'using gin (ar)', 'using gin (j)',
      'using gin (tv)', 'using gin (nm gin_trgm_ops)', 'using gist (r)', 'using gist (pt)'] loop
      execute format('create index on %s %s', name, keys);
    end loop;
  end loop;
end $$;
drop table model;
create table one (k int primary key, z int);
insert into one values (1, 1);
create view seen as select * from plain;
create view chosen as select * from seen where h >= 0;
create view barred with (security_barrier) as select * from plain where h >= 0;
create view united as select * from plain union all select * from empty;
create function called() returns setof plain language sql stable as 'select * from plain';
