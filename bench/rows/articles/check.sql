SELECT id, title, views FROM articles WHERE id >= 500 ORDER BY id LIMIT 50;
SELECT id, views, md5(body) FROM articles WHERE views > 0 ORDER BY id;
