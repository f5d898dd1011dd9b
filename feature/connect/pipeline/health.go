package pipeline

import "datapunk/ext"

var health = ext.HealthQuery(extension, "pipeline", "datapunk.pipelines has the error.",
	`SELECT name, owner::oid, 'is failing' FROM datapunk_pipeline.pipelines WHERE failures > 0 AND NOT paused AND installation = $1 ORDER BY 1`)
