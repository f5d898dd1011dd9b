-- A line each. {{3|(#)}} stands for (1),(2),(3).
insert into a(id,g,t) values {{20000|(# + 200000, 7, 'x#')}}
insert into a(id,g,t) select i,i%1000,md5(i::text) from generate_series(200001,250000) i
insert into b select * from a
insert into c select i,i from generate_series(25001,75000) i on conflict(id) do update set v=excluded.v
insert into c select i,i from generate_series(1,50000) i on conflict do nothing
update a set n=n+1
update a set g=g+1 where id%5=0
update a set n=c.v from c where c.id=a.id
delete from c where id%2=0
delete from a where id>50000 and id not in (select a_id from f)
delete from a using c where a.id=c.id+50000
delete from f; delete from a where id<=20000
insert into f select i,i from generate_series(20001,40000) i
merge into c using (select i from generate_series(40000,60000) i) s on c.id=s.i when matched then update set v=v+1 when not matched then insert values(s.i,0)
insert into p select i,'x' from generate_series(1,100000) i
insert into tr select i,i from generate_series(1,50000) i
create index on a(t,g)
create index on a(n)
create index on a using gin(r)
create index on a using gin(j)
create index on a using gin(to_tsvector('simple',t))
create index on a using gist(int4range(g,g+10))
alter table a add column z int default 5
alter table a add column z float default random()
alter table a alter t set not null
alter table a add check (g>=0)
alter table a add foreign key (id) references a(id)
alter table a add unique (id,g)
refresh materialized view m
truncate b
create table z as select * from a
select addup(1000000)
select sum(one(g)) from a
select length(string_agg(t,',')) from a
select array_length(array_agg(id order by t),1) from a
select sum((j->>'k')::int) from a
select count(*) from a where j @> '{"k":5}'
select length(jsonb_agg(j)::text) from a
update a set j=jsonb_set(j,'{k}','1') where id<20000
select sum(length(row_to_json(a)::text)) from a
select count(*) from a where t ~ '^[a-f]+[0-9]{3}'
select sum(length(regexp_replace(t,'[0-9]+','x','g'))) from a
select count(*) from a where t like '%abc%'
select count(distinct upper(substr(t,1,4))) from a
select count(distinct to_char(d,'YYYY-MM-DD HH24')) from a
select date_trunc('day',d),count(*) from a group by 1 order by 1
select max(r) from (select rank() over (partition by g order by n) r from a) x
select max(r) from (select sum(n) over (order by id) r from a) x
select max(r) from (select n-lag(n) over (partition by g order by id) r from a) x
select t from a order by t desc offset 99990
select id from a order by g,t offset 99990
select distinct on (g) g,t from a order by g,n desc
select sum(n),avg(n),stddev(n),max(n) from a
select percentile_cont(0.5) within group (order by n) from a
with recursive r(n) as (select 1 union all select n+1 from r where n<50000) select sum(n) from r
select x,count(*) from a,unnest(r) x group by 1 order by 2 desc limit 5
select sum(x.id) from generate_series(0,999) g, lateral (select id from a where a.g=g order by n desc limit 3) x
select count(*) from (select g from a intersect select v from c) x
select max(md5(t)) from a
explain select * from a join c using(id)
do $$ begin for i in 1..5000 loop begin insert into c values(i+900000,1); exception when others then null; end; end loop; end $$
do $$ declare r record; s bigint:=0; begin for r in select * from c loop s:=s+r.v; end loop; end $$
do $$ declare x int; begin for i in 1..10000 loop select v into x from c where id=i; end loop; end $$
do $$ begin for i in 1..10000 loop update c set v=v+1 where id=i; end loop; end $$
vacuum a
analyze a
select sum(length(to_tsvector('english',w))) from doc
select count(*) from doc where to_tsvector('english',w) @@ to_tsquery('english','lorem & ipsum7')
select max(ts_rank(to_tsvector('simple',w),to_tsquery('simple','ipsum7'))) from doc
select max(length(ts_headline('english',w,to_tsquery('ipsum7')))) from doc where id<2000
insert into big select i,repeat(md5(i::text),500) from generate_series(1,2000) i
select sum(length(t)) from big
select sum(length(substr(t,5000,10))) from big
select max(md5(t)) from big
select jsonb_agg(jsonb_build_object('a',id,'b',t)) from a where id<20000
select k.key,count(*) from a,jsonb_each(j) k group by 1
select count(*) from a where jsonb_path_exists(j,'$.l[*] ? (@ > 99990)')
select sum(x::int) from a, jsonb_array_elements_text(j->'l') x
select j from a order by j limit 5
select sum(length((j||'{"z":1}')::text)) from a
select count(j::text::json->'k') from a
select sum(x.k) from a, jsonb_to_record(j) x(k int, v text)
select sum(cardinality(r||g)) from a
select count(*) from a where r && array[3,5]
select count(*) from a where 7 = any(r)
select sum(length(array_to_string(r,','))) from a
select sum(cardinality(string_to_array(t,'a'))) from a
select sum(length(split_part(t,'a',2))) from a
select max(translate(t,'abc','xyz')) from a
select max(replace(t,'ab','xyz')) from a
select max(lpad(t,40,'*')) from a
select max(format('%s-%I-%L',g,t,t)) from a
select max(concat_ws('-',g,t,n)) from a
select sum(position('ab' in t)) from a
select max(reverse(t)) from a
select max(initcap(t)) from a
select count(*) from a, regexp_matches(t,'[0-9]{3}','g')
select count(*) from a, regexp_split_to_table(t,'[a-c]')
select count(*) from a where t ilike '%ABC%'
select count(*) from a where t similar to '%(abc|def)%'
select sum(n*n) from a
select sum(n/(g+1)) from a
select sum(round(n,2)) from a
select sum(power(n,2)) from a where id<20000
select max(n::text) from a
select sum(sqrt(g)*ln(g+1)+sin(g)) from a
select sum(id/(g+1)+id%7) from a
select max(d+g*interval '1 day') from a
select max(age(d,'2023-01-01')) from a
select sum(extract(epoch from d)) from a
select max(to_date(to_char(d,'YYYYMMDD'),'YYYYMMDD')) from a
select max(d at time zone 'Europe/Berlin') from a
select count(*) from generate_series('2020-01-01'::timestamp,'2024-01-01','10 min')
select count(distinct gen_random_uuid()) from a
select max(encode(sha256(t::bytea),'hex')) from a
select sum(case g%5 when 0 then 1 when 1 then 2 when 2 then 3 else 4 end) from a
select count(distinct t) from a
select count(*) from (select t,count(*) from a group by t) x
select count(*) from (select g,r,count(*) from a group by g,r) x
select count(*) from (select g%10,r[1],count(*) from a group by cube(1,2)) x
select mode() within group (order by g) from a
select max(x) from (select ntile(100) over (order by n) x from a) y
select max(x) from (select first_value(t) over (partition by g order by d) x from a) y
select max(x) from (select avg(n) over (order by id rows between 10 preceding and current row) x from a) y
select max(x) from (select count(*) over (order by d range between '1 hour' preceding and current row) x from a) y
select count(*) from a x join a y on x.g=y.g and x.id<2000
select count(*) from a where not exists (select 1 from c where c.id=a.id)
select count(*) from a where id not in (select id from c)
select count(*) from c x join c y on x.id=y.v or x.id=y.id+1 where x.id<200
select count(*) from c x join generate_series(1,1000) g on x.id between g*10 and g*10+3
select sum((select count(*) from a y where y.g=x.id)) from c x where x.id<1000
select count(*) from (select t from a union select t from a) x
select count(*) from (select id from a except select id from c) x
with x as (select g,sum(n) s from a group by g) select count(*) from x join x y using(s)
select count(*) from (values {{10000|(#)}}) v(x)
select count(*) from a where id in ({{10000|#*3}})
create sequence sq; select max(nextval('sq')) from generate_series(1,50000)
create temp table tt as select * from c; create index on tt(v); analyze tt; drop table tt
do $$ begin for i in 1..50 loop execute 'create table zz'||i||'(a int primary key,b text)'; end loop; end $$
select count(*) from (select * from c for update) x
do $$ declare s text:=''; begin for i in 1..20000 loop s:=s||'x'; end loop; end $$
do $$ declare x int; begin for i in 1..50000 loop x:=one(i); end loop; end $$
do $$ declare a int[]:='{}'; begin for i in 1..50000 loop a:=a||i; end loop; end $$
do $$ declare x int:=0; begin for i in 1..200000 loop if i%3=0 then x:=x+1; elsif i%3=1 then x:=x-1; else x:=x+2; end if; end loop; end $$
do $$ declare x int; begin for i in 1..5000 loop execute 'select v from c where id=$1' into x using i; end loop; end $$
do $$ declare j jsonb:='{}'; begin for i in 1..2000 loop j:=j||jsonb_build_object(i::text,i); end loop; end $$
select count(xmlelement(name a,t)) from a
select count(*) from pg_class c join pg_attribute a on a.attrelid=c.oid join pg_type t on t.oid=a.atttypid
select count(*) from information_schema.columns
select count(*) from information_schema.table_constraints join information_schema.key_column_usage using(constraint_name)
do $$ declare r a%rowtype; n int:=0; begin for r in select * from a loop if r.g=3 then n:=n+length(r.t); end if; end loop; end $$
create function rs(x int) returns setof int language sql as $$ select id from c where id between x and x+2 $$; select count(*) from c, rs(c.id) where c.id<10000
create procedure pp(inout x int) language plpgsql as $$ begin x:=x+1; end $$; do $$ declare x int:=0; begin for i in 1..20000 loop call pp(x); end loop; end $$
select count(*) from a where t in ({{5000|md5('#')}})
create function sd(x int) returns int language plpgsql security definer set search_path='' as $$ begin return (select v from everyday.c where id=x); end $$; select sum(sd(id)) from a where id<10000
do $$ begin for i in 1..3000 loop merge into c using (values(i*20,1)) s(k,w) on id=k when matched then update set v=v+w when not matched then insert values(k,w); end loop; end $$
do $$ declare k refcursor; x int; begin for i in 1..3000 loop open k for select v from c where id=i; fetch k into x; close k; end loop; end $$
create index on a using gist(tsrange(d,d+'1 hour')); do $$ begin for i in 1..1000 loop perform id from a where tsrange(d,d+'1 hour') @> timestamp '2024-01-02'+i*interval '1 min'; end loop; end $$
select count(*) from c where exists(select from f where f.id=c.id limit 1)
select count(*) from c left join lateral (select a_id from f where f.id=c.id) x on true
do $$ declare p int; begin for i in 1..5000 loop update c set v=coalesce(p,v) where id=i; end loop; end $$
