package sink

import "datapunk/ext"

var health = ext.HealthQuery(extension, "sink", "datapunk.sinks has the error. Changes are retained until it is fixed or dropped.",
	`SELECT coalesce(name, slot), owner::oid, 'is stuck' FROM datapunk_sink.sinks WHERE failures > 0 AND NOT paused AND installation = $1 ORDER BY 1`)
