package pgml

import "datapunk/ext"

var health = ext.HealthQuery("pgml", "embedding", "pgml.embedding_jobs and pgml.embedding_errors have the errors. Resume or pause a column that has no job.",
	`SELECT * FROM (SELECT tgrelid::regclass::text, relowner, CASE
			WHEN installation = '' THEN NULL
			WHEN installation IS DISTINCT FROM $1 THEN 'has no job'
			WHEN error IS NOT NULL THEN 'is failing'
			WHEN EXISTS (SELECT FROM pgml.embedding_errors e WHERE e.id = j.id) THEN 'has rows that cannot be embedded' END AS state
		FROM pg_trigger t JOIN pg_class c ON c.oid = tgrelid LEFT JOIN pgml.embedding_jobs j ON t.oid = id
		WHERE tgfoid = to_regproc('pgml.embedding_trigger') AND tgnargs > 0 AND tgparentid = 0) e WHERE state IS NOT NULL ORDER BY 1`)
