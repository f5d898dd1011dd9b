create table dq (id int primary key, rank int, mutex varchar(9), state text not null);
insert into dq select g, nullif(g % 3, 1), case when g % 11 > 0 then 'm' || g % 40 end, case when g between 100 and 115 then 'running' else 'waiting' end from generate_series(1, 6000) g;
create index on dq (rank desc, id) where state = 'waiting';
create unique index on dq (mutex) where state = 'running';
analyze dq;
EXPLAIN (COSTS OFF) select id from dq j where state = 'waiting' and not exists (select from dq e where j.mutex is not null and e.mutex = j.mutex and (e.state = 'running' or e.state = 'waiting' and (e.rank > j.rank or e.rank = j.rank and e.id < j.id))) order by rank desc, id limit 1 for update skip locked;
EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF) with head as materialized (select * from dq where state = 'waiting' order by rank desc, id) select id from head where pg_try_advisory_xact_lock(id) limit 1;
EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF) with old as (select ctid from dq order by id limit 3 for update) delete from dq using old where dq.ctid = old.ctid;
EXPLAIN (COSTS OFF) select c.id from dq a join dq b on b.id = a.id and b.mutex = 'm3' left join dq c on c.mutex = b.mutex and c.state = 'running';
create table seen as select ctid as at from dq where id in (50, 51);
update dq set id = -id where id = 50;
select id from dq where ctid = any (array(table seen));
create table sparse as select g as id, case when g % 1000 = 0 then 1 end as token, 0 as tenant from generate_series(1, 3000) g;
analyze sparse;
create function estimate(query text) returns text language plpgsql as $$
  declare plan json; begin execute 'explain (format json) ' || query into plan; return plan -> 0 -> 'Plan' ->> 'Plan Rows'; end $$;
select estimate('with few as materialized (select * from sparse limit 1000) select from few join sparse using (token)');
select estimate('select from sparse where (tenant, id) > (0, 2000)');
