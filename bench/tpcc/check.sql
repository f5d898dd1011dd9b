-- The consistency conditions of TPC-C (3.3.2), each with the number of places that break it.
-- The eleventh speaks of a fresh database; here it counts what was delivered since.
WITH d AS (
  SELECT d_w_id AS w, d_id AS d, d_ytd, d_next_o_id, o.*, n.*, l.*, c.*, h.*
  FROM district
  LEFT JOIN (SELECT o_w_id, o_d_id, count(*) AS orders, max(o_id) AS last_order, sum(o_ol_cnt) AS promised FROM orders GROUP BY 1, 2) o
    ON o_w_id = d_w_id AND o_d_id = d_id
  LEFT JOIN (SELECT no_w_id, no_d_id, count(*) AS waiting, min(no_o_id) AS first_new, max(no_o_id) AS last_new FROM new_order GROUP BY 1, 2) n
    ON no_w_id = d_w_id AND no_d_id = d_id
  LEFT JOIN (SELECT ol_w_id, ol_d_id, count(*) AS lines FROM order_line GROUP BY 1, 2) l ON ol_w_id = d_w_id AND ol_d_id = d_id
  LEFT JOIN (SELECT c_w_id, c_d_id, sum(c_delivery_cnt) AS delivered FROM customer GROUP BY 1, 2) c ON c_w_id = d_w_id AND c_d_id = d_id
  LEFT JOIN (SELECT h_w_id, h_d_id, sum(h_amount) AS paid FROM history GROUP BY 1, 2) h ON h_w_id = d_w_id AND h_d_id = d_id
), o AS (
  SELECT o_w_id, o_d_id, o_c_id, o_ol_cnt, o_carrier_id, no_o_id, lines, undelivered, amount
  FROM orders
  LEFT JOIN new_order ON no_w_id = o_w_id AND no_d_id = o_d_id AND no_o_id = o_id
  LEFT JOIN (SELECT ol_w_id, ol_d_id, ol_o_id, count(*) AS lines, count(*) - count(ol_delivery_d) AS undelivered, sum(ol_amount) AS amount
             FROM order_line GROUP BY 1, 2, 3) l ON ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id
), c AS (
  SELECT c_balance, c_ytd_payment, coalesce(amount, 0) AS amount, coalesce(paid, 0) AS paid
  FROM customer
  LEFT JOIN (SELECT o_w_id, o_d_id, o_c_id, sum(amount) AS amount FROM o WHERE undelivered = 0 GROUP BY 1, 2, 3) o
    ON o_w_id = c_w_id AND o_d_id = c_d_id AND o_c_id = c_id
  LEFT JOIN (SELECT h_c_w_id, h_c_d_id, h_c_id, sum(h_amount) AS paid FROM history GROUP BY 1, 2, 3) h
    ON h_c_w_id = c_w_id AND h_c_d_id = c_d_id AND h_c_id = c_id
)
SELECT 1 AS condition, count(*) AS broken FROM warehouse WHERE w_ytd IS DISTINCT FROM (SELECT sum(d_ytd) FROM district WHERE d_w_id = w_id)
UNION ALL SELECT 2, count(*) FROM d WHERE d_next_o_id - 1 IS DISTINCT FROM last_order OR last_new <> last_order
UNION ALL SELECT 3, count(*) FROM d WHERE last_new - first_new + 1 <> waiting
UNION ALL SELECT 4, count(*) FROM d WHERE promised IS DISTINCT FROM lines
UNION ALL SELECT 5, count(*) FROM o WHERE (o_carrier_id IS NULL) <> (no_o_id IS NOT NULL)
UNION ALL SELECT 6, count(*) FROM o WHERE o_ol_cnt IS DISTINCT FROM lines
UNION ALL SELECT 7, count(*) FROM o WHERE undelivered <> CASE WHEN o_carrier_id IS NULL THEN lines ELSE 0 END
UNION ALL SELECT 8, count(*) FROM warehouse WHERE w_ytd IS DISTINCT FROM (SELECT sum(h_amount) FROM history WHERE h_w_id = w_id)
UNION ALL SELECT 9, count(*) FROM d WHERE d_ytd IS DISTINCT FROM paid
UNION ALL SELECT 10, count(*) FROM c WHERE c_balance <> amount - paid
UNION ALL SELECT 11, count(*) FROM d WHERE orders - coalesce(waiting, 0) <> 2100 + delivered
UNION ALL SELECT 12, count(*) FROM c WHERE c_balance + c_ytd_payment <> amount
ORDER BY 1;
