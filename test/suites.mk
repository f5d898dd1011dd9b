# Long suites. make nightly runs every target of this file that has a ## description.

coverage: quick ## all tests with their full rounds, and statement coverage by package
	@bash -c '. test/install.sh && test_programs'
	@$(RUNNER) -cover -strict -timeout 60m -o bin/coverage

coverage-tiers: quick
	@$(RUNNER) -cover -short -strict -o bin/coverage && cp bin/coverage/coverage.out bin/coverage/first.out
	@$(RUNNER) -cover -short -slow -strict -timeout 60m -o bin/coverage
	@awk 'FNR > 1 && !($$1 in size) {size[$$1] = $$2; all += $$2} $$3 && !($$1 in ran) {ran[$$1]; both += $$2; if (NR == FNR) first += $$2} \
		END {printf "First tier %.1f %%, both %.1f %%, ratio %.1f %%\n", 100 * first / all, 100 * both / all, 100 * first / both}' \
		bin/coverage/first.out bin/coverage/coverage.out

memory: quick ## operators and PL/pgSQL with values of 1 kB to 10 MB stay within --memory 256MB
	@DATAPUNK_TEST_BINARY='$(abspath $(BIN))' $(GO) test -vet=off -count=1 -timeout 120m ./test/memory

lifecycle: quick ## every kind of object through random sequences of five events
	@SEED=$${SEED:-$$(date +%s)} SEQUENCES=$${SEQUENCES:-100} DATAPUNK_TEST_BINARY='$(abspath $(BIN))' $(GO) test -vet=off -count=1 -timeout 60m -run Random ./test/lifecycle

upgrade: quick ## directories, backups, dumps and clusters of earlier releases, and the logic files and manual of the last, keep working
	@DATAPUNK_TEST_BINARY='$(abspath $(BIN))' test/upgrade.sh

build-tags: quick ## a binary without an area refuses the data that needs it
	@test/tags.sh

arm64: quick ## the arm64 binary under qemu-user, which it installs: the logic files, and a directory written on x86-64
	@DATAPUNK=$(abspath $(BIN)) test/platforms/run.sh arm64

musl: quick ## a build with musl, which it installs: deeply nested SQL, and a directory written with glibc
	@DATAPUNK=$(abspath $(BIN)) test/platforms/run.sh musl

macos: ## the source compiles for macOS, as far as Go and zig can tell (needs micromamba)
	@test/platforms/run.sh macos

parquet: ## the Parquet reader and writer against arrow-go
	$(GO) test -tags arrowgo ./ingest/format/parquet

collation-libc: ## the order of every libc locale against strcoll; needs Debian 12, whose compiled locales it downloads
	@bash -c '. test/install.sh && root=$$(unpacked locales-all) && DATAPUNK_TEST_LOCALES=$$root/usr/lib/locale $(GO) test -vet=off -count=1 -timeout 30m ./types/collate/libc'

collation-icu: ## the ICU collations against ICU 72, which it installs
	@bash -c '. test/install.sh && debian libicu-dev'
	$(GO) test -tags libicu -count=1 ./types/collate/icu

apidiff: ## the public Go packages against those of the last release
	@test/apidiff.sh

vulncheck: ## known vulnerabilities in the code that the command reaches
	@test/vulncheck.sh

example-notes: quick examples/notes/node_modules ## the example application on a scratch cluster, in Chromium and through a failover
	@examples/notes/run.sh

example-notes-public: quick examples/notes/node_modules ## the same in Chromium behind nginx, and with a certificate from Pebble, a local ACME server; it installs them
	@examples/notes/public.sh

idle-connections: quick ## 10,000 idle HTTP/2 connections, then 10,000 Realtime subscribers, with --memory 1GB: new visitors and SQL are served (needs 16,000 open files)
	$(GO) run ./test/idle -binary $(BIN) $(ARGS)

browser: quick $(UI)/node_modules ## use every page of the console in Chromium, which it installs; SCREENSHOTS=/a/folder for pictures
	@bash -c '. test/install.sh && debian chromium fonts-dejavu-core postgresql-client-15 unzip'
	cd $(UI) && npm run -s browser

crawl-docs: quick docs ## read and search the manual's site in Chromium; SCREENSHOTS=/a/folder for pictures
	@bash -c '. test/install.sh && debian chromium fonts-dejavu-core'
	cd site && npm run -s crawl

try-package: package ## install the package on a bare Debian, restart, upgrade and kill it there (needs root and debootstrap)
	@test/package.sh

long: ## run the random tests of transactions with all their rounds: crashes, and play against a model; and testdata/logic through the stream, and on three nodes
	$(GO) test -timeout 60m ./kv/txn -long
	STREAMED=1 CLUSTERED=1 $(GO) test -count=1 -timeout 30m -run 'TestLogic(Streamed|Cluster)' ./test/logic

race: quick ## all tests under the race detector
	@$(RUNNER) -race -timeout 60m -o bin/race

invariants: quick ## run all tests with expensive assertions, such as what kernels assume of their vectors
	@$(RUNNER) -tags invariants -timeout 60m -o bin/invariants

oracle: build ## run testdata/logic against a scratch PostgreSQL 15 too; any difference fails
	@test/oracle.sh

migrations: ## everyday migrations read, write and block no more than in PostgreSQL 15, which it installs and starts
	@bash -c '. test/install.sh && debian postgresql-15'
	PATH=$$PATH:/usr/lib/postgresql/15/bin DATAPUNK_PEERS=1 $(GO) test -vet=off -count=1 ./test/migrations -args $(ARGS)

schedules: ## random interleavings of transactions, compared with PostgreSQL; SCHEDULES=20000 SEED=1
	@bash -c '. test/conditions.sh && $(GO) test ./test/fuzz -count=1 -timeout 2h -v -run "^TestScheduleFuzz$$" \
		-schedules $${SCHEDULES:-20000} -seed $${SEED:-1} $${DISABLED+-disabled="$$DISABLED"}'

cypher: quick ## Apache AGE's regression files and the openCypher TCK, which it clones unless AGE and OPENCYPHER are checkouts
	@test/cypher/run.sh

feast: quick ## random point-in-time joins and online requests, compared with Feast, which it installs
	@test/feast/run.sh

ml-import: quick ## imported models against the predictions of LightGBM, XGBoost and scikit-learn
	@test/ml-client.sh test/ml-import/compare.py

mlflow: quick ## MLflow's Python client against a node
	@test/ml-client.sh test/mlflow/client.py
	DATAPUNK=$(abspath $(BIN)) $(GO) test ./feature/ml/mlflow -count=1 -run Failover

postgrest-js: quick ## the tests of postgrest-js against the REST API; it clones them unless SOURCE is a checkout
	DATAPUNK=$(abspath $(BIN)) $(GO) test ./feature/app/rest -count=1 -run Follower
	@test/postgrest-js.sh

auth-js: quick ## the tests of auth-js against /auth/v1, and sign-in with aiosmtpd and oidc-provider; it clones them unless SOURCE is a checkout
	@test/auth-js.sh

storage-js: quick ## the tests of storage-js against /storage/v1, and files on SeaweedFS; it clones them unless SOURCE is a checkout
	@bash -c '. test/install.sh; PATH=$$PATH:$$(conda seaweedfs seaweedfs) DATAPUNK_PEERS=1 $(GO) test ./feature/app/storage -count=1 -run S3'
	@test/storage-js.sh

functions: ## Edge Functions on Deno, which it installs
	@bash -ec '. test/install.sh; command -v deno >/dev/null || PATH=$$PATH:$$(conda deno deno); deno check -q feature/app/functions/bootstrap.ts; \
		DATAPUNK_TEST_SLOW=1 $(GO) test -vet=off -count=1 ./feature/app/functions'

large-file: quick ## a 2 GB file through /storage/v1 on a node with 512 MB, and interrupted uploads
	@test/large-file.sh

pgmq: quick ## the tests of pgmq 1.5.1, which it clones unless SOURCE is a checkout
	@test/pgmq.sh

graphql: quick ## pg_graphql's regression files, which it clones unless SOURCE is a checkout
	@test/graphql.sh

plugin: quick ## builds examples/plugin as bin/plugin.wasm, and tests it with a pipeline, a failover and pg_dump
	GOOS=wasip1 GOARCH=wasm CGO_ENABLED=0 $(GO) build -buildmode=c-shared -o bin/plugin.wasm ./examples/plugin
	PLUGIN=$(abspath bin/plugin.wasm) DATAPUNK=$(abspath $(BIN)) $(GO) test -count=1 -run TestExample ./feature/language/wasm

plv8: quick ## the regression files of plv8 3.2.2, which it clones unless SOURCE is a checkout
	@test/plv8.sh

pgaudit: quick ## the regression suite of pgAudit 1.7.0, which it clones unless SOURCE is a checkout: the share of records that match
	@test/pgaudit.sh

vector-clients: quick ## pgvector's clients for Go and Node.js, and dumps to and from the real pgvector (needs micromamba)
	@test/vector-clients/run.sh

applications: $(if $(filter file,$(origin BIN)),build) ## five programs on PostgreSQL 15 and on Datapunk: equal responses, and server CPU time; ONLY=name for one, BIN=a built binary (needs micromamba)
	@DATAPUNK=$(abspath $(BIN)) test/applications/run.sh

frameworks: quick ## the examples of docs/guide/frameworks.md, with the tools that it installs; ONLY=name for one (needs micromamba)
	@DATAPUNK=$(abspath $(BIN)) test/frameworks.sh

mcp: $(if $(filter file,$(origin BIN)),quick) test/mcp/node_modules ## the official TypeScript client against datapunk mcp; BIN=a built binary (needs micromamba)
	@bash -c '. test/install.sh && nodejs && DATAPUNK=$(abspath $(BIN)) node test/mcp/client.ts'

migration: $(if $(filter file,$(origin BIN)),quick) ## from PostgreSQL 18 with en_US.UTF-8: three programs are moved under writes and back, and the tutorial runs; ONLY and BIN as above (needs micromamba)
	@DATAPUNK=$(abspath $(BIN)) test/applications/move.sh
	@bash -c '. test/install.sh && PATH=$$(conda pg18 postgresql=18):$$PATH && DATAPUNK_TEST_BINARY=$(abspath $(BIN)) \
		$(GO) test -vet=off -count=1 -run Tutorials/from-postgresql ./test/manual'

timescaledb: ## HISTORIES (2000) random histories from SEED, here and on the TimescaleDB at TIMESCALEDB_URL, and imports from it
	HISTORIES=$(or $(HISTORIES),2000) $(GO) test -vet=off -count=1 -timeout 0 -run 'TestHistories|TestTimescaleDB|TestAPIIsComplete' ./feature/analytics/timescaledb ./cmd/dbimport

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

remote-write: ## Debian's Prometheus, which it installs and starts, writes into a hypertable through an outage
	@test/monitoring.sh ./feature/connect/telemetry

graphs: quick ## graph algorithms against networkx's results on GRAPHS (40) random graphs
	@test/graphs.sh

pipelines: quick ## KILLS (200) kills of nodes and sources under pipelines and sinks: each record takes effect once (needs micromamba)
	@DATAPUNK=$(abspath $(BIN)) test/sources.sh -v -run TestKills ./test/pipelines

change-streams: quick ## RUNS (500) random schemas, migrations and kills on PostgreSQL, MariaDB, MySQL and MongoDB: targets are equal, transactions whole (needs micromamba)
	@DATAPUNK=$(abspath $(BIN)) test/sources.sh -v -run TestModel ./test/pipelines

cliffs: ## ten times the work may not take much more than ten times as long, or as much memory (testdata/cliffs); ONLY=text for some
	CLIFFS=$${ONLY:-1} $(GO) test -count=1 -timeout 60m -v -run 'TestCliffs$$' ./test/sessions

small: build ## TPC-H, ten big sorts at once and an UPDATE of all rows with the memory of a 2 GB machine: what is resident
	@test/small.sh

WITH_TIERS = $(if $(TIERS),$(CURDIR)/test/seaweedfs.sh)

tiers: ## S3 tablespaces on SeaweedFS: outages, then crash and corruption with TIERS=1
	@test/seaweedfs.sh $(GO) test -count=1 ./test/backup ./test/compatibility -run Tablespace
	@$(MAKE) crash corruption TIERS=1 ROUNDS=$(or $(ROUNDS),24)

crash: build ## kill -9 under pgbench, DDL, COPY and large transactions, ROUNDS times (10), the machine in distress every second time; nothing acknowledged may be lost
	@$(WITH_TIERS) test/crash.sh

corruption: ## ROUNDS (1000) bit flips, truncations and zeroed sectors in the files of nodes, clusters and backups, from SEED (1)
	@cd test/corruption && ROUNDS=$(or $(ROUNDS),1000) $(WITH_TIERS) $(GO) test -count=1 -timeout 0

replication: build ## subscriptions from and to PostgreSQL 15 under pgbench, either server killed ROUNDS (6) times: equal tables; then their speed
	@test/replication.sh

subscription-tests: $(if $(filter file,$(origin BIN)),build) ## PostgreSQL's own tests of subscriptions between nodes; TESTS=its src/test/subscription, ONLY=name for some
	@test/subscription-tests.sh

schema-diff: quick ## schema_diff over 200 random histories, and over the migrations in the directory MIGRATIONS against pg_dump
	@go test ./feature/schema/history -run Random -seeds 200
	@[ -z "$(MIGRATIONS)" ] || test/schema-diff.sh $(MIGRATIONS)

standby: ## a standby cluster follows a cluster through KILLS (10) failovers of each, and its destruction, by a directory and by S3: a client's ledger bounds the loss; then likewise with distributed tables and a PostgreSQL subscriber
	@for with in env test/seaweedfs.sh; do DATAPUNK_PEERS=1 $$with $(GO) test ./cmd/cli -run 'TestStandby(Ledger|PromotionCrash)|TestGroups(Ledger|Churn)' -count=1 -timeout 30m -v -standby-failovers $(or $(KILLS),10) || exit; done

power-cuts: ## CUTS (100) simulated power cuts each in the first start, commits, compression, a backup and a key rotation
	@CUTS=$${CUTS:-100} $(GO) test -vet=off -count=1 -timeout 60m ./test/powercut

restores: build ## RESTORES (100) restores to random moments under pgbench, a kill among them; with weed also from an S3 store; then costs and sizes
	@test/restores.sh

chaos: ## three nodes, then five with moving shards (SHARDS=0 or 1: only those), killed, paused, cut off, with full disks and wrong clocks for MINUTES (3) a LEVEL (all); their histories are checked; then availability under each broken link (LINKS=3 or 5: only that) (needs root)
	@for shards in $(or $(SHARDS),$(if $(LINKS),,0 1)); do LINKS= SHARDS=$$shards test/chaos.sh || exit; done
	@for nodes in $(or $(LINKS),$(if $(SHARDS),,3 5)); do LINKS=$$nodes test/chaos.sh || exit; done

planted: ## the chaos test on five nodes has to find five planted bugs (needs root)
	@test/planted.sh

elastic: quick ## three nodes grow to six and shrink again under slow transactions, without a client's error; OLD=binary upgrades them first
	@test/elastic.sh

placed: ## the logic tests in a database whose tables are in a Raft group on another node
	go test ./test/logic -count=1 -run ^TestPlacedLogic -args -sharded

failover: build ## the leader of three killed every EVERY (30) seconds, KILLS (10) times, under pgbench: writes are back within 5 s, 2 s in the median
	@test/failover.sh

incremental: quick ## SEEDS (200) worlds of random incremental views under concurrent changes; then with kills, failovers and restored dumps
	DATAPUNK=$(abspath $(BIN)) $(GO) test ./feature/analytics/incremental -count=1 -timeout 0 -seeds $(or $(SEEDS),200)

containers: quick ## the container entrypoint as local processes: bootstrap, lost volumes, the scaling signal
	@test/containers.sh

regions: quick ## three regions in network namespaces, RTT (60ms) apart: the leader's is lost under load (needs root)
	@bash -c '. test/install.sh && debian iproute2'
	$(GO) test ./test/regions -count=1 -v -exec 'unshare --net' -binary $(abspath $(BIN)) -rtt $(or $(RTT),60ms)

volumes: quick ## nbdcopy and qemu-img, which it installs, round-trip an image through three nodes
	@test/volumes.sh

workflows: quick ## workflows, queues and topics on three nodes, the leader killed at every step; then in a restored dump
	DATAPUNK=$(abspath $(BIN)) $(GO) test ./feature/app/workflow -run Failover -count=1 -v

branches: quick ## STEPS (1500) random changes, branches and merges from SEED (1) on three nodes, the leader killed between and during them
	@cd test/branches && DATAPUNK=$(abspath $(BIN)) STEPS=$(or $(STEPS),1500) $(GO) test -count=1 -timeout 0

encryption: ## ROUNDS (100) of kill -9 during a conversion to encryption and during key rotations: nothing is lost or left readable
	@$(GO) test ./cmd/cli -run TestEncryptionKills -count=1 -timeout 0 -kills $(or $(ROUNDS),100)

rewrites: quick ## REWRITES (400) random online rewrites under writers and kills, from SEED on: the table equals that of plain ALTER TABLE
	DATAPUNK_TEST_BINARY='$(abspath $(BIN))' $(GO) test -vet=off -count=1 -timeout 0 ./test/rewrite -args -rewrites $(or $(REWRITES),400) -rewrite-seed $${SEED:-$$(date +%s)}

resume-builds: build ## kill -9 during concurrent index builds on ROWS (100000) rows under writes: they resume, and agree with the table
	@test/resume-builds.sh

soak: build ## CLIENTS (32) do everything at once for MINUTES (60); no trace may stay: memory, goroutines, locks, disk, errors
	@test/soak.sh

shop: $(if $(filter file,$(origin BIN)),build) ## a shop uses most features on three encrypted nodes for MINUTES (60), through kills and migrations; logs go to bin/_artifacts
	DATAPUNK=$(abspath $(BIN)) SHOP_MINUTES=$(or $(MINUTES),60) $(GO) test -vet=off ./test/shop -count=1 -timeout 0 -v -artifacts -outputdir $(abspath bin)

fuzz: ## every fuzzer for FUZZTIME (10m) each: wire, key and row codecs, types' text, regular expressions; ONLY=name for some
	@test/fuzz.sh

sqlfuzz: ## COUNT (20000) random statements of SEED, and broken ones, and values' texts, against a scratch PostgreSQL too; differences without a reason fail
	@test/sqlfuzz.sh

insertion-order: ## the logic and isolation tests, sqlfuzz, schedules, crash and postgrest-js with ORGANIZATION=insertion
	ORGANIZATION=insertion $(GO) test ./test/logic -count=1 -timeout 60m -run '^Test(Logic|LogicNewer|LogicInterleaved)$$'
	@ORGANIZATION=insertion ONLY='(SQL|Ways|Changes)' $(MAKE) sqlfuzz
	@ORGANIZATION=insertion $(MAKE) schedules crash postgrest-js

result-cache: ## the logic tests with the result cache on, each cacheable query repeated
	go test ./test/logic -count=1 -run TestLogicResultCache -args -result-cache

plan-baselines: ## the logic tests with plan baselines and cardinality feedback on
	go test ./test/logic -count=1 -run TestLogicPlanBaselines -args -plan-baselines

access: ## COUNT (100000) statements by random roles in random worlds of rights, from SEED on, on a scratch PostgreSQL 15 too; differences without a reason fail
	@test/access.sh

history: ## random transactions for MINUTES (3) a LEVEL (all), the node killed now and then; what they saw is checked for anomalies
	@test/history.sh

ml-learners: quick ## the learners of pgml.train against scikit-learn and LightGBM
	@test/ml/learners.sh

postgis-clients: quick ## ogr2ogr, osm2pgsql, GeoDjango and dumps, compared with PostGIS
	@test/postgis/clients.sh
