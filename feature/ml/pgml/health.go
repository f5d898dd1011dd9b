package pgml

import "datapunk/ext"

var health = ext.HealthQuery("pgml", "embedding", "pgml.embedding_jobs and pgml.embedding_errors have the errors.",
	`SELECT tgrelid::regclass::text, relowner, CASE WHEN error IS NULL THEN 'has rows that cannot be embedded' ELSE 'is failing' END
	FROM pgml.embedding_jobs j JOIN pg_trigger t ON t.oid = id JOIN pg_class c ON c.oid = tgrelid
	WHERE error IS NOT NULL OR EXISTS (SELECT FROM pgml.embedding_errors e WHERE e.id = j.id) ORDER BY 1`)
