package session

import (
	"context"

	"datapunk/catalog/desc"
	"datapunk/server/auth/login"
	"datapunk/server/maintenance"
	"datapunk/server/pgwire/client"
)

// ResumeBuild finishes an interrupted index build in a new session. As in any build, the index's expressions run as its owner.
func (e *Engine) ResumeBuild(ctx context.Context, b *maintenance.Build, database, description string) error {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return err
	}
	s, err := e.open(e.PID(), login.ExtensionWorker, shared.Role(desc.Superuser).Name, database, map[string]string{
		"application_name": "index builder", "search_path": b.SearchPath, "statement_timeout": "0", "lock_timeout": "0",
		"default_transaction_isolation": "read committed", "default_transaction_read_only": "off"})
	if err != nil {
		return err
	}
	defer s.Close()
	s.Attach(&client.Local{})
	s.env.StatementTime = e.Now()
	s.running(description)
	return s.inImplicitTransaction(ctx, 1, func(ctx context.Context, _ int) (string, error) { return "", s.Maintenance().ResumeBuild(ctx, b) })
}
