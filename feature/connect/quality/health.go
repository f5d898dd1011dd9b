package quality

import "datapunk/ext"

var health = ext.HealthQuery(extension, "quality check", "See datapunk.quality_checks, and run it again.",
	`SELECT name, owner::oid, CASE status WHEN 'failed' THEN 'failed' ELSE 'cannot be run' END FROM datapunk_quality.checks,
		LATERAL (SELECT status FROM datapunk_quality.results WHERE check_id = id ORDER BY checked_at DESC LIMIT 1) r
	WHERE status <> 'passed' ORDER BY 1`)
