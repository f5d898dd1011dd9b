//go:build !no_connect

package contrib

import (
	_ "datapunk/ext/http_fdw" // each for its registration
	_ "datapunk/ext/iceberg"
	_ "datapunk/ext/kafka_fdw"
	_ "datapunk/ext/mongo_fdw"
	_ "datapunk/ext/mqtt_fdw"
	_ "datapunk/ext/mysql_fdw"
	_ "datapunk/ext/nats_fdw"
	_ "datapunk/ext/pipeline"
	_ "datapunk/ext/s3_fdw"
	_ "datapunk/ext/schema_registry"
	_ "datapunk/ext/sink"
	_ "datapunk/ext/sqlite_fdw"
)
