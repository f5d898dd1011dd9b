\set ON_ERROR_STOP on
\set QUIET on
\pset footer off
\echo
\echo '== The SQL of PostgreSQL: a shop with 1,000 products and 20,000 customers =='
CREATE TABLE categories (id int PRIMARY KEY, parent int REFERENCES categories, name text NOT NULL UNIQUE);
CREATE TABLE products (id int PRIMARY KEY, category int NOT NULL REFERENCES categories, name text NOT NULL, price numeric(8,2) NOT NULL CHECK (price > 0));
CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, city text NOT NULL, since date NOT NULL);
CREATE TABLE orders (id int PRIMARY KEY, customer int NOT NULL REFERENCES customers, placed timestamptz NOT NULL);
CREATE TABLE lines (order_id int REFERENCES orders, line int, product int NOT NULL REFERENCES products, quantity int NOT NULL, PRIMARY KEY (order_id, line));
INSERT INTO categories SELECT i, CASE WHEN i > 4 THEN 1 + i % 4 END, 'category ' || i FROM generate_series(1, 20) i;
INSERT INTO products SELECT i, 5 + i % 16, 'product ' || i, 1 + i * 7919 % 9999 / 100.0 FROM generate_series(1, 1000) i;
INSERT INTO customers SELECT i, 'customer ' || i, (ARRAY['Lima', 'Oslo', 'Pune', 'Rome'])[1 + i % 4], date '2020-01-01' + i % 1500 FROM generate_series(1, 20000) i;
\timing on
\echo -n 'Loading the orders, with their foreign keys checked. '
INSERT INTO orders SELECT i, 1 + i * 7919 % 20000, timestamptz '2024-01-01 00:00+00' + i * interval '7 minutes' FROM generate_series(1, current_setting('demo.orders')::int) i;
\echo -n 'Loading the lines. '
INSERT INTO lines SELECT o, l, 1 + (o * 31 + l * 17) % 1000, 1 + (o + l) % 5 FROM generate_series(1, current_setting('demo.orders')::int) o, generate_series(1, 3) l;
\echo -n 'An index of the orders. '
CREATE INDEX ON orders (customer, placed);
\echo -n 'Statistics. '
ANALYZE;
SELECT (SELECT count(*) FROM orders) AS orders, (SELECT count(*) FROM lines) AS lines;
\unset QUIET

\echo
\echo Revenue by city and quarter, and how it grew:
SELECT c.city, to_char(o.placed, 'YYYY "Q"Q') AS quarter, sum(l.quantity * p.price) AS revenue,
       round(100 * sum(l.quantity * p.price) / lag(sum(l.quantity * p.price)) OVER (PARTITION BY c.city ORDER BY to_char(o.placed, 'YYYY "Q"Q')) - 100, 1) AS growth
  FROM lines l JOIN products p ON p.id = l.product JOIN orders o ON o.id = l.order_id JOIN customers c ON c.id = o.customer
 WHERE o.placed < '2025-01-01' GROUP BY 1, 2 ORDER BY 1, 2;

\echo
\echo The last three orders of one customer, by an index:
SELECT c.name, o.* FROM customers c, LATERAL (SELECT id, placed FROM orders WHERE customer = c.id ORDER BY placed DESC LIMIT 3) o WHERE c.id = 4242;

\echo
\echo Products sold under each top category, through the tree below it:
WITH RECURSIVE tree AS (SELECT id, id AS top FROM categories WHERE parent IS NULL UNION ALL SELECT c.id, t.top FROM categories c JOIN tree t ON c.parent = t.id)
SELECT c.name, count(DISTINCT p.id) AS products, sum(l.quantity) AS sold
  FROM tree t JOIN categories c ON c.id = t.top JOIN products p ON p.category = t.id JOIN lines l ON l.product = p.id GROUP BY 1 ORDER BY 1;

\echo
\echo An order that is there already is changed:
INSERT INTO lines VALUES (1, 1, 49, 2) ON CONFLICT (order_id, line) DO UPDATE SET quantity = lines.quantity + excluded.quantity RETURNING *;
