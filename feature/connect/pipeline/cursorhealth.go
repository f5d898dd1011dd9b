package pipeline

import "datapunk/ext"

var missedRows = ext.HealthQuery(extension, "pipeline", "They appeared with cursor values that it had passed. Call datapunk.replay_pipeline.",
	`SELECT name, owner::oid, format('has missed %s rows of its source', c.state->>'missed')
	FROM datapunk_pipeline.pipelines JOIN datapunk_pipeline.cursors c ON pipeline = id AND chunk = 0 WHERE c.state ? 'missed' AND installation = $1 ORDER BY 1`)
