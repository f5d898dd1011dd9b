// Package pipelines kills nodes and sources under pipelines from files, Kafka, MariaDB and PostgreSQL, and under sinks to Kafka and S3
// (make pipelines). Afterwards each record must have taken effect once; the Kafka sink may repeat records.
//
// The environment says what to run:
//
//	DATAPUNK  the binary; without it the test is skipped
//	KILLS     how many kills, half with one node and half with three (200)
//	SEED      the seed for victims and pauses (1)
package pipelines
