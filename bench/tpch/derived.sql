-- Tables with uuid keys and floats for operators.sql. Both databases derive them from the TPC-H tables.
CREATE TABLE accounts AS SELECT md5(c_custkey::text)::uuid AS id, c_nationkey AS nation, c_acctbal::float8 AS balance FROM customer;
CREATE TABLE payments AS SELECT md5(o_orderkey::text)::uuid AS id, md5(o_custkey::text)::uuid AS account, o_orderdate AS paid, o_totalprice::float8 AS amount FROM orders;
