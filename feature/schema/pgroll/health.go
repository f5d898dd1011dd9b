package pgroll

import "datapunk/ext"

var health = ext.HealthQuery("pgroll", "migration", "pgroll.history has the error. Correct the migration, and start it again.",
	`SELECT name, owner::oid, 'failed and was rolled back' FROM pgroll.migrations
	WHERE state = 'failed' AND ended_at > now() - interval '7 days' AND id IN (SELECT max(id) FROM pgroll.migrations GROUP BY schema) ORDER BY 1`)
