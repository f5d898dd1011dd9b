SET enable_seqscan = off;
SELECT count(*), sum(id) FROM products WHERE name LIKE '%cmca%';
SELECT count(*), sum(id) FROM products WHERE to_tsvector('english', description) @@ to_tsquery('english', 'cmcam');
SELECT count(*), sum(id) FROM products WHERE tags @> '{3}';
SELECT count(*), sum(id) FROM products WHERE attributes @> '{"color": 5}';
