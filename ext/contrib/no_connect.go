//go:build no_connect

package contrib

import "datapunk/internal/omitted"

func init() {
	omitted.Register("no_connect", "datapunk_iceberg", "datapunk_pipeline", "datapunk_sink", "http_fdw", "kafka_fdw", "mongo_fdw",
		"mqtt_fdw", "mysql_fdw", "nats_fdw", "s3_fdw", "schema_registry", "sqlite_fdw")
}
