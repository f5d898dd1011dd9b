-- Forty questions about the log, as those ask who run the shop. A blank line ends each.

SELECT count(*) FROM hits;

SELECT count(*) FROM hits WHERE flag_04 <> 0;

SELECT sum(load_ms), count(*), avg(width) FROM hits;

SELECT count(DISTINCT user_id) FROM hits;

SELECT min(event_time), max(event_time) FROM hits;

SELECT event, count(*) FROM hits GROUP BY event ORDER BY count(*) DESC;

SELECT event_date, count(*) AS views, count(DISTINCT user_id) AS visitors, count(DISTINCT session_id) AS sessions FROM hits GROUP BY event_date ORDER BY event_date;

SELECT country, count(DISTINCT user_id) AS visitors FROM hits GROUP BY country ORDER BY visitors DESC LIMIT 10;

SELECT url, count(*) AS views FROM hits GROUP BY url ORDER BY views DESC, url LIMIT 20;

SELECT title, avg(stay_s) AS stay, count(*) FROM hits WHERE category = 'garden' GROUP BY title HAVING count(*) > 100 ORDER BY stay DESC, title LIMIT 20;

SELECT search_phrase, count(*) AS times FROM hits WHERE search_phrase <> '' GROUP BY search_phrase ORDER BY times DESC, search_phrase LIMIT 20;

SELECT search_phrase, count(DISTINCT user_id) AS visitors FROM hits WHERE event = 'search' GROUP BY search_phrase ORDER BY visitors DESC, search_phrase LIMIT 20;

SELECT count(*) FROM hits WHERE url LIKE '%/books/%';

SELECT search_phrase, min(url), count(*) AS times FROM hits WHERE title LIKE '%vo%' AND search_phrase <> '' GROUP BY search_phrase ORDER BY times DESC, search_phrase LIMIT 10;

SELECT * FROM hits WHERE url LIKE '%/music/%vivi%' ORDER BY event_time, session_id LIMIT 10;

SELECT event_date, sum(price) AS revenue, count(*) AS orders, avg(price) AS mean FROM hits WHERE event = 'order' GROUP BY event_date ORDER BY event_date;

SELECT source, campaign, count(*) FILTER (WHERE event = 'order') AS orders, sum(price) AS revenue, count(DISTINCT session_id) AS sessions FROM hits GROUP BY source, campaign ORDER BY revenue DESC;

SELECT date_trunc('hour', event_time) AS hour, count(*) FROM hits WHERE event_date BETWEEN '2026-03-10' AND '2026-03-12' GROUP BY 1 ORDER BY 1;

SELECT extract(hour FROM event_time) AS hour, avg(load_ms) AS mean, max(load_ms) AS worst FROM hits GROUP BY 1 ORDER BY 1;

SELECT browser, browser_version, count(*), avg(load_ms) FROM hits GROUP BY browser, browser_version ORDER BY count(*) DESC, browser, browser_version LIMIT 25;

SELECT user_id, count(*) AS hits FROM hits GROUP BY user_id ORDER BY hits DESC, user_id LIMIT 10;

SELECT user_id, search_phrase, count(*) FROM hits GROUP BY user_id, search_phrase ORDER BY count(*) DESC, user_id LIMIT 10;

SELECT user_id FROM hits WHERE user_id = 719183355232040086;

SELECT split_part(referrer, '/', 3) AS host, count(*) AS visits, avg(length(referrer)) FROM hits WHERE referrer <> '' AND hit_number = 1 GROUP BY 1 ORDER BY visits DESC;

SELECT regexp_replace(url, '^https?://[^/]+/([^/]+)/.*$', '\1') AS part, count(*) FROM hits GROUP BY 1 ORDER BY 2 DESC;

SELECT session_id, max(hit_number) AS pages, sum(stay_s) AS stay FROM hits GROUP BY session_id ORDER BY stay DESC, session_id LIMIT 10;

SELECT pages, count(*) AS sessions FROM (SELECT session_id, count(*) AS pages FROM hits GROUP BY session_id) s GROUP BY pages ORDER BY pages;

SELECT count(*) AS searched, count(*) FILTER (WHERE cart) AS wanted, count(*) FILTER (WHERE cart AND bought) AS bought FROM (SELECT session_id, bool_or(event = 'cart') AS cart, bool_or(event = 'order') AS bought FROM hits GROUP BY session_id HAVING bool_or(event = 'search')) s;

SELECT experiment, count(DISTINCT user_id) AS visitors, sum(price) AS revenue, count(*) FILTER (WHERE event = 'order') AS orders FROM hits GROUP BY experiment ORDER BY experiment;

SELECT width, height, count(*) FROM hits WHERE mobile GROUP BY width, height ORDER BY count(*) DESC, width LIMIT 10;

SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY load_ms), percentile_cont(0.95) WITHIN GROUP (ORDER BY load_ms) FROM hits;

SELECT category, percentile_cont(0.95) WITHIN GROUP (ORDER BY load_ms) AS slow FROM hits GROUP BY category ORDER BY slow DESC, category;

SELECT f.first_day, count(DISTINCT f.user_id) AS visitors, count(DISTINCT h.user_id) AS came_back FROM (SELECT user_id, min(event_date) AS first_day FROM hits GROUP BY user_id) f LEFT JOIN hits h ON h.user_id = f.user_id AND h.event_date = f.first_day + 7 GROUP BY f.first_day ORDER BY f.first_day;

SELECT category, url, views FROM (SELECT category, url, count(*) AS views, row_number() OVER (PARTITION BY category ORDER BY count(*) DESC, url) AS place FROM hits GROUP BY category, url) t WHERE place <= 3 ORDER BY category, place;

SELECT event_date, sum(count(*)) OVER (ORDER BY event_date ROWS BETWEEN 6 PRECEDING AND CURRENT ROW) AS week FROM hits GROUP BY event_date ORDER BY event_date;

SELECT city, count(*) AS orders FROM hits WHERE event = 'order' AND country IN ('DE', 'AT', 'CH') AND price > 50 GROUP BY city ORDER BY orders DESC, city LIMIT 10;

SELECT count(*) FROM hits WHERE address LIKE '198.51.7.%' AND event_time >= '2026-03-20';

SELECT os, mobile, sum(count_01), sum(count_05 + count_09), max(key_03) FROM hits GROUP BY os, mobile ORDER BY os, mobile;

SELECT label_02, label_06, count(*) FROM hits WHERE label_02 <> '' OR label_06 <> '' GROUP BY label_02, label_06 ORDER BY count(*) DESC, label_02, label_06 LIMIT 20;

SELECT event_time, url, load_ms FROM hits WHERE load_ms > 3000 ORDER BY load_ms DESC, event_time, url LIMIT 50;
