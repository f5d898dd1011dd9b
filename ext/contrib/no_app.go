//go:build no_app

package contrib

import "datapunk/internal/omitted"

func init() {
	omitted.Register("no_app", "datapunk_api", "datapunk_auth", "datapunk_functions", "datapunk_realtime", "datapunk_storage", "datapunk_topic", "datapunk_workflow", "pg_graphql", "pg_net", "pgjwt", "pgmq")
}
