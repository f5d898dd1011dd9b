# Benchmarks, which make help-bench lists.

bench-summary: build ## the table of wins and losses in docs/reference/performance.md (needs micromamba)
	@bench/summary.sh

bench-ml-predict: build ## batch prediction of ROWS (1000000) rows against LightGBM
	@test/ml-client.sh bench/ml-predict.py

bench-run: build ## the start of datapunk run, and a copy of a migrated database, against PostgreSQL 18 (needs micromamba)
	@bench/run.sh

bench-rest: build ## a point read by REST against the same read over the wire protocol: the ratio
	@bench/rest.sh

bench-sign-in: build ## pgbench alone and during a flood of sign-ins
	@bench/sign-in-flood.sh

bench: ## Go benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./...

bench-oltp: build ## pgbench against PostgreSQL 15 and Datapunk, interleaved: ratios, and server CPU per transaction
	@bench/oltp.sh

bench-transactional: build ## pgbench, job queues, PL/pgSQL, deletes, vector and spatial search against PostgreSQL 15: ratios (needs micromamba)
	@bench/transactional.sh

bench-dbt: build ## the statements of a dbt run on ROWS (1000000) rows, against PostgreSQL 15 and DuckDB on disk: equal tables, and ratios
	@bench/dbt.sh

bench-restore: build ## COPY, ADD PRIMARY KEY, CREATE INDEX and a foreign key, as in a dump, against PostgreSQL 18: ratios (needs micromamba)
	@bench/restore.sh

bench-changes: build ## cascades, ADD PRIMARY KEY, CREATE INDEX, a bulk DELETE and its VACUUM, against PostgreSQL 18: ratios, and CPU time until idle (needs micromamba)
	@bench/changes.sh

bench-indexes: build ## size, build, insert and query time of each index method on ROWS (5000000) rows, against PostgreSQL 18 (needs micromamba)
	@bench/indexes.sh

bench-rows: build ## rows with large values, four GIN indexes or uuid keys, on PostgreSQL 15 and Datapunk: equal answers, and ratios
	@bench/rows.sh

bench-pages: build ## an application's pages and counts over 300,000 rows with uuid keys, against PostgreSQL 18: ratios (needs micromamba)
	@bench/pages.sh

bench-sysbench: build ## sysbench's load, writes in memory, and minutes of writes on twice the memory, against PostgreSQL 18: ratios (needs micromamba)
	@bench/sysbench.sh

bench-locales: build ## en_US.UTF-8: sorts and index builds against PostgreSQL 18; equality, grouping and TPC-H against the locale C (needs micromamba)
	@bench/locales.sh

bench-cold: build ## pgbench at SCALE (100), far larger than the caches of PostgreSQL 15 and Datapunk: ratios
	@bench/cold.sh

bench-tpcc: build ## TPC-C against PostgreSQL 15 and Datapunk, interleaved: new orders per minute, ratios, CPU per transaction, and its checks
	@bench/tpcc.sh

bench-tpch: build ## TPC-H (SF=1) against PostgreSQL 15 and Datapunk: equal answers, and ratios
	@bench/tpch.sh

bench-duckdb: build ## the same against DuckDB with two threads: ratios; SUITE=operators runs a query for each kind of operator
	@bench/duckdb.sh

bench-sweep: build ## every function, operator, cast, aggregate and window against DuckDB and PostgreSQL 15, worst first; ARGS='-brief -common -only REGEXP' for some
	@bench/sweep.sh $(ARGS)

bench-folder: build ## the schema, data and queries in FOLDER, such as TPC-DS, against DuckDB with two threads: ratios
	@SUITE=folder bench/duckdb.sh

bench-files: build ## counts, sums, groups and filters over a CSV and a Parquet file, against DuckDB: ratios
	@bench/files.sh

bench-clicks: build ## forty queries on a wide log of ROWS (5000000) hits, against DuckDB with two threads: ratios
	@SUITE=clicks bench/duckdb.sh

bench-resources: build ## the accuracy of a rate limit, and the p99 of pgbench beside heavy queries with and without a resource group
	@bench/resources.sh

bench-incremental: build ## the cost of a one-row change under incremental views, over 1 and 10 million rows
	@bench/incremental.sh

bench-view-writers: build ## 16 writers under an immediate view with sums, against a summary trigger on PostgreSQL 15: ratios
	@bench/view-writers.sh

bench-load: build ## COPY of the files in DATA into the tables of SCHEMA, and VACUUM ANALYZE, against PostgreSQL 15: the ratio
	@bench/load.sh

bench-encryption: build ## pgbench with encryption at rest, and with audited writes, against a plain node: ratios
	@bench/encryption.sh

bench-events: build ## 25 dashboard queries on ROWS (3000000) events with uuid keys, floats and jsonb, against DuckDB: ratios
	@SUITE=events bench/duckdb.sh

bench-generated: build ## 43 queries in the styles of BI tools and dbt on ROWS (1000000) orders, against DuckDB: ratios
	@SUITE=generated bench/duckdb.sh

bench-timeseries: build ## a hypertable of ROWS (2000000): COPY against partitioned PostgreSQL 15, bucket queries against DuckDB: ratios
	@bench/timeseries.sh

bench-tsbs: build ## TSBS's kinds of load and queries on HOSTS (200), while policies run, against the TimescaleDB at TIMESCALEDB_URL: ratios
	@bench/tsbs.sh

bench-compression: build ## compressed readings against Parquet, a GROUP BY over changed rows, and 100 million readings in 1 GB; PARTS=size for one
	@bench/compression.sh

bench-queues: build ## send, read and delete against pgmq on PostgreSQL 15
	@bench/queues.sh

bench-graphs: build ## graph algorithms on EDGES (1000000) edges against networkx and PostgreSQL 15's recursive query
	@bench/graphs.sh

bench-ml: build ## boosting and batch prediction on ROWS (1000000) rows against LightGBM
	@bench/ml.sh

bench-bm25: build ## the ten best of ROWS (1000000) documents by BM25, against PostgreSQL 15's ts_rank: ratios
	@bench/bm25.sh

bench-vector: build ## HNSW on 200,000 vectors against pgvector: build, queries at equal recall, a filter, updates (needs micromamba)
	@bench/vector.sh

bench-postgis: build ## point-in-polygon joins and nearest neighbours against PostGIS (POINTS=500000)
	@bench/postgis.sh

bench-branches: build ## time and size of a branch of TPC-H; pgbench on a branch, and on a database with 100 of them
	@bench/branches.sh

bench-connections: build ## CLIENTS (5000) connections against PgBouncer with PostgreSQL 15: ratios and memory; then 10,000 sessions
	@bench/connections.sh

bench-mixed: build ## pgbench alone and beside a client that adds up all balances: its share of the rate; every sum has to balance
	@bench/mixed.sh

bench-growth: build ## TPC-H's queries 1, 9 and 18 and a count of distinct values at SCALES (1 3 10): time for each unit, and memory
	@bench/growth.sh

bench-orders: build ## joins of up to twelve skewed tables: the planner's order beside the best of random ones
	@bench/orders.sh

bench-tenants: build ## 10,000 databases under 1 GB, beside PostgreSQL 18: start, idle CPU time, a cold query, the rate of 100 active ones
	@bench/tenants.sh

bench-frameworks: build ## migrations and schema dumps of Rails and Django, against PostgreSQL 18: CPU time (needs micromamba)
	@bench/frameworks.sh

bench-cluster: build ## three nodes against one: processor time of a commit over all of them, TPC-H shared among them, and pgbench while a fourth is filled
	@bench/cluster.sh

bench-scale-out: build ## three nodes grow to six under load: client errors, data per node, and throughput with equal CPU quotas (needs root)
	@bench/scale-out.sh

bench-apps: build ## queries of applications on PostgreSQL 15 and Datapunk in turn: equal answers, ratios, estimates
	@bench/apps.sh

bench-autoindex: build ## the same queries with automatic indexes against the designed ones; fails above 1.5 times
	@bench/autoindex.sh

bench-tuning: build ## Gitea and better-auth on large tables: automatic indexes against none and against their authors'; fails if a statement takes twice as long (needs micromamba)
	@test/applications/tune.sh

bench-everyday: build ## everyday statements, changes and DDL too, on PostgreSQL 15 and Datapunk in turn: ratios
	@bench/everyday.sh

bench-forms: build ## COUNT (3000) random statements that read, lock or change few rows, through views, joins and partitions: those that take much longer than on PostgreSQL 15
	@bench/forms.sh

bench-caches: ## hit ratios of the row cache: by policy, predicted against measured, and cold against warmed
	go test ./kv/warming -run '^$$' -bench . -benchtime 1x

bench-eviction: ## hit ratios of the eviction policies under Zipf load, with and without a scan
	go test ./internal/evict -run '^$$' -bench HitRatio -benchtime 1x

bench-import-mysql: build ## a MariaDB database by datapunk import, beside pgloader into PostgreSQL: ratios
	@bench/import-mysql.sh

bench-pipeline: build ## a CSV file by a pipeline and by COPY with an error table, beside plain COPY: ratios
	@bench/pipeline.sh

bench-kafka: ## JSON messages of a simulated Kafka cluster by a pipeline, beside COPY of the same rows: ratio
	go test ./feature/connect/kafka_fdw -run '^$$' -bench Pipeline -benchtime 1000000x

bench-fdw: build ## postgres_fdw in PostgreSQL 15 and in Datapunk, on the same remote PostgreSQL: ratios
	@bench/fdw.sh

bench-console: build $(UI)/node_modules ## the time until each page of the console is shown, with TABLES (10000) tables (needs Chromium)
	@cd $(UI) && npx tsx test/bench.ts

bench-rewrite: build ## int to bigint on the key of 10 million rows under pgbench: the longest wait of a writer
	@bench/rewrite.sh

bench-depend: build ## queries of pg_depend after DDL, on PostgreSQL 15 and Datapunk: ratios
	@bench/depend.sh

calibrate: ## measure what steps of plans take, and say where the planner's costs (planner/cost) are off
	@CALIBRATE=1 $(GO) test -count=1 -v -run 'TestCosts$$' ./test/planner | grep -E 'µs|FAIL|panic'

profile: ## regenerate cmd/datapunk/cpu.pprof, by which make build optimizes
	@bench/profile.sh
