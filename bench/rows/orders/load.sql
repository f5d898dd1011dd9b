-- The primary key is random, so the orders of one customer are scattered over the table.
CREATE TABLE orders (id uuid PRIMARY KEY, customer int NOT NULL, created timestamptz NOT NULL, status text, total numeric(10, 2), note text);
INSERT INTO orders
SELECT md5(n::text)::uuid, n % 10000, timestamptz '2024-01-01 00:00+00' + n * interval '10 seconds',
       (ARRAY['open', 'paid', 'shipped'])[1 + n % 3], n % 99991 / 100.0, 'Leave the parcel at the door; reference ' || md5('r' || n)
FROM generate_series(1, 1000000) n;
CREATE INDEX ON orders (customer, created);
