//go:build !no_connect

package contrib

import (
	_ "datapunk/feature/connect/http_fdw" // each for its registration
	_ "datapunk/feature/connect/iceberg"
	_ "datapunk/feature/connect/kafka_fdw"
	_ "datapunk/feature/connect/mongo_fdw"
	_ "datapunk/feature/connect/mqtt_fdw"
	_ "datapunk/feature/connect/mysql_fdw"
	_ "datapunk/feature/connect/nats_fdw"
	_ "datapunk/feature/connect/pipeline"
	_ "datapunk/feature/connect/s3_fdw"
	_ "datapunk/feature/connect/schema_registry"
	_ "datapunk/feature/connect/sink"
	_ "datapunk/feature/connect/sqlite_fdw"
)
