SET timezone = 'UTC';
SELECT o.* FROM generate_series(0, 9999, 500) c, LATERAL (SELECT * FROM orders WHERE customer = c ORDER BY created DESC LIMIT 50) o ORDER BY id;
