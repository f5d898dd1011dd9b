-- One question for each kind of operator, over TPC-H's tables, with many rows and a short answer. SUITE=operators make bench-duckdb asks them.

-- 1: millions of groups
SELECT count(*), max(n), sum(q) FROM (SELECT l_partkey, l_shipdate, count(*) n, sum(l_quantity) q FROM lineitem GROUP BY 1, 2) g;

-- 2: a million groups
SELECT count(*), max(n), sum(q) FROM (SELECT l_partkey, l_suppkey, count(*) n, sum(l_quantity) q FROM lineitem GROUP BY 1, 2) g;

-- 3: groups of texts
SELECT l_comment, count(*) FROM lineitem GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 5;

-- 4: DISTINCT
SELECT count(*), sum(l_suppkey) FROM (SELECT DISTINCT l_suppkey, l_shipdate FROM lineitem) d;

-- 5: DISTINCT of fewer rows
SELECT count(*), sum(l_suppkey) FROM (SELECT DISTINCT l_partkey, l_suppkey FROM lineitem) d;

-- 6: aggregates of different values
SELECT l_shipmode, count(DISTINCT l_partkey), count(DISTINCT l_orderkey) FROM lineitem GROUP BY 1;

-- 7: UNION
SELECT count(*) FROM (SELECT l_partkey, l_suppkey FROM lineitem UNION SELECT ps_partkey, ps_suppkey FROM partsupp) u;

-- 8: INTERSECT
SELECT count(*) FROM (SELECT l_orderkey, l_shipdate FROM lineitem INTERSECT SELECT o_orderkey, o_orderdate + 30 FROM orders) i;

-- 9: EXCEPT
SELECT count(*) FROM (SELECT ps_partkey, ps_suppkey FROM partsupp EXCEPT SELECT l_partkey, l_suppkey FROM lineitem WHERE l_quantity > 20) e;

-- 10: EXCEPT ALL
SELECT count(*) FROM (SELECT l_partkey FROM lineitem EXCEPT ALL SELECT ps_partkey FROM partsupp) e;

-- 11: a sort
SELECT l_orderkey, l_linenumber FROM lineitem ORDER BY l_extendedprice, l_orderkey, l_linenumber OFFSET 5000000 LIMIT 3;

-- 12: a sort by text
SELECT o_orderkey FROM orders ORDER BY o_comment, o_orderkey OFFSET 1400000 LIMIT 3;

-- 13: the first rows
SELECT l_orderkey, l_linenumber FROM lineitem ORDER BY l_extendedprice DESC, l_orderkey, l_linenumber LIMIT 100;

-- 14: ranks within many partitions
SELECT sum(r) FROM (SELECT rank() OVER (PARTITION BY l_partkey ORDER BY l_shipdate) r FROM lineitem) w;

-- 15: running sums
SELECT max(s) FROM (SELECT sum(o_totalprice) OVER (PARTITION BY o_custkey ORDER BY o_orderkey) s FROM orders) w;

-- 16: a moving frame over all rows
SELECT max(s) FROM (SELECT sum(o_totalprice) OVER (ORDER BY o_orderdate, o_orderkey ROWS 100 PRECEDING) s FROM orders) w;

-- 17: the sum of a row's partition
SELECT count(*) FROM (SELECT l_quantity, sum(l_quantity) OVER (PARTITION BY l_suppkey) s FROM lineitem) w WHERE l_quantity * 400 > s;

-- 18: a join by two columns
SELECT sum(ps_supplycost * l_quantity) FROM lineitem JOIN partsupp ON ps_partkey = l_partkey AND ps_suppkey = l_suppkey;

-- 19: a full join
SELECT count(*), count(o_orderkey), count(c_custkey) FROM orders FULL JOIN customer ON c_custkey = o_custkey;

-- 20: a join by texts
SELECT count(*) FROM orders a JOIN orders b ON a.o_comment = b.o_comment;

-- 21: NOT EXISTS
SELECT count(*) FROM lineitem WHERE NOT EXISTS (SELECT 1 FROM orders WHERE o_custkey = l_partkey AND o_orderdate = l_shipdate);

-- 22: NOT IN
SELECT count(*) FROM lineitem WHERE l_partkey NOT IN (SELECT o_custkey FROM orders);

-- 23: ROLLUP
SELECT count(*), sum(q) FROM (SELECT sum(l_quantity) q FROM lineitem GROUP BY ROLLUP (l_shipmode, l_returnflag, l_shipdate)) g;

-- 24: DISTINCT ON
SELECT count(*), sum(l_orderkey) FROM (SELECT DISTINCT ON (l_partkey) l_orderkey FROM lineitem ORDER BY l_partkey, l_shipdate DESC, l_orderkey) d;

-- 25: many groups with float sums
SELECT count(*), max(s)::bigint, max(a)::bigint FROM (SELECT account, sum(amount) s, avg(amount) a FROM payments GROUP BY 1) g;

-- 26: a million groups with float sums
SELECT count(*), max(s)::bigint FROM (SELECT l_partkey, l_suppkey, sum(l_extendedprice::float8) s FROM lineitem GROUP BY 1, 2) g;

-- 27: many groups with standard deviations
SELECT count(*), max(s)::bigint FROM (SELECT l_partkey, stddev_samp(l_suppkey) s FROM lineitem GROUP BY 1) g;

-- 28: DISTINCT ON a uuid
SELECT count(*), max(amount) FROM (SELECT DISTINCT ON (account) amount FROM payments ORDER BY account, paid DESC, id) d;

-- 29: a uuid join with a small build side
SELECT nation, count(*), max(amount) FROM payments p JOIN accounts a ON a.id = p.account GROUP BY 1 ORDER BY 1;

-- 30: a uuid join with a large build side
SELECT count(*), max(a.amount - b.amount) FROM payments a JOIN payments b ON a.id = b.id;
