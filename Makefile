# Datapunk: make alone prints the help. Long suites are in test/suites.mk, and benchmarks in bench/benchmarks.mk.

GO ?= go
BIN := bin/datapunk
PREFIX ?= /usr/local
UI := feature/operate/console/ui

# All targets compile alike, so that they share one build cache, even between clones. Debug information is left out, which saves
# time and space; stack traces and profiles do not need it.
# Except on plain x86-64, Go would fuse multiplications and additions, which changes the last digits of floats (decision 111).
PLAIN := -gcflags=all=-dwarf=false
UNFUSED := "$(PLAIN) -d=fmahash=qn"
SHARED_FLAGS := -trimpath $(if $(filter v1 v2,$(shell $(GO) env GOARCH GOAMD64 2>/dev/null | grep -A1 -x amd64)),$(PLAIN),$(UNFUSED)) -ldflags=-s
# A few cores are always busy with different packages, so threads within one compiler only cost time.
SHARED_FLAGS += "-toolexec=env GOGC=400$(if $(filter 1 2 3 4,$(shell nproc 2>/dev/null)), GOMAXPROCS=1)"
# Optimizing the C libraries, and the large Go libraries that only connectors use, takes minutes. Only releases and benchmarks do it.
UNOPTIMIZED := github.com/pingcap github.com/go-mysql-org github.com/goccy github.com/twmb/franz-go go.mongodb.org github.com/nats-io \
	github.com/bufbuild github.com/reeflective github.com/miekg
QUICK_FLAGS := $(foreach path,$(UNOPTIMIZED),"-gcflags=$(path)/...=-N -l -dwarf=false")
OWN_FLAGS := $(filter-out $(PLAIN) $(UNFUSED) $(SHARED_FLAGS) $(QUICK_FLAGS),$(shell $(GO) env GOFLAGS 2>/dev/null))
export GOFLAGS := $(SHARED_FLAGS) $(QUICK_FLAGS) $(OWN_FLAGS)
export CGO_CFLAGS := $(strip -Og $(filter-out -Og,$(CGO_CFLAGS)))
COMMIT = $(shell git describe --always --dirty --abbrev=9 --exclude='*' 2>/dev/null)
BUILD = GO='$(GO)' cmd/datapunk/build.sh -tags '$(TAGS)' -ldflags '-s -X datapunk/cmd/cli.commit=$(COMMIT)' -o $(BIN)
RUNNER = $(GO) build -o bin/runner-$@ ./test/runner && GOGC=400 DATAPUNK_TEST_BINARY='$(abspath $(BIN))' bin/runner-$@

targets = $(shell sed -n 's/^\([a-z0-9-]*\):$(2).*/\1/p' $(1))
describe = @awk -F ':.*\#\# ' '/^\#\#@/ {print substr($$0, 5)} /^[a-z0-9-]+:.*\#\# / {printf "  make %-$(2)s %s\n", $$1, $$2}' $(1)
DESCRIBED := .*\#\#

help:
	$(call describe,Makefile,13)

##@ Build and run

demo: quick ## show a file import, a live view, a search and a branch
	@examples/demo/demo.sh $(BIN)

demo-cluster: quick ## show three nodes under load, and a failover
	@examples/demo/cluster.sh $(BIN)

quick: compiler ## build bin/datapunk; TAGS=... leaves out areas
	@echo "Building $(BIN): about 9 minutes on two cores the first time, then seconds."
	@$(BUILD) ./cmd/datapunk

build: compiler ## build it with profile-guided optimization
	@echo "Building $(BIN) with profile-guided optimization: about 11 minutes on two cores the first time."
	@$(BUILD) -pgo=cmd/datapunk/cpu.pprof ./cmd/datapunk

compiler:
	@command -v $(GO) >/dev/null || { echo "Go 1.27 is needed: https://go.dev/doc/install"; exit 1; }
	@command -v $${CC:-cc} >/dev/null || { echo "a C compiler is needed: apt-get install gcc libc6-dev"; exit 1; }

install: build ## install it below PREFIX (/usr/local)
	install -D -m 755 $(BIN) $(DESTDIR)$(PREFIX)/bin/datapunk
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/datapunk LICENSE THIRD_PARTY_NOTICES $(addprefix cmd/datapunk/package/,postgresql.conf pg_hba.conf datapunk.service datapunk.default)

package: compiler ## make tarballs and Debian packages in bin/; ARCH=arm64 for one
	@cmd/datapunk/package/build.sh

console: $(UI)/node_modules ## compile the console's source (needs Node.js 26)
	cd $(UI) && npm run -s format && npm run -s build

docs: site/node_modules ## build the manual as a site, which the console then serves (needs Node.js 26)
	cd site && npm run -s build

%/node_modules: %/package-lock.json
	cd $* && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline

clean: ## remove what was built
	rm -rf bin

##@ Test

test: quick ## run the tests; PACKAGES=./sql/... RUN=regexp for some
	@echo "Testing: about 5 minutes on two cores the first time."
	@$(RUNNER) -short $(if $(STRICT),-strict) -run '$(value RUN)' $(PACKAGES)

test-full: quick ## the same with all rounds and variants
	@$(RUNNER) -run '$(value RUN)' $(PACKAGES)

# Prints how often the tests took rare paths.
test-rare:
	@said=$$($(GO) test -p 1 -v -run '^Test(LogicSpilled|LockRecheck|AgainstModel)$$' ./test/logic ./test/sessions ./kv/txn 2>&1) || \
		{ printf '%s\n' "$$said" | grep -vE '^ *(=== |--- PASS)'; exit 1; }; \
		printf '%s\n' "$$said" | grep -oE '^ok.*|(statements|spilled|overtaken|runs): .*'

test-slow: quick ## the tests that make test leaves to CI
	@$(RUNNER) -short -slow $(if $(STRICT),-strict) -run '$(value RUN)' $(PACKAGES)

# Runs the logic tests and the fuzzers with small thresholds (internal/threshold) and expensive assertions.
test-invariants:
	@$(RUNNER) -short -tags invariants,small -o bin/invariants \
		-run '^Test(Logic(Spread|Merged|Spilled|Segments)?|(SQL|Ways|Effects|Changes|Drift|Loads)Fuzz)$$' ./test/logic ./test/fuzz

# As a dependency, the server would be compiled again. In a workspace, it comes from the build cache.
IN_EXAMPLE = cd examples/extension && export GOWORK='$(abspath bin/go.work)'

bin/go.work: go.mod
	@mkdir -p bin && rm -f $@ && cd bin && $(GO) work init .. ../examples/extension

test-example: bin/go.work
	cd examples/extension && $(GO) list -deps -test ./... >/dev/null
	$(IN_EXAMPLE) && $(GO) test -vet=off ./...

RACE = GOGC=400 $(GO) test -race -vet=off -gcflags='all=-l -dwarf=false'

race-short:
	$(RACE) ./kv/lock ./kv/mvcc ./kv/shard ./cluster/link ./cluster/rpc ./server/jobs ./server/web ./server/web/outbound
	$(RACE) -run '^Test(Cron|CronFailover|HTTPSessions)$$' ./feature/app/pg_cron ./test/protocol

# The cgocall analyzer opens the source files of whichever clone filled the build cache, and fails once that clone is gone.
# The Go runtime checks the same rule on every call.
VET = $(GO) vet -cgocall=false ./...

check: export GOGC = 300
check: bin/go.work ## vet, staticcheck, formatting and import rules
	$(VET)
	$(GO) tool staticcheck ./...
	staticcheck=$$($(GO) tool -n staticcheck) && for module in bench/tpch bench/duckdb internal/simd/gen test/apidiff; do \
		(cd $$module && $(VET) && $$staticcheck ./...) || exit 1; done; $(IN_EXAMPLE) && $(VET) && $$staticcheck ./...
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { gofmt -l $$(git ls-files '*.go'); exit 1; }
	$(GO) mod tidy -diff
	$(GO) test -count=1 -vet=off ./internal/deps ./internal/tidy

check-console: $(UI)/node_modules ## lint, type-check and test the console's source
	cd $(UI) && npm run -s check && npm -s test && npm run -s build -- --check

check-docs: site/node_modules
	cd site && npm run -s check

check-notes: examples/notes/node_modules
	cd examples/notes && npm run -s check

check-mcp: test/mcp/node_modules
	cd test/mcp && npx tsc

check-applications: test/applications/node_modules
	cd test/applications && npx tsc

env: ## print the flags with which go shares make's build cache
	@echo "export GOFLAGS='$$GOFLAGS' CGO_CFLAGS='$$CGO_CFLAGS'"

##@ Long suites and benchmarks

NIGHTLY ?= $(call targets,test/suites.mk,$(DESCRIBED))

nightly: ## run all long suites, coverage and apidiff (hours)
	@mkdir -p bin/nightly; passed=0 failed=0; for suite in $(NIGHTLY); do \
		if CONDITIONS=$${CONDITIONS:-random} FUZZTIME=$${FUZZTIME:-1m} $(MAKE) $$suite >bin/nightly/$$suite.log 2>&1; then echo "ok   $$suite"; passed=$$((passed + 1)); \
		else echo "FAIL $$suite: see bin/nightly/$$suite.log"; failed=$$((failed + 1)); fi; \
		grep '^Coverage: ' bin/nightly/$$suite.log; done; echo "$$passed passed, $$failed failed"; [ $$failed = 0 ]

help-suites: ## list the long suites
	$(call describe,test/suites.mk,19)

help-bench: ## list the benchmarks
	$(call describe,bench/benchmarks.mk,19)

include test/suites.mk bench/benchmarks.mk

build package $(call targets,bench/benchmarks.mk): CGO_CFLAGS := $(CGO_CFLAGS) -O2
build package $(call targets,bench/benchmarks.mk): GOFLAGS := $(SHARED_FLAGS) $(OWN_FLAGS)

.PHONY: $(call targets,$(MAKEFILE_LIST))
