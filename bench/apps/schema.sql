-- A shop, its support desk, a forum and a log: tables as applications have them, with a few large customers, popular
-- products and busy days, and many small ones.
create table tenant (id int primary key, name text not null, plan text not null);
create table person (id int primary key, tenant int not null references tenant, email text not null unique, name text not null, born date, active boolean not null, created timestamptz not null);
create table product (id int primary key, name text not null, category int not null, price numeric(10,2) not null, stock int not null, tags text[] not null, info jsonb not null);
create table orders (id int primary key, person int not null references person, tenant int not null, status text not null, total numeric(12,2), placed timestamptz not null, shipped date);
create table line (order_id int not null references orders, nr int not null, product int not null references product, amount int not null, price numeric(10,2) not null, primary key (order_id, nr));
create table ticket (id int primary key, tenant int not null, person int not null, assignee int, state text not null, priority int not null, title text not null, opened timestamptz not null, closed timestamptz);
create table comment (id int primary key, ticket int not null references ticket, author int not null, written timestamptz not null, body text not null);
create table label (id int primary key, word text not null unique);
create table ticket_label (ticket int not null references ticket, label int not null references label, primary key (ticket, label));
create table job (id int primary key, queue text not null, state text not null, run_at timestamptz not null, tries int not null, payload jsonb not null);
create table event (id bigint not null, tenant int not null, kind text not null, at timestamptz not null, person int, amount int not null) partition by range (at);
create table event_1 partition of event for values from ('2024-01-01 00:00+00') to ('2024-04-01 00:00+00');
create table event_2 partition of event for values from ('2024-04-01 00:00+00') to ('2024-07-01 00:00+00');
create table event_3 partition of event for values from ('2024-07-01 00:00+00') to ('2024-10-01 00:00+00');
create table event_4 partition of event for values from ('2024-10-01 00:00+00') to ('2025-01-01 00:00+00');

insert into tenant select g, 'tenant ' || g, case when g <= 5 then 'large' when g % 10 = 0 then 'paid' else 'free' end from generate_series(1, 2000) g;
insert into person select g, 1 + floor(2000 * power((g * 7919 % 99991) / 99991.0::float8, 4))::int, 'p' || g || '@example.org', (array['Ada','Ben','Cleo','Dan','Eve','Finn','Gil','Hanna'])[1 + g % 8] || ' ' || g,
  date '1950-01-01' + g * 13 % 20000, g % 20 <> 0, timestamptz '2020-01-01 00:00+00' + g * interval '40 minutes' from generate_series(1, 50000) g;
insert into product select g, 'product ' || g, 1 + floor(100 * power((g * 104729 % 9973) / 9973.0::float8, 2))::int, (g * 37 % 50000) / 100.0 + 1, g % 50, array['t' || g % 30, 't' || g % 7],
  jsonb_build_object('color', (array['red','green','blue'])[1 + g % 3], 'weight', g % 1000, 'sizes', jsonb_build_array(g % 5, g % 11)) from generate_series(1, 20000) g;
insert into orders select g, p, (select tenant from person where id = p), case when g % 100 = 0 then 'new' when g % 37 = 0 then 'open' when g % 50 = 1 then 'cancelled' else 'done' end, null,
  timestamptz '2023-01-01 00:00+00' + g * interval '3 minutes', case when g % 37 <> 0 then date '2023-01-02' + g / 480 end
  from (select g, 1 + floor(50000 * power((g * 7 % 99989) / 99989.0::float8, 3))::int as p from generate_series(1, 300000) g) s;
insert into line select o, n, 1 + floor(20000 * power((o::bigint * 31 + n * 7919) % 99971 / 99971.0::float8, 3))::int, 1 + (o + n) % 4, (o * 7 + n) % 9000 / 100.0 + 1 from generate_series(1, 300000) o, generate_series(1, 1 + o % 5) n;
update orders set total = s.t from (select order_id, sum(amount * price) as t from line group by 1) s where s.order_id = id;
insert into ticket select g, 1 + floor(2000 * power((g * 7907 % 99961) / 99961.0::float8, 4))::int, 1 + g * 31 % 50000, nullif(g * 17 % 90, 0), case when g > 195000 then 'open' when g % 211 = 0 then 'waiting' else 'closed' end, 1 + g % 5,
  (array['cannot','slow','error','question','wish'])[1 + g % 5] || ' about ' || (array['login','invoice','export','search','mail','print'])[1 + g % 6] || ' ' || g,
  timestamptz '2022-06-01 00:00+00' + g * interval '7 minutes', case when g <= 195000 then timestamptz '2022-06-02 00:00+00' + g * interval '7 minutes' + g % 100 * interval '1 hour' end from generate_series(1, 200000) g;
insert into comment select g, 1 + floor(200000 * power((g::bigint * 7919 % 99991) / 99991.0::float8, 2))::int, 1 + g % 90, timestamptz '2022-06-01 00:00+00' + g * interval '4 minutes', repeat('word' || g % 97 || ' ', 1 + g % 20) from generate_series(1, 400000) g;
insert into label select g, 'label' || g from generate_series(1, 200) g;
insert into ticket_label select distinct 1 + g * 13 % 200000, 1 + floor(200 * power((g::bigint * 7919 % 9973) / 9973.0::float8, 3))::int from generate_series(1, 300000) g;
insert into job select g, 'q' || g % 5, case when g > 249000 then 'ready' when g % 500 = 0 then 'failed' else 'done' end, timestamptz '2024-06-01 00:00+00' + g * interval '20 seconds', g % 3, jsonb_build_object('n', g) from generate_series(1, 250000) g;
insert into event select g, 1 + floor(2000 * power((g::bigint * 7919 % 99991) / 99991.0::float8, 4))::int, (array['view','view','view','click','click','buy','login'])[1 + g % 7], timestamptz '2024-01-01 00:00+00' + g * interval '52 seconds', nullif(g * 31 % 50000, 0), g % 100 from generate_series(1, 600000) g;

create index on person (tenant, name); create index on person (created);
create index on product (category, price); create index on product (name text_pattern_ops); create index on product using gin (tags); create index on product using gin (info);
create index on orders (person, placed); create index on orders (placed); create index on orders (tenant, placed desc); create index on orders (status) where status <> 'done';
create index on line (product);
create index on ticket (tenant, opened); create index on ticket (person); create index on ticket (assignee, state); create index on ticket (state) where state <> 'closed'; create index on ticket (opened);
create index on ticket using gin (to_tsvector('simple', title));
create index on comment (ticket, written); create index on comment (author);
create index on ticket_label (label);
create index on job (queue, run_at) where state = 'ready'; create index on job (state, run_at);
create index on event (at); create index on event (tenant, at); create index on event (person);

create view order_totals as select person, count(*) as n, sum(total) as spent, max(placed) as latest from orders group by person;
create view ticket_list as select t.id, t.title, t.state, t.opened, t.tenant, p.name as author, a.name as helper, (select count(*) from comment c where c.ticket = t.id) as comments
  from ticket t join person p on p.id = t.person left join person a on a.id = t.assignee;
create view activity as select 'order' as what, id, person, placed as at from orders union all select 'ticket', id, person, opened from ticket union all select 'comment', id, author, written from comment;
create view latest_order as select distinct on (person) person, id, placed, total from orders order by person, placed desc;
