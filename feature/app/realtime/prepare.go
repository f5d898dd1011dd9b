package realtime

import (
	_ "embed"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

//go:embed schema.sql
var schema string

// Prepare creates the publication and what is missing of the schema realtime.
func Prepare(s ext.Session) error {
	if err := api.RunScript(s, schema); err != nil {
		return err
	}
	s.OnCommit(s.Host().Jobs().Reload)
	return s.Install(historyExtension)
}
