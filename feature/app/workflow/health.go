package workflow

import "datapunk/ext"

var health = ext.HealthQuery(extension, "workflow", "datapunk.workflow_steps has the error. Resume or pause a copy.",
	`SELECT * FROM (SELECT name, owner::oid, CASE
			WHEN installation <> $1 THEN 'is a copy that has not been resumed'
			WHEN EXISTS (SELECT FROM datapunk_workflow.runs r JOIN datapunk_workflow.steps s ON run = r.id
				WHERE r.workflow = w.id AND r.ended IS NULL AND s.state = 'running' AND s.error IS NOT NULL) THEN 'has a failing or postponed step'
			WHEN (SELECT state FROM datapunk_workflow.runs WHERE workflow = w.id AND ended IS NOT NULL ORDER BY ended DESC LIMIT 1) = 'failed'
				THEN 'failed its last run' END AS state
		FROM datapunk_workflow.workflows w WHERE NOT paused) w WHERE state IS NOT NULL ORDER BY 1`)
