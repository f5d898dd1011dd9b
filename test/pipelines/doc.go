// Package pipelines kills nodes and sources under pipelines from files, Kafka, MariaDB and PostgreSQL, and under sinks to Kafka and S3
// (make pipelines). Afterwards each record must have taken effect once; the Kafka sink may repeat records.
//
// The model test (make change-streams) gives PostgreSQL, MariaDB, MySQL and MongoDB random schemas, transactions, DDL and kills. Each
// target must equal its source, or its pipeline must have stopped at DDL, name the table, and be equal after a resync.
//
// The environment says what to run:
//
//	DATAPUNK  the binary; without it the test is skipped
//	KILLS     how many kills, half with one node and half with three (200)
//	RUNS      how many schemas (500)
//	SEED      the seed for all random choices
package pipelines
