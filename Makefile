# make plots and make test set themselves up; the rest is for working on it.

BIN   := bin/lockcost
STAMP := $(shell date -u +%Y%m%dT%H%M%SZ)
RUN   ?= results/$(STAMP)

# Two networks: loopback, and replica and ledger both 1 ms away. QUICK=1 takes fewer and shorter rounds.
RUN_FLAGS ?= --replica-rtt 0,1ms --ledger-rtt 0,1ms $(if $(QUICK),--rounds 6 --duration 400ms,--rounds 18)

# Fault experiments: every scenario, and then how long failovers take and what
# crashes lose at several distances. QUICK=1 leaves the second out.
FAILOVER_FLAGS ?= $(if $(QUICK),--quick)
TIME_FLAGS     ?= --scenario crash-steady --paths setnx --down-after 500ms,1s,2s,5s --replica-rtt 0,1ms,10ms

SHELL := /bin/bash
.SHELLFLAGS := -o pipefail -c

.DEFAULT_GOAL := help
.PHONY: help plots paths test test-all bench failover capacity claims report four-deps deps versions clients test-deps image driver-image \
	build lint clean

help:
	@echo "make plots    install what is missing, measure the four paths, draw the figures"
	@echo "              (2.5 minutes; QUICK=1: about one; RUN_FLAGS='--rate 2000': flags of lockcost run)"
	@echo "make paths    the same for every path there is, at a rate that ZooKeeper keeps too (some ten minutes)"
	@echo "make failover make the failovers that lose locks, count what each path lets through, draw it"
	@echo "              (some 45 minutes; QUICK=1: five)"
	@echo "make capacity find the highest rate at which the four paths keep an SLO, and what WAIT costs at the"
	@echo "              distances that replicas have (about 15 minutes; QUICK=1: three)"
	@echo "make claims   put to the test what people say about these locks (some nine minutes)"
	@echo "make report   one page for the review, of DIRS='results/a results/b' (default: all that are there, the newest first)"
	@echo "make test     install what is missing, run the tests against real servers (under eight minutes)"
	@echo "make test-all the long tests too: etcd, ZooKeeper, containers, other versions of Redis, the browser"
	@echo "make bench    go test -bench, read by benchstat"
	@echo "make build    bin/lockcost"
	@echo "make deps     the servers of all paths: by apt, and etcd from its Go module"
	@echo "make versions newer Redis and Valkey, unpacked beside the installed one, for claims and tests"
	@echo "make clients  lock libraries that teams use, such as Redisson and redis-py, to be measured like any path"
	@echo "make image    an image with the servers, for --env container without a registry"
	@echo "make driver-image  an image of the command alone, for bench/kubernetes"
	@echo "              (DRIVER_IMAGE=registry.example/lockcost:1: its name in your registry)"
	@echo "make lint     gofmt, vet (Linux and macOS), staticcheck"
	@echo "make clean    remove what was built and the runs that are not kept"

# Status 3 is a run in which a measurement is not valid or the system was
# saturated: the table and the figures say so, and are made all the same.
plots: four-deps build
	$(BIN) run --out $(RUN) $(RUN_FLAGS) || [ $$? -eq 3 ]
	@$(BIN) plot $(RUN) --out plots/$(notdir $(RUN)) --quiet > /dev/null
	@echo "Figures: plots/$(notdir $(RUN)). Everything else: $(BIN) plot $(RUN) --details"

# Three JVMs and three members of etcd share one CPU with all other servers, and
# sync each of their writes. At a higher rate we would measure the CPU's limit.
PATH_FLAGS ?= --rate 200 $(if $(QUICK),--rounds 2)

paths: deps build
	$(BIN) run --out $(RUN) --paths all $(PATH_FLAGS) || [ $$? -eq 3 ]
	$(BIN) plot $(RUN) --out plots/$(notdir $(RUN)) > /dev/null
	@echo "Figures: plots/$(notdir $(RUN)); the run: $(RUN)"

failover: four-deps build
	$(BIN) failover --out $(RUN) $(FAILOVER_FLAGS) || [ $$? -eq 3 ]
	$(BIN) plot $(RUN) --out plots/$(notdir $(RUN)) > /dev/null
ifndef QUICK
	$(BIN) failover --out $(RUN)-time $(TIME_FLAGS) || [ $$? -eq 3 ]
	$(BIN) plot $(RUN)-time --out plots/$(notdir $(RUN))-time > /dev/null
endif
	@echo "Figures: plots/$(notdir $(RUN))*; the experiments: $(RUN)*"

# What is varied is measured at a rate that one small machine keeps quietly.
VARY           := --vary replica-rtt=0,1ms,5ms --rate 500 --duration 300ms --rounds 6
CAPACITY_FLAGS ?= --slo p99=5ms --from 1000 $(if $(QUICK),--repeat 1 --step 2s) $(VARY)

capacity: four-deps build
	$(BIN) sweep --out $(RUN) $(CAPACITY_FLAGS) || [ $$? -eq 3 ]
	$(BIN) plot $(RUN) --out plots/$(notdir $(RUN)) > /dev/null
	@echo "Figures: plots/$(notdir $(RUN)); the sweep: $(RUN)"

# CLAIMS_FLAGS='--only wait-cost': flags of lockcost claims.
claims: deps versions build
	$(BIN) claims --out $(RUN) $(CLAIMS_FLAGS) || [ $$? -eq 3 ]
	@echo "The page: $(RUN)/claims.md"

# The folders to report: by default all that hold a measurement, but not the
# committed ones. If several have the same path, the newest gives its cost. OUT
# names the page; by default it is in the first folder.
DIRS     ?= $(shell find results -mindepth 2 -maxdepth 2 -path 'results/2*' -size +0 \( -name run.json -o -name failover.json \
	-o -name capacity.json -o -name claims.json \) | sed 's,/[^/]*$$,,' | LC_ALL=C sort -ru)
LEFT_OUT = $(if $(filter file,$(origin DIRS)),$(filter-out $(DIRS),$(patsubst %/,%,$(wildcard results/2*/))))

report: build
	@for dir in $(LEFT_OUT); do echo "Left out, as nothing was measured: $$dir"; done
	$(BIN) report $(DIRS) --force $(if $(OUT),--out $(OUT))

# Tests that judge time get the machine to themselves, one package after the
# other. The others mostly wait for servers, and go side by side.
TIMED = $(addprefix lockcost/,bench bench/internal/doctor bench/load env/proxy env/usage)

# On a small virtual machine a test that judges time can fail by chance: one that
# fails is run again, alone, up to twice.
GOTEST = go tool gotestsum --format pkgname --format-hide-empty-pkg --rerun-fails --rerun-fails-max-failures 30

# -short leaves out the tests that call themselves long; make lint has go vet.
test: four-deps
	$(GOTEST) --hide-summary skipped --packages '$(filter-out $(TIMED),$(shell go list ./...))' -- -short -vet=off -p 2 -parallel 4
	$(GOTEST) --hide-summary skipped --packages '$(TIMED)' -- -short -vet=off -p 1

# Packages that share memory between goroutines while they measure, cut or lock:
# the race detector watches them.
RACED = $(addprefix lockcost/,bench bench/load bench/internal/metrics bench/internal/logwriter env/proxy workloads/lock/redis workloads/lock/internal/session workloads/ledger workloads/pool)

ENGINE = $(shell docker version >/dev/null 2>&1 && echo runs)

test-all: deps test-deps clients
	$(if $(ENGINE),@$(MAKE) image,@echo "No Docker engine answers: containers are not tested.")
	$(GOTEST) --packages '$(filter-out $(RACED) $(TIMED) $(if $(ENGINE),,lockcost/env/container%),$(shell go list ./...))' -- \
		-p 2 -parallel 4 -timeout 30m
	$(GOTEST) --packages '$(RACED)' -- -race -p 1 -timeout 30m
	$(GOTEST) --packages '$(filter-out $(RACED),$(TIMED))' -- -p 1 -timeout 30m

bench: four-deps
	@mkdir -p bin
	go test -bench . -count 6 ./bench | tee bin/bench.out
	go tool benchstat -col /path bin/bench.out

# The servers of the four paths, and those of all.
four-deps:
	@sh env/deps.sh redis-server=redis-server mariadbd=mariadb-server-core

deps:
	@sh env/deps.sh redis-server=redis-server mariadbd=mariadb-server-core \
		java=default-jre-headless /usr/share/java/zookeeper.jar=libzookeeper-java '/usr/lib/postgresql/*/bin/postgres=postgresql'
	@sh env/etcd.sh

# Other versions of Redis, unpacked into a folder of their own: what depends on
# the version is tried on each. Debian's mirror has some of these suites, and Ubuntu's
# has others. A version that neither has is left out; in CI that is a failure.
SERVERS := $${XDG_CACHE_HOME:-$$HOME/.cache}/lockcost/servers
SUITES  := trixie,questing,resolute
NEWEST  := forky,sid,resolute

versions:
	@sh env/unpack.sh "$(SERVERS)/valkey-8" $(SUITES) valkey-tools valkey-server || [ -z "$$CI" ]
	@sh env/unpack.sh "$(SERVERS)/redis-8" $(SUITES) redis-tools redis-server || [ -z "$$CI" ]
	@sh env/unpack.sh "$(SERVERS)/valkey-9" $(NEWEST) valkey-tools valkey-server || true

# What only the long tests need besides: Java reads the interval logs that we
# write, a browser the report, and the race detector needs a C compiler.
test-deps: versions
	@sh env/deps.sh /usr/share/java/hdrhistogram.jar=libhdrhistogram-java chromium=chromium \
		/usr/share/fonts/truetype/liberation/LiberationSans-Regular.ttf=fonts-liberation \
		gcc=gcc /usr/include/stdlib.h=libc6-dev

# Lock clients in other languages, with the libraries that they lock with.
clients:
	@sh workloads/clients/install.sh

image:
	@sh env/deps.sh debootstrap=debootstrap
	@env/container/image/build

DRIVER_IMAGE ?= lockcost

driver-image:
	CGO_ENABLED=0 GOOS=linux go build -o bin/image/lockcost ./bench/cmd/lockcost
	docker build -t $(DRIVER_IMAGE) -f bench/kubernetes/Dockerfile bin/image

build:
	go build -buildvcs=auto -o $(BIN) ./bench/cmd/lockcost

lint:
	@unformatted=$$(gofmt -l .); [ -z "$$unformatted" ] || { echo "gofmt: $$unformatted"; exit 1; }
	go vet ./...
	GOOS=darwin GOARCH=arm64 go vet ./...
	go tool staticcheck ./...

clean:
	rm -rf bin results/2* plots/2*
