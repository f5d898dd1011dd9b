//go:build !no_app

package contrib

import (
	_ "datapunk/feature/app/api" // each for its registration
	_ "datapunk/feature/app/auth"
	_ "datapunk/feature/app/backend"
	_ "datapunk/feature/app/functions"
	_ "datapunk/feature/app/pg_graphql"
	_ "datapunk/feature/app/pg_net"
	_ "datapunk/feature/app/pgjwt"
	_ "datapunk/feature/app/pgmq"
	_ "datapunk/feature/app/realtime"
	_ "datapunk/feature/app/rest"
	_ "datapunk/feature/app/storage"
	_ "datapunk/feature/app/topic"
	_ "datapunk/feature/app/workflow"
)
