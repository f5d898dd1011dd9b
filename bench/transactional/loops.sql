CREATE TABLE entry (id int PRIMARY KEY, account int NOT NULL, amount numeric(12, 2), note text);
INSERT INTO entry SELECT g, hashint4(g) & 1023, g % 9973 / 100.0, md5(g::text) FROM generate_series(1, 200000) g;
CREATE INDEX ON entry (account);

CREATE FUNCTION over_rows() RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE r record; total bigint := 0;
BEGIN
  FOR r IN SELECT * FROM entry LOOP total := total + r.account; END LOOP;
  RETURN total;
END $$;

CREATE FUNCTION branches() RETURNS numeric LANGUAGE plpgsql AS $$
DECLARE r entry; total numeric := 0;
BEGIN
  FOR r IN SELECT * FROM entry ORDER BY id LOOP
    IF r.note IS NOT NULL AND NOT r.account % 3 = 0 THEN
      total := total + CASE WHEN r.amount > 50 THEN r.amount ELSE coalesce(-r.amount, 0) END;
    END IF;
  END LOOP;
  RETURN total;
END $$;

CREATE FUNCTION fetches() RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE c CURSOR FOR SELECT account, note FROM entry; a int; n text; total bigint := 0;
BEGIN
  OPEN c;
  LOOP
    FETCH c INTO a, n;
    EXIT WHEN NOT FOUND;
    total := total + a + length(n);
  END LOOP;
  CLOSE c;
  RETURN total;
END $$;

CREATE FUNCTION lookups() RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE a int; total bigint := 0;
BEGIN
  FOR i IN 1..200000 BY 10 LOOP
    SELECT account INTO a FROM entry WHERE id = i;
    total := total + a;
  END LOOP;
  RETURN total;
END $$;

CREATE FUNCTION arithmetic() RETURNS float8 LANGUAGE plpgsql AS $$
DECLARE n bigint := 0; x float8 := 0;
BEGIN
  FOR i IN 1..200000 LOOP
    n := (n * 31 + i) % 1000003;
    IF n % 2 = 0 THEN x := x * 0.5 + n; END IF;
  END LOOP;
  RETURN x;
END $$;

CREATE FUNCTION fee(account int) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
  IF account < 100 THEN RETURN 0; END IF;
  RETURN account / 100;
END $$;
CREATE FUNCTION calls() RETURNS bigint LANGUAGE sql AS 'SELECT sum(fee(account)) FROM entry';

CREATE TABLE item (id int PRIMARY KEY, name text, stock int, revision int, changed timestamptz);
INSERT INTO item SELECT g, md5(g::text), g, 0, now() FROM generate_series(1, 10000) g;
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF NEW.stock IS DISTINCT FROM OLD.stock THEN
    NEW.revision := OLD.revision + 1;
    NEW.changed := now();
  END IF;
  RETURN NEW;
END $$;
CREATE TRIGGER touch BEFORE UPDATE ON item FOR EACH ROW EXECUTE FUNCTION touch();
CREATE FUNCTION triggers() RETURNS bigint LANGUAGE sql AS 'UPDATE item SET stock = stock + 1; SELECT sum(stock - revision) FROM item';
VACUUM ANALYZE entry, item;
