# Datapunk: make alone prints this help.

GO ?= go
BIN := bin/datapunk
PREFIX ?= /usr/local

##@ Build and run
.PHONY: help build quick console compiler demo demo-cluster install package clean

help: ## print this help
	@awk -F ':.*## ' '/^##@/ {print "\n" substr($$0, 5)} /^[a-z-]+:.*## / {printf "  make %-19s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: compiler ## build bin/datapunk with profile-guided optimization (needs Go and a C compiler)
	$(GO) build -trimpath -pgo=cmd/datapunk/cpu.pprof -o $(BIN) ./cmd/datapunk

quick: compiler ## build it without that optimization, which takes much less time
	$(GO) build -trimpath -o $(BIN) ./cmd/datapunk

UI := ext/console/ui

$(UI)/node_modules: $(UI)/package-lock.json
	cd $(UI) && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline

console: $(UI)/node_modules ## format the console's source and compile it into ext/console/dist, which is committed (needs Node.js 20)
	cd $(UI) && npm run -s format && npm run -s build

compiler:
	@command -v $${CC:-cc} >/dev/null || { echo "a C compiler is needed: apt-get install gcc libc6-dev"; exit 1; }

demo: quick ## start a node on a scratch directory with a sample database, and serve until interrupted
	@examples/demo/demo.sh $(BIN)

demo-cluster: quick ## three nodes on loopback under load; the leader is killed and brought back, and the gap is printed
	@examples/demo/cluster.sh $(BIN)

install: build ## install the binary below PREFIX (/usr/local), with samples of its configuration
	install -D -m 755 $(BIN) $(DESTDIR)$(PREFIX)/bin/datapunk
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/datapunk $(addprefix cmd/datapunk/package/,postgresql.conf pg_hba.conf datapunk.service datapunk.default)

package: ## make a tarball and a Debian package with a service, in bin/
	@cmd/datapunk/package/build.sh

clean: ## remove what was built
	rm -rf bin

##@ Tests and checks (CI runs these)
.PHONY: test test-server test-packages test-rare test-invariants test-example check check-console browser race-short

test: ## run all tests, and count the rare paths that they took
	$(GO) build ./...
	@GOGC=300 $(MAKE) --no-print-directory -j2 test-server test-packages test-rare test-invariants test-example

# These tests run by themselves, since what they count is shown.
RARE := ^Test(LogicSpilled|LockRecheck|AgainstModel)$$
# These run with the checks of invariants alone.
CHECKED := ^TestLogic(Spread|Merged)$$

# The tests of a whole node take the longest and keep one processor busy: they begin first, and all others run beside them.
test-server:
	$(GO) test -timeout 30m -skip '$(RARE)|$(CHECKED)' ./server/servertest

test-packages:
	@$(GO) test -skip '$(RARE)' $$($(GO) list ./... | grep -v '/server/servertest$$')

test-rare:
	@said=$$($(GO) test -p 1 -v -run '$(RARE)' ./server/servertest ./kv/txn 2>&1) || { printf '%s\n' "$$said" | grep -vE '^ *(=== |--- PASS)'; exit 1; }; \
		printf '%s\n' "$$said" | grep -oE '^ok.*|(statements|spilled|overtaken|splits): .*'

test-invariants:
	$(GO) test -timeout 30m -tags invariants -run '^TestLogic$$|$(CHECKED)' ./server/servertest

test-example:
	cd examples/extension && $(GO) test ./...

check: ## vet, staticcheck, format, module tidiness and the package lattice
	$(GO) vet ./...
	$(GO) tool staticcheck ./...
	staticcheck=$$($(GO) tool -n staticcheck) && for module in examples/extension bench/tpch bench/duckdb internal/simd/gen; do \
		(cd $$module && $(GO) vet ./... && $$staticcheck ./...) || exit 1; done
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { gofmt -l $$(git ls-files '*.go'); exit 1; }
	$(GO) mod tidy -diff
	$(GO) test -count=1 ./internal/deps ./internal/tidy

check-console: $(UI)/node_modules ## lint, type-check and test the console's source; ext/console/dist has to match it
	cd $(UI) && npm run -s check && npm -s test && npm run -s build -- --check

.PHONY: check-notes example-notes
examples/notes/node_modules: examples/notes/package-lock.json
	cd examples/notes && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline

check-notes: examples/notes/node_modules ## type-check examples/notes
	cd examples/notes && npm run -s check

example-notes: quick examples/notes/node_modules ## two users of supabase-js on a scratch cluster, by REST, GraphQL and WebSocket
	@examples/notes/run.sh

browser: quick $(UI)/node_modules ## use every page of the console in Chromium, which it installs; SCREENSHOTS=/a/folder for pictures
	@bash -c '. test/install.sh && debian chromium fonts-dejavu-core postgresql-client-15 unzip'
	cd $(UI) && npm run -s browser

race-short: ## run the tests of the most concurrent code under the race detector
	$(GO) test -race ./kv/lock ./kv/mvcc ./kv/shard ./cluster/link ./cluster/rpc ./server/jobs ./server/web ./server/outbound
	$(GO) test -race -run '^Test(Cron|CronFailover|HTTPSessions)$$' ./server/servertest

##@ Long suites (test/)
.PHONY: nightly try-package long race invariants oracle levels sources logins iceberg pg-meta monitoring pipelines cliffs small crash corruption replication subscription-tests restores chaos failover soak fuzz sqlfuzz result-cache plan-baselines access history

NIGHTLY ?= long invariants race oracle sqlfuzz schedules result-cache access history crash corruption encryption restores standby replication failover branches resume-builds cliffs small fuzz soak

nightly: ## run the long suites in NIGHTLY one after another, with logs in bin/nightly (hours; needs PostgreSQL 15)
	@mkdir -p bin/nightly; failed=0; for suite in $(NIGHTLY); do \
		if FUZZTIME=$${FUZZTIME:-1m} $(MAKE) $$suite >bin/nightly/$$suite.log 2>&1; then echo "ok   $$suite"; \
		else echo "FAIL $$suite: see bin/nightly/$$suite.log"; failed=1; fi; done; exit $$failed

try-package: package ## install the package on a bare Debian, restart, upgrade and kill it there (needs root and debootstrap)
	@test/package.sh

long: ## run the random tests of transactions with all their rounds: crashes, and play against a model; and testdata/logic through the stream, and on three nodes
	$(GO) test ./kv/txn -long
	STREAMED=1 CLUSTERED=1 $(GO) test -count=1 -timeout 30m -run 'TestLogic(Streamed|Cluster)' ./server/servertest

race: ## run all tests under the race detector
	$(GO) test -race -timeout 60m ./...

invariants: ## run all tests with expensive checks: batches of four rows, and memory written over before it is used again
	$(GO) test -tags invariants -timeout 60m ./...

oracle: build ## run testdata/logic against a scratch PostgreSQL 15 too; any difference fails
	@test/oracle.sh

.PHONY: schedules
schedules: ## random interleavings of transactions, compared with PostgreSQL 15; SCHEDULES=20000 SEED=1
	@bash -c '. test/install.sh && debian postgresql-15'
	$(GO) test ./server/servertest -count=1 -timeout 2h -v -run '^TestScheduleFuzz$$' -schedules $${SCHEDULES:-20000} -seed $${SEED:-1}

.PHONY: cypher graphql pgaudit
cypher: quick ## Apache AGE's regression files and the openCypher TCK, which it clones unless AGE and OPENCYPHER are checkouts
	@test/cypher/run.sh

.PHONY: feast
feast: quick ## random point-in-time joins and online requests, compared with Feast, which it installs
	@test/feast/run.sh

.PHONY: ml-import mlflow bench-ml-predict
ml-import: quick ## imported models against the predictions of LightGBM, XGBoost and scikit-learn
	@test/ml-client.sh test/ml-import/compare.py

mlflow: quick ## MLflow's Python client against a node
	@test/ml-client.sh test/mlflow/client.py
	DATAPUNK=$(abspath $(BIN)) $(GO) test ./ext/mlflow -count=1 -run Failover

bench-ml-predict: build ## batch prediction of ROWS (1000000) rows against LightGBM
	@test/ml-client.sh bench/ml-predict.py

.PHONY: postgrest-js bench-rest
postgrest-js: quick ## the tests of postgrest-js against the REST API; it clones them unless SOURCE is a checkout
	DATAPUNK=$(abspath $(BIN)) $(GO) test ./ext/rest -count=1 -run Follower
	@test/postgrest-js.sh

bench-rest: build ## a point read by REST against the same read over the wire protocol: the ratio
	@bench/rest.sh

.PHONY: pgmq
pgmq: quick ## the tests of pgmq 1.5.1, which it clones unless SOURCE is a checkout
	@test/pgmq.sh

graphql: quick ## pg_graphql's regression files, which it clones unless SOURCE is a checkout
	@test/graphql.sh

.PHONY: plugin plv8
plugin: quick ## builds examples/plugin as bin/plugin.wasm, and tests it with a pipeline, a failover and pg_dump
	GOOS=wasip1 GOARCH=wasm CGO_ENABLED=0 $(GO) build -buildmode=c-shared -o bin/plugin.wasm ./examples/plugin
	PLUGIN=$(abspath bin/plugin.wasm) DATAPUNK=$(abspath $(BIN)) $(GO) test -count=1 -run TestExample ./ext/wasm

plv8: quick ## the regression files of plv8 3.2.2, which it clones unless SOURCE is a checkout
	@test/plv8.sh

pgaudit: quick ## the regression suite of pgAudit 1.7.0, which it clones unless SOURCE is a checkout: the share of records that match
	@test/pgaudit.sh

.PHONY: vector-clients
vector-clients: quick ## pgvector's clients for Go and Node.js, and dumps to and from the real pgvector (needs micromamba)
	@test/vector-clients/run.sh

levels: quick ## the clients of PostgreSQL 15, 17 and 18 against both compatibility levels, beside real servers (needs micromamba)
	@test/levels.sh

sources: ## wrappers, imports and sinks against real servers, which it installs and starts (needs micromamba)
	@test/sources.sh

logins: ## authentication against slapd, krb5-kdc, oidc-provider, psql, JDBC and libpq 18, which it installs (needs micromamba and npm)
	@test/logins.sh

iceberg: ## the Iceberg catalog against PyIceberg, which it installs (needs micromamba)
	@test/schema-apis.sh iceberg

pg-meta: ## generated TypeScript and Go against tsc and go vet, also for the SQL file DUMP (needs npm)
	@test/schema-apis.sh pg-meta

monitoring: quick ## metrics, traces and alerts against Prometheus and Alertmanager, which it installs and starts
	@DATAPUNK=$(abspath $(BIN)) test/monitoring.sh

.PHONY: remote-write graphs
remote-write: ## Debian's Prometheus, which it installs and starts, writes into a hypertable through an outage
	@test/monitoring.sh ./ext/telemetry

graphs: quick ## graph algorithms against networkx's results on GRAPHS (40) random graphs
	@test/graphs.sh

pipelines: quick ## KILLS (200) kills of nodes and sources under pipelines and sinks: each record takes effect once (needs micromamba)
	@DATAPUNK=$(abspath $(BIN)) test/sources.sh -v ./test/pipelines

cliffs: ## ten times the work may not take much more than ten times as long, or as much memory (testdata/cliffs); ONLY=text for some
	CLIFFS=$${ONLY:-1} $(GO) test -count=1 -timeout 60m -v -run 'TestCliffs$$' ./server/servertest

small: build ## TPC-H, ten big sorts at once and an UPDATE of all rows with the memory of a 2 GB machine: what is resident
	@test/small.sh

WITH_TIERS = $(if $(TIERS),$(CURDIR)/test/seaweedfs.sh)

tiers: ## S3 tablespaces on SeaweedFS: outages, then crash and corruption with TIERS=1
	@test/seaweedfs.sh $(GO) test -count=1 ./server/servertest -run Tablespace
	@$(MAKE) crash corruption TIERS=1 ROUNDS=$(or $(ROUNDS),24)

crash: build ## kill -9 under pgbench, DDL, COPY and large transactions, ROUNDS times (10), the machine in distress every second time; nothing acknowledged may be lost
	@$(WITH_TIERS) test/crash.sh

corruption: ## ROUNDS (1000) bit flips, truncations and zeroed sectors in the files of nodes, clusters and backups, from SEED (1)
	@cd test/corruption && ROUNDS=$(or $(ROUNDS),1000) $(WITH_TIERS) $(GO) test -count=1 -timeout 0

replication: build ## subscriptions from and to PostgreSQL 15 under pgbench, either server killed ROUNDS (6) times: equal tables; then their speed
	@test/replication.sh

subscription-tests: $(if $(filter file,$(origin BIN)),build) ## PostgreSQL's own tests of subscriptions between nodes; TESTS=its src/test/subscription, ONLY=name for some
	@test/subscription-tests.sh

.PHONY: schema-diff
schema-diff: quick ## schema_diff over 200 random histories, and over the migrations in the directory MIGRATIONS against pg_dump
	@go test ./ext/schema -run Random -seeds 200
	@[ -z "$(MIGRATIONS)" ] || test/schema-diff.sh $(MIGRATIONS)

.PHONY: standby
standby: ## a standby cluster follows a cluster through KILLS (10) failovers of each, and its destruction, by a directory and by S3: a client's ledger bounds the loss; then likewise with distributed tables and a PostgreSQL subscriber
	@for with in env test/seaweedfs.sh; do DATAPUNK_PEERS=1 $$with $(GO) test ./cmd/cli -run 'TestStandby(Ledger|PromotionCrash)|TestGroups(Ledger|Churn)' -count=1 -timeout 30m -v -standby-failovers $(or $(KILLS),10) || exit; done

restores: build ## RESTORES (100) restores to random moments under pgbench, a kill among them; with weed also from an S3 store; then costs and sizes
	@test/restores.sh

chaos: ## three nodes, then five with moving shards (SHARDS=0 or 1: only those), killed, paused, cut off, with full disks and wrong clocks for MINUTES (3) a LEVEL (all); their histories are checked (needs root)
	@for shards in $${SHARDS:-0 1}; do SHARDS=$$shards test/chaos.sh || exit; done

.PHONY: placed planted bench-scale-out
planted: ## the chaos test on five nodes has to find three planted bugs (needs root)
	@test/planted.sh

placed: ## the logic tests in a database whose tables are in a Raft group on another node
	go test ./server/servertest -count=1 -run ^TestPlacedLogic -args -sharded

failover: build ## the leader of three killed every EVERY (30) seconds, KILLS (10) times, under pgbench: writes are back within 5 s, 2 s in the median
	@test/failover.sh

.PHONY: branches
.PHONY: incremental
incremental: quick ## SEEDS (200) worlds of random incremental views under concurrent changes; then with kills, failovers and restored dumps
	DATAPUNK=$(abspath $(BIN)) $(GO) test ./ext/incremental -count=1 -timeout 0 -seeds $(or $(SEEDS),200)

.PHONY: containers
containers: quick ## the container entrypoint as local processes: bootstrap, lost volumes, the scaling signal
	@test/containers.sh

.PHONY: regions
regions: quick ## three regions in network namespaces, RTT (60ms) apart: the leader's is lost under load (needs root)
	@bash -c '. test/install.sh && debian iproute2'
	$(GO) test ./test/regions -count=1 -v -exec 'unshare --net' -binary $(abspath $(BIN)) -rtt $(or $(RTT),60ms)

.PHONY: volumes
volumes: quick ## nbdcopy and qemu-img, which it installs, round-trip an image through three nodes
	@test/volumes.sh

.PHONY: workflows
workflows: quick ## workflows, queues and topics on three nodes, the leader killed at every step; then in a restored dump
	DATAPUNK=$(abspath $(BIN)) $(GO) test ./ext/workflow -run Failover -count=1 -v

branches: quick ## STEPS (1500) random changes, branches and merges from SEED (1) on three nodes, the leader killed between and during them
	@cd test/branches && DATAPUNK=$(abspath $(BIN)) STEPS=$(or $(STEPS),1500) $(GO) test -count=1 -timeout 0

.PHONY: encryption
encryption: ## ROUNDS (100) of kill -9 during a conversion to encryption and during key rotations: nothing is lost or left readable
	@$(GO) test ./cmd/cli -run TestEncryptionKills -count=1 -timeout 0 -kills $(or $(ROUNDS),100)

.PHONY: resume-builds
resume-builds: build ## kill -9 during concurrent index builds on ROWS (100000) rows under writes: they resume, and agree with the table
	@test/resume-builds.sh

soak: build ## CLIENTS (32) do everything at once for MINUTES (60); no trace may stay: memory, goroutines, locks, disk, errors
	@test/soak.sh

fuzz: ## every fuzzer for FUZZTIME (10m) each: wire, key and row codecs, types' text, regular expressions; ONLY=name for some
	@test/fuzz.sh

sqlfuzz: ## COUNT (20000) random statements of SEED, and broken ones, and values' texts, against a scratch PostgreSQL 15 too; differences without a reason fail
	@test/sqlfuzz.sh

result-cache: ## the logic tests with the result cache on, each cacheable query repeated
	go test ./server/servertest -count=1 -run TestLogicResultCache -args -result-cache

plan-baselines: ## the logic tests with plan baselines and cardinality feedback on
	go test ./server/servertest -count=1 -run TestLogicPlanBaselines -args -plan-baselines

access: ## COUNT (100000) statements by random roles in random worlds of rights, from SEED on, on a scratch PostgreSQL 15 too; differences without a reason fail
	@test/access.sh

history: ## random transactions for MINUTES (3) a LEVEL (all), the node killed now and then; what they saw is checked for anomalies
	@test/history.sh

##@ Benchmarks (bench/)
.PHONY: bench bench-oltp bench-tpcc bench-tpch bench-duckdb bench-files bench-clicks bench-mixed bench-growth bench-orders bench-cluster bench-apps bench-everyday bench-forms bench-depend bench-pipeline calibrate profile

bench: ## Go benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./...

bench-oltp: build ## pgbench against PostgreSQL 15 and Datapunk, interleaved: ratios, and server CPU per transaction
	@bench/oltp.sh

.PHONY: bench-rows bench-cold
bench-rows: build ## rows with large values, four GIN indexes or uuid keys, on PostgreSQL 15 and Datapunk: equal answers, and ratios
	@bench/rows.sh

bench-cold: build ## pgbench at SCALE (100), far larger than the caches of PostgreSQL 15 and Datapunk: ratios
	@bench/cold.sh

bench-tpcc: build ## TPC-C against PostgreSQL 15 and Datapunk, interleaved: new orders per minute, ratios, CPU per transaction, and its checks
	@bench/tpcc.sh

bench-tpch: build ## TPC-H (SF=1) against PostgreSQL 15 and Datapunk: equal answers, and ratios
	@bench/tpch.sh

bench-duckdb: build ## the same against DuckDB with two threads: ratios; SUITE=operators runs a query for each kind of operator
	@bench/duckdb.sh

bench-files: build ## counts, sums, groups and filters over a CSV and a Parquet file, against DuckDB: ratios
	@bench/files.sh

bench-clicks: build ## forty queries on a wide log of ROWS (5000000) hits, against DuckDB with two threads: ratios
	@SUITE=clicks bench/duckdb.sh

.PHONY: bench-resources
bench-resources: build ## the accuracy of a rate limit, and the p99 of pgbench beside heavy queries with and without a resource group
	@bench/resources.sh

.PHONY: bench-encryption
.PHONY: bench-incremental
bench-incremental: build ## the cost of a one-row change under incremental views, over 1 and 10 million rows
	@bench/incremental.sh

bench-encryption: build ## pgbench with encryption at rest, and with audited writes, against a plain node: ratios
	@bench/encryption.sh

.PHONY: bench-events
bench-events: build ## 25 dashboard queries on ROWS (3000000) events with uuid keys, floats and jsonb, against DuckDB: ratios
	@SUITE=events bench/duckdb.sh

.PHONY: bench-timeseries
bench-timeseries: build ## a hypertable of ROWS (2000000): COPY against partitioned PostgreSQL 15, bucket queries against DuckDB: ratios
	@bench/timeseries.sh

.PHONY: bench-graphs
.PHONY: bench-queues
bench-queues: build ## send, read and delete against pgmq on PostgreSQL 15
	@bench/queues.sh

bench-graphs: build ## graph algorithms on EDGES (1000000) edges against networkx and PostgreSQL 15's recursive query
	@bench/graphs.sh

.PHONY: bench-ml ml-learners
bench-ml: build ## boosting and batch prediction on ROWS (1000000) rows against LightGBM
	@bench/ml.sh

ml-learners: quick ## the learners of pgml.train against scikit-learn and LightGBM
	@test/ml/learners.sh

.PHONY: bench-bm25 bench-vector
bench-bm25: build ## the ten best of ROWS (1000000) documents by BM25, against PostgreSQL 15's ts_rank: ratios
	@bench/bm25.sh

bench-vector: build ## HNSW on 200,000 vectors against pgvector: build, queries at equal recall, a filter, updates (needs micromamba)
	@bench/vector.sh

.PHONY: bench-postgis postgis-clients
bench-postgis: build ## point-in-polygon joins and nearest neighbours against PostGIS (POINTS=500000)
	@bench/postgis.sh

postgis-clients: quick ## ogr2ogr, osm2pgsql, GeoDjango and dumps, compared with PostGIS
	@test/postgis/clients.sh

.PHONY: bench-branches
bench-branches: build ## time and size of a branch of TPC-H; pgbench on a branch, and on a database with 100 of them
	@bench/branches.sh

.PHONY: bench-connections
bench-connections: build ## CLIENTS (5000) connections against PgBouncer with PostgreSQL 15: ratios and memory; then 10,000 sessions
	@bench/connections.sh

bench-mixed: build ## pgbench alone and beside a client that adds up all balances: its share of the rate; every sum has to balance
	@bench/mixed.sh

bench-growth: build ## TPC-H's queries 1, 9 and 18 and a count of distinct values at SCALES (1 3 10): time for each unit, and memory
	@bench/growth.sh

bench-orders: build ## joins of up to twelve skewed tables: the planner's order beside the best of random ones
	@bench/orders.sh

bench-cluster: build ## three nodes against one: processor time of a commit over all of them, TPC-H shared among them, and pgbench while a fourth is filled
	@bench/cluster.sh

bench-scale-out: build ## three nodes grow to six under load: client errors, data per node, and throughput with equal CPU quotas (needs root)
	@bench/scale-out.sh

bench-apps: build ## queries of applications on PostgreSQL 15 and Datapunk in turn: equal answers, ratios, estimates
	@bench/apps.sh

.PHONY: bench-autoindex
bench-autoindex: build ## the same queries with automatic indexes against the designed ones; fails above 1.5 times
	@bench/autoindex.sh

bench-everyday: build ## everyday statements, changes and DDL too, on PostgreSQL 15 and Datapunk in turn: ratios
	@bench/everyday.sh

bench-forms: build ## COUNT (3000) random queries that need few rows, through views, joins and partitions: those that take much longer than on PostgreSQL 15
	@bench/forms.sh

.PHONY: bench-caches
bench-caches: ## hit ratios of the row cache: by policy, predicted against measured, and cold against warmed
	go test ./kv/warming -run '^$$' -bench . -benchtime 1x

.PHONY: bench-eviction
bench-eviction: ## hit ratios of the eviction policies under Zipf load, with and without a scan
	go test ./internal/evict -run '^$$' -bench HitRatio -benchtime 1x

bench-import-mysql: build ## a MariaDB database by datapunk import, beside pgloader into PostgreSQL: ratios
	@bench/import-mysql.sh

bench-pipeline: build ## a CSV file by a pipeline and by COPY with an error table, beside plain COPY: ratios
	@bench/pipeline.sh

.PHONY: bench-kafka
bench-kafka: ## JSON messages of a simulated Kafka cluster by a pipeline, beside COPY of the same rows: ratio
	go test ./ext/kafka_fdw -run '^$$' -bench Pipeline -benchtime 1000000x

.PHONY: bench-fdw
bench-fdw: build ## postgres_fdw in PostgreSQL 15 and in Datapunk, on the same remote PostgreSQL: ratios
	@bench/fdw.sh

.PHONY: bench-console
bench-console: build $(UI)/node_modules ## the time until each page of the console is shown, with TABLES (10000) tables (needs Chromium)
	@cd $(UI) && npx tsx test/bench.ts

bench-depend: build ## queries of pg_depend after DDL, on PostgreSQL 15 and Datapunk: ratios
	@bench/depend.sh

calibrate: ## measure what steps of plans take, and say where the planner's costs (planner/cost) are off
	@CALIBRATE=1 $(GO) test -count=1 -v -run 'TestCosts$$' ./server/servertest | grep -E 'µs|FAIL|panic'

profile: ## regenerate cmd/datapunk/cpu.pprof, by which make build optimizes
	@bench/profile.sh
