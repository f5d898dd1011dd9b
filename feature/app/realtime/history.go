package realtime

import (
	"context"
	"embed"
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

const (
	historyExtension = "datapunk_realtime"
	historyRows      = 100000
	pruneRows        = 10000 // in one transaction
)

//go:embed datapunk_realtime*
var scripts embed.FS

func init() { ext.Register(ext.Extension{Name: historyExtension, Files: scripts, Jobs: listJobs}) }

func listJobs(ctx context.Context, h ext.Host, database string) ([]ext.Job, error) {
	snapshot, err := h.Catalog(database)
	if err != nil || messagesTable(snapshot) == nil {
		return nil, err
	}
	table := messagesTable(snapshot)
	connect := func(ctx context.Context) (ext.Conn, error) {
		return ext.ConnectMaintainer(ctx, h, ext.Login{Database: database, Application: historyExtension}, table.OID, "row_security=off")
	}
	var used bool
	conn, err := connect(ctx)
	if err == nil {
		defer conn.Close()
		err = conn.Query(ctx, "SELECT FROM realtime.messages LIMIT 1", func(ext.Row) error { used = true; return nil })
	}
	return []ext.Job{{ID: int64(table.OID), Name: "retention of realtime.messages", Owner: snapshot.Role(table.Owner).Name,
		Schedule: api.EveryIf(time.Minute, used || err != nil), Overlap: ext.OverlapSkip, RunsOnFullDisk: true, // the run reports the error
		Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
			conn, err := connect(ctx)
			if err != nil {
				return "", err
			}
			defer conn.Close()
			return prune(ctx, conn)
		}}}, nil
}

// prune keeps the newest historyRows messages of the last three days. Subscribers get messages from the commit stream, not from the table.
func prune(ctx context.Context, conn ext.Conn) (string, error) {
	for total := int64(0); ; {
		var deleted int64
		err := conn.Do(ctx, func(s ext.Session) (err error) {
			deleted, err = s.Run(ext.Query{Args: []any{historyRows, pruneRows}, SQL: `DELETE FROM realtime.messages WHERE inserted_at <= least(
				greatest(now() AT TIME ZONE 'UTC' - interval '3 days', (SELECT inserted_at FROM realtime.messages ORDER BY 1 DESC OFFSET $1 LIMIT 1)),
				(SELECT inserted_at FROM realtime.messages ORDER BY 1 OFFSET $2 LIMIT 1))`})
			return err
		})
		if total += deleted; err != nil || deleted < pruneRows {
			return fmt.Sprintf("removed %d messages", total), err
		}
	}
}
