// Package pgmq has message queues with the SQL interface of pgmq 1.5, the FIFO groups of later versions, and dead-letter queues.
//
// A queue is an ordinary table, and every statement runs as the caller. The schema may belong to an unprivileged role, so nothing
// here reads it as a superuser.
package pgmq

import (
	"embed"

	"datapunk/ext"
	"datapunk/sql/function"
)

const extension = "pgmq"

//go:embed *.control pgmq--*.sql
var scripts embed.FS

// groupsMigration adds the functions for message groups.
const groupsMigration = "-- APPLY DEFINITIONS\n"

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Migrations: []string{groupsMigration}, ScriptIsCurrent: true, Kinds: objectKinds, Jobs: listJobs, Metrics: metrics, Functions: function.Table{
		"send":           returningRows(send),
		"send_batch":     returningRows(sendBatch),
		"read":           returningRows(reading(claim)),
		"read_with_poll": returningRows(polling(reading(claim))),
		"pop":            returningRows(pop),
		"set_vt":         returningRows(running(setVisibilitySQL)),
		"delete":         returningFound(deleteSQL("$2")),
		"delete_batch":   returningRows(running(deleteSQL("ANY ($2)"))),
		"archive":        returningFound(archiveSQL("$2")),
		"archive_batch":  returningRows(running(archiveSQL("ANY ($2)"))),

		"read_grouped":                returningInOrder(reading(claimGrouped(groupByGroup))),
		"read_grouped_rr":             returningInOrder(reading(claimGrouped(roundRobin))),
		"read_grouped_head":           returningInOrder(reading(claimGrouped(headsOnly))),
		"read_grouped_with_poll":      returningInOrder(polling(reading(claimGrouped(groupByGroup)))),
		"read_grouped_rr_with_poll":   returningInOrder(polling(reading(claimGrouped(roundRobin)))),
		"read_grouped_head_with_poll": returningInOrder(polling(reading(claimGrouped(headsOnly)))),
		"create_fifo_index":           onQueue(createGroupIndex),

		"create":                onQueue(func(q queue, _ ext.Row) (any, error) { return nil, q.create(layout{}) }),
		"create_unlogged":       onQueue(func(q queue, _ ext.Row) (any, error) { return nil, q.create(layout{unlogged: true}) }),
		"create_partitioned":    onQueue(createPartitioned),
		"convert_archive":       onQueue(convertArchive),
		"detach_archive":        onQueue(detachArchive),
		"drop":                  onQueue(drop),
		"purge":                 onQueue(purge),
		"metrics":               onQueue(queueMetrics),
		"set_dead_letter_queue": onQueue(setDeadLetterQueue),
		"redrive":               onQueue(redrive),
		"lock":                  onQueue(func(q queue, _ ext.Row) (any, error) { return nil, q.lock() }),
		"format_table_name":     onQueue(func(q queue, args ext.Row) (any, error) { return args.Text(1) + "_" + q.folded, nil }),
		"validate_queue_name":   onQueue(func(q queue, _ ext.Row) (any, error) { return q.name, nil }),
	}})
}
