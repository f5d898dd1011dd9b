package sink

import "datapunk/ext"

var (
	stuck = ext.HealthQuery(extension, "sink", "datapunk.sinks has the error. Changes are retained until it is fixed or dropped.",
		`SELECT coalesce(name, slot), owner::oid, 'is stuck' FROM datapunk_sink.sinks WHERE failures > 0 AND NOT paused AND installation = $1 ORDER BY 1`)
	diverged = ext.HealthQuery(extension, "sink",
		"datapunk.sinks has the cause. datapunk.resync_sink truncates the receiver and fills it again, and datapunk.accept_sink_divergence keeps it as it is.",
		`SELECT name, owner::oid, 'has a receiver that may differ from its table' FROM datapunk_sink.sinks
			JOIN datapunk_sink.divergences ON sink = id WHERE installation = $1 ORDER BY 1`)
	rejectedEvents = ext.HealthQuery(extension, "sink", "datapunk.sink_errors lists them. Correct the rows, and call datapunk.clear_sink_errors.",
		`SELECT name, owner::oid, 'has rejected events' FROM datapunk_sink.sinks
			WHERE installation = $1 AND EXISTS (SELECT FROM datapunk_sink.errors WHERE sink = id) ORDER BY 1`)
)

func health(s ext.Session) (list []ext.Problem, err error) {
	for _, check := range []func(ext.Session) ([]ext.Problem, error){stuck, diverged, rejectedEvents} {
		found, err := check(s)
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	return list, nil
}
