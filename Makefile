# Dunlin: everything a developer does goes through here. `make help` lists it.
GO      ?= go
BIN     := bin/dunlin
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS := -w -X main.version=$(VERSION)
SEEDS   ?= 20
JOBS    ?= $(shell nproc 2>/dev/null || echo 2)
CHAOS   ?= 2m

.DEFAULT_GOAL := help

# .ci/need installs Node there, if the machine's own is too old.
export PATH := $(CURDIR)/bin/.conda/bin:$(PATH)

# Dunlin never lets Pebble use zstd. Without this tag, a sixth of a cold build compiles a C library for it.
TAGS := pebblegozstd
# Only a debugger reads DWARF: stack traces and profiles do not. "go build ./cmd/dunlin" makes a binary that has it.
# With -trimpath, all clones and worktrees share what Go has compiled and linted.
export GOFLAGS := $(shell $(GO) env GOFLAGS) -tags=$(TAGS) -gcflags=all=-dwarf=false -trimpath

# Tests, the compiler and the linker make much garbage and keep little, so a lazier collector saves up to 40 % of their CPU.
LAZY_GC := GOGC=400 GOMEMLIMIT=3GiB
GOTEST := env $(LAZY_GC) $(GO) test -vet=off -count=1
# Property tests get the same inputs each time, so that a rare input fails no unrelated commit. RAPID_SEED=0 draws new ones.
export RAPID_SEED ?= 1
# Go reports a skipped test only with -v.
REPORT_SKIPPED = @[ "$$(id -u)" = 0 ] && [ -e /dev/fuse ] || echo "SKIPPED for lack of root or FUSE: the tests that create network namespaces or mount file systems (internal/test/e2e)"

# The list must fit on a screen, so one line may name related targets.
.PHONY: help
help:
	@awk -F':.*## ' '/^##@ / {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Build and run

.PHONY: build
build: ## build bin/dunlin
	$(LAZY_GC) $(GO) build -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/dunlin

.PHONY: run
run: build ## run a three-node cluster on this machine, with sample events in it
	$(BIN) dev --sample

CONSOLE := internal/frontend/console/ui
$(CONSOLE)/node_modules: $(CONSOLE)/package-lock.json
	.ci/need npm
	npm ci --prefix $(CONSOLE) --loglevel error --no-audit --no-fund --ignore-scripts
	touch $@

# The bundle goes into internal/frontend/console/static.
.PHONY: console console-lint console-test
console: $(CONSOLE)/node_modules ## build the web console, which is committed; console-lint and console-test check it (need Node 26)
	npm run --silent --prefix $(CONSOLE) build

.PHONY: site
site: ## build the manual as a static site, in bin/site; fails on a broken link (needs Python and npm)
	scripts/site/build.sh

# Unless VERSION is given, scripts/dist/version.sh derives one that packages accept.
GIVEN_VERSION = $(if $(filter file,$(origin VERSION)),,$(VERSION))

.PHONY: dist publish
dist: ## archives, packages, image, chart and clients, in dist/: VERSION=0.3.0 PLATFORMS=linux/amd64 SIGN=key
	VERSION='$(GIVEN_VERSION)' PLATFORMS='$(PLATFORMS)' SIGN='$(SIGN)' scripts/dist/build.sh

# Publish dist/ for the tag at HEAD. The release workflow runs this; the script lists its variables.
publish:
	VERSION='$(GIVEN_VERSION)' SIGN='$(SIGN)' scripts/dist/publish.sh

.PHONY: clean
clean: ## remove what was built and the development cluster's data
	rm -rf bin dist dunlin-dev

##@ Test

# The two parts run side by side, because a real cluster mostly waits. Without the build, each would compile Dunlin.
.PHONY: test test-quick test-cluster
test: build ## the quick tests: the simulator, a real cluster, CQL, and the packages that differ from main
	@$(MAKE) --no-print-directory --keep-going -j 2 test-quick test-cluster

test-quick:
	$(GOTEST) -short -timeout 15m -p $(JOBS) ./internal/test/sim ./internal/test/conformance ./internal/test/tidy $$(scripts/changed-packages.sh)

test-cluster:
	$(GOTEST) ./internal/test/e2e -run '^TestKillOneOfThree$$'

.PHONY: test-all test-packages test-sim test-life test-e2e test-compare
test-all: lint test-packages test-sim test-life test-e2e ## all tests that need only Go and a C compiler; its parts are test-packages, test-sim, test-life and test-e2e

# One more package runs than there are cores, because some tests wait. The longest packages start first.
test-packages:
	$(GOTEST) -timeout 40m -p $$(($(JOBS) + 1)) ./storage/... $$($(GO) list -e ./... | grep -vE '/internal/test/(sim|sim/life|e2e)$$')

test-sim:
	$(LAZY_GC) $(GO) test -c -vet=off -o bin/test-sim.test ./internal/test/sim
	cd internal/test/sim && $(LAZY_GC) ../../../scripts/each-test.sh ../../../bin/test-sim.test $(JOBS)

test-life:
	$(LAZY_GC) $(GO) test -c -vet=off -o bin/test-life.test ./internal/test/sim/life
	cd internal/test/sim/life && $(LAZY_GC) ../../../../scripts/each-test.sh ../../../../bin/test-life.test $(JOBS) $(if $(SHORT),-test.short)

test-e2e:
	$(GOTEST) -timeout 50m ./internal/test/e2e
	$(REPORT_SKIPPED)

# The tests of the benchmarks' own program.
test-compare:
	$(GO) test -C scripts/compare -count=1 . ./breadth ./internal/... ./query ./scale ./single ./systems

# The house rules are tests: internal/test/tidy.
# The check cgocall reads a file of the clone that first compiled it, which may be gone. No code here passes Go memory to C.
.PHONY: vet
vet:
	@unformatted=$$(find . -path ./bin -prune -o -name node_modules -prune -o -name '*.go' -exec "$$($(GO) env GOROOT)/bin/gofmt" -l {} +) || exit 1; \
	  if [ -n "$$unformatted" ]; then echo "run gofmt on:"; echo "$$unformatted"; exit 1; fi
	$(LAZY_GC) $(GO) vet -cgocall=false -tags surface,$(TAGS) ./...

.PHONY: lint
lint: vet ## gofmt, go vet and staticcheck; vet runs only the first two
	$(LAZY_GC) $(GO) tool staticcheck -tags surface,$(TAGS) ./...

.PHONY: audit
audit: ## known vulnerabilities, by govulncheck and npm audit; fails without their databases: VULNDB=URL
	VULNDB='$(VULNDB)' bash scripts/audit.sh

# The simulator is missing because it runs on one thread, and internal/test/e2e because its nodes are processes.
CONCURRENT := ./internal/frontend/admin ./antientropy/... ./hinted/batchlog ./internal/bench ./internal/process/bounds ./internal/cluster/catalog ./internal/cluster/certs ./client ./cmd/dunlin/... ./coordinator \
  ./coordinator/pace ./internal/frontend/cql ./internal/frontend/cql/driver ./internal/frontend/cql/exec ./internal/frontend/cql/system ./hinted ./internal/process/hlc ./internal/frontend/httpapi/... ./internal/cluster/copyguard \
  ./internal/backup ./internal/backup/source ./internal/test/conformance ./internal/frontend/console ./internal/backup/datadir ./internal/backup/create \
  ./internal/backup/archive ./internal/backup/objstore ./internal/backup/remote ./internal/process/panics ./internal/backup/restore ./storage/internal/runs/... ./coordinator/sampling ./internal/test/sim/disk ./internal/test/sim/network \
  ./internal/diagnose/diskwatch ./internal/bench/stalecheck ./internal/bench/headroom ./internal/bench/soak ./coordinator/tablemetrics ./internal/frontend/usage ./internal/frontend/requestlog ./internal/process/conc ./internal/process/resolver ./internal/process/elastic ./internal/process/watchdog ./internal/process/workers ./internal/frontend/login ./internal/cluster/membership ./internal/node/... ./internal/cluster/rebalance/... ./internal/replica/... \
  ./internal/query ./internal/peer/members ./internal/replica/scrub ./storage ./storage/internal/pebblefs ./internal/query/survey ./internal/peer/transport ./internal/process/hotspot

.PHONY: race race-core
race: RACED = $(CONCURRENT)
race-core: RACED = ./internal/process/bounds ./internal/process/hlc ./internal/process/conc ./internal/process/elastic ./internal/process/watchdog ./internal/process/workers ./internal/cluster/membership ./internal/peer/transport
race: ## the race detector, on packages and on whole nodes under load; race-core is the part for each commit
race race-core:
	$(GOTEST) -race -short -timeout 40m $(RACED)
	$(GO) build -race -o bin/dunlin-race ./cmd/dunlin
	$(GOTEST) ./internal/test/e2e -run '^TestNodesHaveNoDataRace$$' -v -timeout 20m -args -race-binary ../../../bin/dunlin-race

# CI gives a number of inputs: Go's fuzzer can report the end of its own time as a failure.
.PHONY: fuzz
fuzz: ## each fuzzer for FUZZ=20s or for FUZZ=2000x inputs: ONLY=regexp picks some, such as ONLY=/cql/
	@targets=$$(git grep --untracked -o '^func Fuzz[A-Za-z0-9_]*' -- '*_test.go' | sed 's|/[^/]*:func |/|' | grep -E '$(or $(ONLY),.)') || \
	  { echo 'no fuzzer matches ONLY=$(ONLY)' >&2; exit 2; }; \
	for f in $$targets; do \
	  echo "$$f"; $(GO) test -vet=off ./$${f%/*} -run '^$$' -fuzz "^$${f##*/}$$" -fuzztime $(or $(FUZZ),20s) -fuzzminimizetime 20x || exit 1; \
	done

.PHONY: chaos
chaos: build ## kill, stop and restart real nodes under load: CHAOS=2m; SEED=k fixes the faults
	$(GO) test ./internal/test/e2e -run TestChaos -count=1 -v -timeout 20m -args -chaos $(CHAOS) $(if $(SEED),-chaos-seed $(SEED))

# The linker flag lets the tests make runs small, so that power losses meet seals and merges.
.PHONY: disks
disks: ## power cuts, read errors and hangs under real nodes: CUTS=16 SEED=k (needs root and FUSE)
	$(GOTEST) ./internal/test/e2e -run '^TestDisk' -v -timeout 60m -args -must-mount -cuts $(or $(CUTS),16) -cuts-seed $(or $(SEED),1) \
	  -linker-flags '-X github.com/dunlindb/dunlin/storage/internal/runs.overrideVariable=RUNS_CONFIG'

# Each seed has a process of its own, because a simulation runs on one core.
SIM_faults := -test.run '^TestSeeds$$'
SIM_layout := -test.run '^TestLayoutSeeds$$' -virtual 11m
SIM_backup := -test.run '^TestBackupSeeds$$'
SIM = bin/sim.test -test.v -test.timeout 60m $(or $(SIM_$(or $(KIND),faults)),$(error KIND is '$(KIND)': give faults, layout or backup))

.PHONY: sim
sim: ## simulate a cluster: KIND=faults, layout or backup; SEEDS=20 runs seeds 1 to 20, SEED=k shows one
	@[ '$(SEEDS)' -ge 1 ] 2>/dev/null || { echo "SEEDS is '$(SEEDS)': give a number above 0, such as 20" >&2; exit 2; }
	$(GO) test -c -vet=off -o bin/sim.test ./internal/test/sim
ifdef SEED
	$(SIM) -seed $(SEED)
else
	@mkdir -p bin/sim; logs=$$(mktemp -d bin/sim/$(or $(KIND),faults).XXXXXX) && seq 1 $(SEEDS) | xargs -P $(JOBS) -I{} sh -c \
	  'log=$$0/{}.log; if "$$@" -seed {} >$$log 2>&1; then echo "seed {}: $$(tail -n 1 $$log)"; rm $$log; \
	   else tail -n 40 $$log; echo "seed {} failed: $$log"; exit 1; fi' $$logs $(SIM) \
	  && rmdir $$logs && echo "no seed failed"
endif

# bin/soak keeps the history of each life that fails.
.PHONY: soak
soak: ## simulate lives of clusters with new seeds: FOR=10m, or LIVES=n from SEED=k; JOBS=n at a time
	$(GO) test -c -vet=off -o bin/life.test ./internal/test/sim/life
	$(LAZY_GC) LIVES='$(LIVES)' bash scripts/soak.sh bin/life.test $(or $(FOR),10m) $(JOBS) $(SEED)

.PHONY: planted
planted: ## tests must find planted bugs: SET=cluster, clients or package; PART=1/3 ONLY=name
	SET='$(SET)' PART='$(PART)' scripts/planted.sh '$(ONLY)'

.PHONY: compat
compat: ## each release's Go programs and surface, and a rolling upgrade from the previous release
	$(LAZY_GC) bash scripts/compat/check.sh

.PHONY: migrate
migrate: ## upgrade, back up and restore the stored directories of each release
	$(GOTEST) ./internal/test/e2e -run '^Test(UpgradeFromFrozenReleases|StartFixtures|MigrateFixtures)$$' -timeout 15m

##@ Test with other programs

.PHONY: senders
senders: ## send events with Telegraf, OpenTelemetry, syslog-ng, rsyslog and Loki's loggers while nodes die
	bash scripts/senders/get.sh
	$(GO) test ./internal/test/e2e -run TestSenders -count=1 -v -timeout 20m -args -senders ../../../bin/senders

.PHONY: queries
queries: build ## check queries with ClickHouse, Grafana's LogQL grammar, and the clients of Perses and Prometheus
	bash scripts/queries/get.sh
	$(GO) test -C scripts/compare -count=1 -v -timeout 20m ./querycheck

.PHONY: drivers
drivers: ## four CQL drivers and cqlsh while nodes die, move and join; gocql PROTOCOL=v5 runs gocql's own tests
	bash scripts/drivers/get.sh
	$(GO) test ./internal/test/e2e -run TestDrivers -count=1 -v -timeout 20m -args -drivers ../../../bin/drivers

.PHONY: clients
clients: ## the Python, Node and Go clients while nodes die: ONLY=regexp; QUICK=1 needs none; BENCH=1 measures
	$(if $(BENCH),,$(LAZY_GC)) ONLY='$(ONLY)' scripts/clients.sh $(if $(BENCH),bench,$(if $(QUICK),quick,$(if $(ONLY),scenarios,quick examples scenarios)))

# gocql's own cluster tests. PROTOCOL=v5 has LZ4 and three nodes, v4 and v3 no compression and one node.
.PHONY: gocql
gocql:
	$(if $(filter-out v3 v4 v5,$(PROTOCOL)),$(error PROTOCOL is '$(PROTOCOL)': give v3, v4 or v5))
	bash scripts/drivers/get.sh gocql-tests
	$(GO) test ./internal/test/e2e -run TestGocql/$(or $(PROTOCOL),v5) -count=1 -v -timeout 30m -args -drivers ../../../bin/drivers

# Cassandra gets the conformance files and random statements.
.PHONY: cassandra
cassandra: ## compare CQL with a real Cassandra; recipes follows the pages on moving and on DuckDB (need Java 25)
	bash scripts/drivers/get.sh cassandra
	dir=$$(mktemp -d); bash scripts/drivers/cassandra/node.sh 127.0.78.1 $$dir >bin/cassandra.log 2>&1 & \
	  trap "kill -9 $$!; wait; rm -rf $$dir" EXIT; trap exit INT TERM; \
	  $(GO) test ./internal/test/conformance -run TestCassandra -count=1 -v -timeout 30m -args -datadriven-quiet -cassandra 127.0.78.1:9042

# Pekko, JanusGraph, Spring Data, Flyway, cassandra-migration, cqlengine and ScalarDB.
.PHONY: apps
apps: ## Pekko, JanusGraph, Flyway and more: ONLY=regexp (needs Java 25); also the targets temporal and spark
	bash scripts/drivers/get.sh apps
	$(GOTEST) ./internal/test/e2e -run 'TestApps/($(ONLY))' -v -timeout 20m -args -drivers ../../../bin/drivers

# Temporal's own tests of its Cassandra persistence. ONLY=regexp picks some.
.PHONY: temporal
temporal:
	bash scripts/drivers/get.sh temporal
	$(GOTEST) ./internal/test/e2e -run TestTemporal -v -timeout 30m -args -drivers ../../../bin/drivers -temporal-tests '^TestCassandra.*($(ONLY))'

# Write and read a table with Spark's connector.
.PHONY: spark
spark:
	bash scripts/drivers/get.sh spark
	$(GO) test ./internal/test/e2e -run TestSpark -count=1 -v -args -drivers ../../../bin/drivers

# Follow docs/move-from-cassandra.md and docs/duckdb.md with Cassandra, DSBulk and DuckDB.
.PHONY: recipes
recipes:
	bash scripts/drivers/get.sh cassandra dsbulk python duckdb
	$(GOTEST) ./internal/test/e2e -run TestRecipes -v -timeout 20m -args -drivers ../../../bin/drivers

.PHONY: s3
s3: export PATH := $(CURDIR)/bin/deploy:$(PATH)
s3: ## back up, restore, search and erase in a real S3 server on loopback (SeaweedFS, from conda-forge)
	scripts/dist/tools.sh weed
	$(GOTEST) ./internal/test/e2e -run '^TestS3($$|Erasure)' -v -timeout 20m -args -seaweedfs "$$(command -v weed)"

.PHONY: monitoring
monitoring: ## test the alert rules and the dashboard, with promtool and a real Prometheus
	bash scripts/prometheus.sh
	bin/prometheus/promtool check rules deploy/prometheus/alerts.yaml
	bin/prometheus/promtool test rules deploy/prometheus/alerts_test.yaml
	$(GO) test -C scripts/dashboard -count=1 .
	$(GOTEST) ./internal/test/tidy -run TestAlerts
	$(GOTEST) ./internal/test/e2e -run 'TestIdleSeries|TestMonitoring' -v -args -prometheus ../../../bin/prometheus

# The cluster restarts with shutdown.delay and without: only the latter may fail requests.
.PHONY: haproxy
haproxy: ## restart a cluster behind HAProxy; nat does so behind port forwarders, with the four drivers
	bash scripts/proxies/get.sh
	$(GO) test ./internal/test/e2e -run TestRollingRestartBehindHAProxy -count=1 -v -args -proxies ../../../bin/proxies

# Use the four drivers through port forwarders, while nodes restart and join.
.PHONY: nat
nat:
	bash scripts/proxies/get.sh
	bash scripts/drivers/get.sh
	$(GO) test ./internal/test/e2e -run TestThroughPortMappings -count=1 -v -timeout 20m -args -proxies ../../../bin/proxies -drivers ../../../bin/drivers

# Check the console's types and style, and that the committed files match its source.
console-lint: $(CONSOLE)/node_modules
	npm run --silent --prefix $(CONSOLE) check

# Test the console in Chromium, against real nodes. SCREENSHOTS=DIR keeps pictures.
console-test: $(CONSOLE)/node_modules build
	[ -n "$$CHROMIUM" ] || .ci/need chromium
	SCREENSHOTS='$(abspath $(SCREENSHOTS))' npm test --silent --prefix $(CONSOLE)

.PHONY: deploy-test deploy-files deploy-systemd deploy-image deploy-chart deploy-go deploy-publish
deploy-%: export PATH := $(CURDIR)/bin/deploy:$(PATH)
# Go does not look into a directory whose name begins with a dot.
DEBIAN := $(CURDIR)/bin/deploy/.debian
DEPLOYTEST := $(GOTEST) ./internal/test/e2e -v -timeout 30m -dist ../../../dist
deploy-test: $(addprefix deploy-,$(or $(PART),files systemd image chart go publish)) ## test dist/, or one PART: files, systemd, image, chart, go, publish (needs Debian and root)

# Checksums, licenses, SBOMs, static binaries of each platform, the .rpm, and the clients.
deploy-files:
	scripts/dist/tools.sh ip rpm skopeo umoci
	scripts/dist/debian.sh $(DEBIAN)
	scripts/dist/check-files.sh $(DEBIAN)

# Follow docs/systemd.md with the .deb, on three systems that systemd-nspawn boots.
deploy-systemd:
	scripts/dist/tools.sh ip
	scripts/dist/debian.sh $(DEBIAN)
	$(DEPLOYTEST) -run TestDeploySystemd -debian $(DEBIAN)

# Run the image's file system: alone, as the manual's "docker run" does, as the compose file does, and as the chart does.
deploy-image:
	scripts/dist/tools.sh ip skopeo umoci helm docker-compose
	$(DEPLOYTEST) -run 'TestDeploy(Image|OneContainer|Compose|Chart)'

# Give the chart to a real kube-apiserver.
deploy-chart:
	scripts/dist/tools.sh openssl helm etcd kube-apiserver kubectl
	scripts/dist/check-chart.sh

# go install from a git repository reports its version.
deploy-go:
	scripts/dist/check-go-install.sh

# Publish to servers on loopback.
deploy-publish:
	scripts/dist/check-publish.sh

##@ Measure

# ONLY=Growth picks those that compare a job with ten times that job.
.PHONY: bench
bench: ## the packages' Go benchmarks: ONLY=regexp picks some; BENCHTIME=1x runs each once
	$(GO) test -p 1 -run '^$$' -bench '$(or $(ONLY),.)' -benchmem $(if $(BENCHTIME),-benchtime $(BENCHTIME)) -timeout 0 ./...

# The linker flags let a benchmark change the sizes of runs, and trust a single clock. The binary is otherwise that of "make build".
.PHONY: bin/scale/dunlin
bin/scale/dunlin:
	$(GO) build -ldflags '$(LDFLAGS) -X github.com/dunlindb/dunlin/storage/internal/runs.overrideVariable=RUNS_CONFIG -X github.com/dunlindb/dunlin/internal/node/fitness.trustVariable=TRUST_CLOCK' -o bin/scale/dunlin ./cmd/dunlin

# Each target below runs a sub-command of this program. ARGS=-h lists that sub-command's flags.
.PHONY: bin/benchmark
bin/benchmark:
	$(GO) build -C scripts/compare -o ../../bin/benchmark .

.PHONY: bench-scale
bench-scale: bin/benchmark bin/scale/dunlin ## fill a node, then use and check it: CASES=rows:3M,sensors STEPS=load,check BASELINE=binary ARGS=-h
	bin/benchmark scale $(if $(CASES),-cases $(CASES)) $(if $(STEPS),-steps $(STEPS)) $(if $(BASELINE),-baseline $(BASELINE)) $(ARGS)

bin/query/victoria-logs:
	GOBIN=$(CURDIR)/bin/query $(GO) install github.com/VictoriaMetrics/VictoriaLogs/app/victoria-logs@v1.52.2

VICTORIA_LOGS ?= bin/query/victoria-logs

.PHONY: bench-query
bench-query: bin/benchmark build $(VICTORIA_LOGS) ## queries beside ClickHouse and VictoriaLogs: EVENTS=3000000 BASELINE=binary VICTORIA_LOGS= ARGS=-h
	bash scripts/queries/get.sh chdb
	bin/benchmark query -victoria-logs '$(VICTORIA_LOGS)' $(if $(EVENTS),-events $(EVENTS)) $(if $(BASELINE),-against $(BASELINE)) $(ARGS)

.PHONY: bench-wide
bench-wide: bin/benchmark bin/scale/dunlin ## CPU for an event with 3, 12 and 30 nodes; bench-breadth: each feature at two sizes; ARGS=-h
	bin/benchmark wide $(ARGS)

.PHONY: bench-breadth
bench-breadth: bin/benchmark build benchmark-clients
	bin/benchmark breadth $(ARGS)

.PHONY: benchmark-clients
benchmark-clients:
	scripts/clients.sh install bin/.breadth python
	npm ci --prefix sdk/node && npm run build --prefix sdk/node

.PHONY: bench-deployment
bench-deployment: bin/benchmark build ## an event's life, traffic, a large budget, and (as root) a slow network: BASELINE=binary ARGS=-h
	bin/benchmark deployment $(if $(BASELINE),-baseline $(BASELINE)) $(ARGS)

# BASELINE=binary adds an older Dunlin. A round has TURNS=20 turns of EACH=300ms for each system, and then waits
# SETTLE=65s for later work. WARMUP=4m is the longest warm-up of a JVM.
.PHONY: compare
compare: bin/benchmark bin/compare build benchmark-clients ## beside Kafka, Cassandra, JetStream and etcd: ROUNDS=3 SETTLE=65s ARGS=-h (needs Java 25); compare-single: only single requests
	bash scripts/drivers/get.sh cassandra kafka
	bin/benchmark systems -rounds $(or $(ROUNDS),3) -turns $(or $(TURNS),20) -each $(or $(EACH),300ms) -settle $(or $(SETTLE),65s) -warmup $(or $(WARMUP),4m) $(if $(BASELINE),-baseline $(BASELINE)) $(ARGS)
	$(if $(ARGS),,$(COMPARE_SINGLE))

# The two sub-commands have different flags, so "make compare ARGS=..." leaves this one out.
COMPARE_SINGLE = bin/benchmark single $(if $(BASELINE),-baseline $(BASELINE))
.PHONY: compare-single
compare-single: bin/benchmark bin/compare build benchmark-clients
	$(COMPARE_SINGLE) $(ARGS)

.PHONY: bin/compare
bin/compare:
	$(GO) build -C scripts/compare -o ../../bin/compare/ github.com/nats-io/nats-server/v2
	$(GO) build -C scripts/compare -o ../../bin/compare/etcd go.etcd.io/etcd/server/v3

# ADD=bin/compare/results.json first adds the results of "make compare", and ADD=bin/compare/single.json those of "make compare-single".
.PHONY: charts
charts: bin/benchmark ## fill the tables and charts of the README and the manual from the JSON files in docs/benchmarks
	bin/benchmark charts $(if $(DIR),-dir $(DIR)) $(if $(ADD),-add $(ADD))
