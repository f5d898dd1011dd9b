SET sql_mode = '', time_zone = '+02:00';
CREATE TABLE Customer (
  ID int unsigned AUTO_INCREMENT PRIMARY KEY COMMENT 'it''s; the key',
  name varchar(20) CHARACTER SET latin1 COLLATE latin1_swedish_ci NOT NULL DEFAULT 'a\\b',
  kind enum('new', 'it''s, old') DEFAULT 'new',
  born date NOT NULL,
  seen timestamp(3) NULL DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3),
  UNIQUE KEY name (name(5)), FULLTEXT KEY words (name)
) AUTO_INCREMENT = 50 COMMENT 'people';
CREATE TABLE orders (
  id bigint unsigned AUTO_INCREMENT PRIMARY KEY,
  customer int unsigned,
  price decimal(8, 2) DEFAULT -1.5,
  twice decimal(9, 2) AS (price * 2) STORED,
  CONSTRAINT cheap CHECK (price < 1000), KEY name (price DESC),
  CONSTRAINT owner FOREIGN KEY (customer) REFERENCES Customer (ID) ON DELETE CASCADE ON UPDATE CASCADE
);
CREATE TABLE `odd "one` (
  xmin bigint unsigned, one bit DEFAULT b'1', bits bit(10) DEFAULT 5, tags set('p', 'q'), body text, raw blob, f float, d double, y year,
  span time(2), at datetime(6), doc json, place point, z int(4) zerofill
) CHARSET utf8mb4;
CREATE TABLE plain (id int PRIMARY KEY, v int) ENGINE = MyISAM;
INSERT INTO Customer VALUES (1, 'é€', 'it''s, old', '2000-02-29', '2024-01-01 02:00:00.50'), (2, "b", NULL, '0000-00-00', NULL);
INSERT INTO orders (id, customer, price) VALUES (1, 1, 10), (7, 2, 0.5);
INSERT INTO `odd "one` VALUES
  (18446744073709551615, b'0', 513, 'p,q', '😀\0\t\n\\N', 0x00FF275C, 1.5, 1e20, 2024, '-100:00:00.5', '2020-01-10 00:00:00',
    '{"b": [1e2, "\\u0000\\n"], "a": null}', x'000000000101000000000000000000F03F0000000000000040', 7),
  (NULL, NULL, NULL, '', '', '', NULL, NULL, NULL, '00:00:00', NULL, NULL, NULL, NULL);
CREATE VIEW totals AS SELECT c.ID, concat(c.name, '!') AS label, sum(if(price > 1, price, 0)) AS total
  FROM Customer c LEFT JOIN orders o ON o.customer = c.ID GROUP BY c.ID, c.name;
CREATE VIEW big AS SELECT ID FROM totals WHERE total UNION ALL SELECT 9;
CREATE VIEW sounds AS SELECT soundex(name) AS s FROM Customer;
DELIMITER $$
CREATE TRIGGER noted BEFORE UPDATE ON plain FOR EACH ROW BEGIN SET @a = ';'; SET @b = 2; END$$
CREATE PROCEDURE fill() BEGIN INSERT INTO plain VALUES (9, 9); END$$
DELIMITER ;
