package workflow

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"datapunk/ext"
	"datapunk/feature/internal/outbox"
)

// poll implements outbox.Outbox.Poll. A task's group is its workflow.
func poll(s ext.Session, running map[int64]*outbox.Task) (start []*outbox.Task, wait time.Duration, err error) {
	here, err := ext.Installation(s, extension)
	if err == nil {
		err = startScheduled(s, here)
	}
	if err == nil && len(running) > 0 {
		err = cancelStopped(s, running)
	}
	if err != nil {
		return nil, 0, err
	}
	busy := map[int64]int64{}
	for _, t := range running {
		busy[t.Group]++
	}
	// The first tasks of all workflows come before the second ones, so that a backlog starves no other workflow.
	rows, err := s.System(`SELECT t.id, w.id, concurrency, due - clock_timestamp()
		FROM datapunk_workflow.workflows w,
			LATERAL (SELECT id, due FROM datapunk_workflow.tasks WHERE workflow = w.id AND due IS NOT NULL ORDER BY due LIMIT w.concurrency) t
		WHERE NOT paused AND installation = $1 ORDER BY row_number() OVER (PARTITION BY w.id ORDER BY due), due`, here)
	wait = outbox.PollInterval
	for _, row := range rows {
		var id, workflow, concurrency int64
		var early time.Duration
		if err := row.Scan(&id, &workflow, &concurrency, &early); err != nil {
			return nil, 0, err
		} else if early > 0 {
			wait = min(wait, early)
		} else if running[id] == nil && busy[workflow] < concurrency && len(running)+len(start) < maxRunning {
			busy[workflow]++
			start = append(start, &outbox.Task{ID: id, Group: workflow, Run: (&task{host: s.Host(), database: s.Database().Name, id: id}).execute})
		}
	}
	return start, wait, err
}

// startScheduled does not make up for missed times.
func startScheduled(s ext.Session, here string) error {
	rows, err := s.System(`UPDATE datapunk_workflow.workflows w SET next_run = date_bin(schedule, now(), next_run) + schedule
		WHERE id IN (SELECT id FROM datapunk_workflow.workflows WHERE next_run <= now() AND NOT paused AND installation = $1 FOR UPDATE SKIP LOCKED)
		RETURNING id, EXISTS (SELECT FROM datapunk_workflow.definitions WHERE workflow = w.id)
			AND NOT EXISTS (SELECT FROM datapunk_workflow.runs WHERE workflow = w.id AND ended IS NULL)`, here)
	for _, row := range rows {
		if err == nil && row.Bool(1) {
			_, err = startRun(s, row.Int(0), "", nil)
		}
	}
	return err
}

// cancelStopped interrupts the tasks of runs that were cancelled, have failed or were dropped.
func cancelStopped(s ext.Session, running map[int64]*outbox.Task) error {
	ids, _ := json.Marshal(slices.Collect(maps.Keys(running))) // cannot fail for integers
	rows, err := s.System(`SELECT e::bigint FROM jsonb_array_elements($1::jsonb) e
		WHERE (SELECT due FROM datapunk_workflow.tasks WHERE id = e::bigint) IS NULL`, string(ids))
	for _, row := range rows {
		running[row.Int(0)].Cancel()
	}
	return err
}

// prune keeps as many failed or cancelled runs as successful ones, so that a busy workflow does not push them out. It leaves a copy
// alone, which may be in the middle of its restore.
func prune(s ext.Session) error {
	here, err := ext.Installation(s, extension)
	if err != nil {
		return err
	}
	return deleteRuns(s, `ended IS NOT NULL AND id IN (
			SELECT id FROM (SELECT id, row_number() OVER (PARTITION BY workflow, state = 'succeeded' ORDER BY ended DESC) AS n
				FROM datapunk_workflow.runs WHERE ended IS NOT NULL AND workflow IN (SELECT id FROM datapunk_workflow.workflows WHERE installation = $2)) r
			WHERE n > $1)`, keptRuns, here)
}
