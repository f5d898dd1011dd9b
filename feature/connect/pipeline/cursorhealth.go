package pipeline

import "datapunk/ext"

var missedRowsQuery = ext.HealthQuery(extension, "pipeline", "They appeared with cursor values that it had passed. Call datapunk.replay_pipeline.",
	`SELECT name, owner::oid, format('has missed %s rows of its source', c.state->>'missed')
	FROM datapunk_pipeline.pipelines JOIN datapunk_pipeline.cursors c ON pipeline = id AND chunk = 0 WHERE c.state ? 'missed' AND installation = $1 ORDER BY 1`)

// missedRows lists the pipelines whose cursors have passed rows without loading them.
func missedRows(s ext.Session) ([]ext.Problem, error) {
	if stored, err := migratedTo(s, addCursors); !stored {
		return nil, err
	}
	return missedRowsQuery(s)
}
