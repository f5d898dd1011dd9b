-- The transactions of transactions.go as PL/pgSQL functions, for tpcc -procedures. A customer is given by id, or by last name if that is not empty.
CREATE FUNCTION find_customer(w int, d int, id int, last_name text) RETURNS int LANGUAGE plpgsql AS $$
DECLARE ids int[];
BEGIN
  IF last_name = '' THEN RETURN id; END IF;
  ids := ARRAY(SELECT c_id FROM customer WHERE c_w_id = w AND c_d_id = d AND c_last = last_name ORDER BY c_first);
  RETURN ids[(cardinality(ids) + 1) / 2];
END $$;

-- The lines must be sorted by supplier and item, so that two orders never deadlock.
CREATE FUNCTION new_order(w int, d int, c int, items int[], suppliers int[], quantities int[]) RETURNS numeric LANGUAGE plpgsql AS $$
DECLARE discount numeric; warehouse_tax numeric; district_tax numeric; o int; price numeric; info text; total numeric := 0;
BEGIN
  SELECT c_discount, w_tax INTO STRICT discount, warehouse_tax FROM customer JOIN warehouse ON w_id = c_w_id WHERE w_id = w AND c_d_id = d AND c_id = c;
  UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = w AND d_id = d RETURNING d_next_o_id - 1, d_tax INTO o, district_tax;
  INSERT INTO orders VALUES (w, d, o, c, localtimestamp, NULL, cardinality(items), (w = ALL (suppliers))::int);
  INSERT INTO new_order VALUES (w, d, o);
  FOR i IN 1..cardinality(items) LOOP
    SELECT i_price INTO STRICT price FROM item WHERE i_id = items[i];
    UPDATE stock SET s_quantity = s_quantity - quantities[i] + CASE WHEN s_quantity - quantities[i] < 10 THEN 91 ELSE 0 END,
      s_ytd = s_ytd + quantities[i], s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + (suppliers[i] <> w)::int
    WHERE s_w_id = suppliers[i] AND s_i_id = items[i]
    RETURNING CASE d WHEN 1 THEN s_dist_01 WHEN 2 THEN s_dist_02 WHEN 3 THEN s_dist_03 WHEN 4 THEN s_dist_04 WHEN 5 THEN s_dist_05
      WHEN 6 THEN s_dist_06 WHEN 7 THEN s_dist_07 WHEN 8 THEN s_dist_08 WHEN 9 THEN s_dist_09 ELSE s_dist_10 END INTO info;
    INSERT INTO order_line VALUES (w, d, o, i, items[i], suppliers[i], NULL, quantities[i], price * quantities[i], info);
    total := total + price * quantities[i];
  END LOOP;
  RETURN total * (1 - discount) * (1 + warehouse_tax + district_tax);
END $$;

CREATE FUNCTION payment(w int, d int, cw int, cd int, id int, last_name text, amount numeric) RETURNS numeric LANGUAGE plpgsql AS $$
DECLARE warehouse_name text; district_name text; c int; credit text; balance numeric;
BEGIN
  UPDATE warehouse SET w_ytd = w_ytd + amount WHERE w_id = w RETURNING w_name INTO warehouse_name;
  UPDATE district SET d_ytd = d_ytd + amount WHERE d_w_id = w AND d_id = d RETURNING d_name INTO district_name;
  c := find_customer(cw, cd, id, last_name);
  UPDATE customer SET c_balance = c_balance - amount, c_ytd_payment = c_ytd_payment + amount, c_payment_cnt = c_payment_cnt + 1
  WHERE c_w_id = cw AND c_d_id = cd AND c_id = c RETURNING c_credit, c_balance INTO credit, balance;
  IF credit = 'BC' THEN
    UPDATE customer SET c_data = left(concat_ws(' ', c, cd, cw, d, w, amount) || '|' || c_data, 500) WHERE c_w_id = cw AND c_d_id = cd AND c_id = c;
  END IF;
  INSERT INTO history VALUES (cw, cd, c, w, d, localtimestamp, amount, warehouse_name || '    ' || district_name);
  RETURN balance;
END $$;

CREATE FUNCTION order_status(w int, d int, id int, last_name text) RETURNS TABLE (balance numeric, item int, quantity int, amount numeric, delivered timestamp)
LANGUAGE plpgsql AS $$
DECLARE c int := find_customer(w, d, id, last_name); owed numeric; o int;
BEGIN
  SELECT c_balance INTO STRICT owed FROM customer WHERE c_w_id = w AND c_d_id = d AND c_id = c;
  SELECT o_id INTO o FROM orders WHERE o_w_id = w AND o_d_id = d AND o_c_id = c ORDER BY o_id DESC LIMIT 1;
  RETURN QUERY SELECT owed, ol_i_id, ol_quantity, ol_amount, ol_delivery_d FROM order_line WHERE ol_w_id = w AND ol_d_id = d AND ol_o_id = o;
END $$;

CREATE FUNCTION delivery(w int, carrier int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE o int; c int;
BEGIN
  FOR d IN 1..10 LOOP
    SELECT no_o_id INTO o FROM new_order WHERE no_w_id = w AND no_d_id = d ORDER BY no_o_id LIMIT 1 FOR UPDATE;
    CONTINUE WHEN NOT FOUND;
    DELETE FROM new_order WHERE no_w_id = w AND no_d_id = d AND no_o_id = o;
    UPDATE orders SET o_carrier_id = carrier WHERE o_w_id = w AND o_d_id = d AND o_id = o RETURNING o_c_id INTO c;
    UPDATE order_line SET ol_delivery_d = localtimestamp WHERE ol_w_id = w AND ol_d_id = d AND ol_o_id = o;
    UPDATE customer SET c_delivery_cnt = c_delivery_cnt + 1,
      c_balance = c_balance + (SELECT sum(ol_amount) FROM order_line WHERE ol_w_id = w AND ol_d_id = d AND ol_o_id = o)
    WHERE c_w_id = w AND c_d_id = d AND c_id = c;
  END LOOP;
END $$;

CREATE FUNCTION stock_level(w int, d int, threshold int) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE o int;
BEGIN
  SELECT d_next_o_id INTO STRICT o FROM district WHERE d_w_id = w AND d_id = d;
  RETURN (SELECT count(DISTINCT s_i_id) FROM order_line JOIN stock ON s_w_id = ol_w_id AND s_i_id = ol_i_id
    WHERE ol_w_id = w AND ol_d_id = d AND ol_o_id >= o - 20 AND ol_o_id < o AND s_quantity < threshold);
END $$;
