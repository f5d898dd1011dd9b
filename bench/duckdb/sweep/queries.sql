-- Queries that stress one operator. All are common. The first line of each is its name.

-- sums of one column plus constants
SELECT sum(int4_f), sum(int4_f + 1), sum(int4_f + 2), sum(int4_f + 3), sum(int4_f + 4), sum(int4_f + 5), sum(int4_f + 6), sum(int4_f + 7) FROM t

-- a shared subexpression
SELECT min(length(lower(text_f)) + 1), max(length(lower(text_f)) + 2), sum(length(lower(text_f))) FROM t

-- a short IN list on a sorted column
SELECT count(*), sum(int4_f) FROM t WHERE id IN (5, 70000, 140000)

-- a selective filter before a date_trunc group
SELECT count(*) FROM (SELECT date_trunc('month', timestamp_f), sum(int4_f) FROM t WHERE int4_o = 7 GROUP BY 1) g

-- sum(DISTINCT) of 38 digits
SELECT sum(DISTINCT wide) FROM t

-- a join with a wide build side
SELECT max(b.text_f), max(b.text_o), max(b.int8_f), max(b.numeric_f), max(b.date_f), max(b.timestamp_f), max(b.float8_f) FROM t a JOIN t b ON b.id = a.int4_f

-- a join that returns every row
SELECT sum(a.int4_f + b.int4_o) FROM t a JOIN t b ON b.id = a.many + 1

-- a join on text
SELECT count(*) FROM t a JOIN t b ON b.text_o = a.text_o

-- a left join on two keys
SELECT count(b.id) FROM t a LEFT JOIN t b ON b.many = a.int4_f AND b.few = a.few

-- NOT EXISTS
SELECT count(*) FROM t a WHERE NOT EXISTS (SELECT 1 FROM t b WHERE b.int4_f = a.id)

-- the newest row of each key
SELECT count(*), sum(int4_f), max(text_f) FROM (SELECT *, row_number() OVER (PARTITION BY many ORDER BY timestamp_o DESC, id) AS n FROM t) r WHERE n = 1

-- DISTINCT ON
SELECT sum(int4_f) FROM (SELECT DISTINCT ON (many) int4_f FROM t ORDER BY many, timestamp_o, id) r

-- DISTINCT of several columns
SELECT count(*) FROM (SELECT DISTINCT text_d, date_f, few FROM t) d

-- ROLLUP
SELECT count(*), sum(s) FROM (SELECT sum(numeric_f) s FROM t GROUP BY ROLLUP (few, text_d, int4_s)) g

-- the top of a sort
SELECT sum(id) FROM (SELECT id FROM t ORDER BY text_f, id LIMIT 100) s

-- a deep page of a sort
SELECT sum(id) FROM (SELECT id FROM t ORDER BY numeric_f, id LIMIT 100 OFFSET 20000) s

-- UNION
SELECT count(*) FROM (SELECT int4_f FROM t UNION SELECT many FROM t) u

-- EXCEPT
SELECT count(*) FROM (SELECT int4_f FROM t EXCEPT SELECT many FROM t) u

-- a pivot by FILTER
SELECT sum(a + b + c) FROM (SELECT sum(numeric_f) FILTER (WHERE few = 1) a, sum(numeric_f) FILTER (WHERE few = 2) b, count(*) FILTER (WHERE bool_f) c FROM t GROUP BY date_f) p

-- a share of the total
SELECT max(share) FROM (SELECT float8_f / sum(float8_f) OVER (PARTITION BY few) AS share FROM t) s

-- a lateral unnest
SELECT count(part) FROM t , unnest(string_to_array(text_f, '@')) part

-- unnest
SELECT count(part) FROM (SELECT unnest(string_to_array(text_f, '@')) part FROM t) u
