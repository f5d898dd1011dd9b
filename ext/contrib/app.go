//go:build !no_app

package contrib

import (
	_ "datapunk/ext/api" // each for its registration
	_ "datapunk/ext/pg_graphql"
	_ "datapunk/ext/pg_net"
	_ "datapunk/ext/pgmq"
	_ "datapunk/ext/realtime"
	_ "datapunk/ext/rest"
	_ "datapunk/ext/topic"
	_ "datapunk/ext/workflow"
)
