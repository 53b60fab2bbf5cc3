# Only the targets whose help says "apt" install system packages, and APT=0 makes them list those instead. The others
# need no root: lockcost fetches a server that is missing into the user's cache directory.

BIN   := bin/lockcost
STAMP := $(shell date -u +%Y%m%dT%H%M%SZ)
RUN   := results/$(STAMP)
PLOTS  = plots/$(notdir $(RUN:/=))

# None of these is meant for lockcost if the shell has it. WSL sets NAME, for example.
NAME :=
export GOWORK := off
unexport CDPATH

# Tools have their own modules, so that building lockcost does not fetch them.
TOOL           = go tool -modfile=.ci/tools/go.mod
GOLANGCI_LINT ?= go tool -modfile=.ci/lint/go.mod golangci-lint
GORELEASER    ?= go run github.com/goreleaser/goreleaser/v2@v2.15.1
ACTIONLINT    ?= go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12

# macOS has GNU make 3.81, bash 3.2 and the BSD tools, so this file needs nothing newer.
SHELL := /bin/bash

# Go fails if Git refuses to read the checkout, as it does when another user owns it. Build without a revision then.
ifeq ($(shell git rev-parse --git-dir 2>/dev/null),)
export GOFLAGS := $(shell go env GOFLAGS 2>/dev/null) -buildvcs=false
endif

.DEFAULT_GOAL := help
.NOTPARALLEL: # tests and measurements need the machine to themselves
.PHONY: help plots paths failover capacity review check bench reference build dist clients examples deps \
	servers versions test-deps check-deps image test-image driver-image test test-all fuzz lint macos clean go-version

help:
	@awk -F ':.*## ' '/^##@/ { print gap substr($$0, 5); gap = "\n" } /^[a-z-]+:.*## / { printf "  %-15s %s\n", $$1, $$2 }' Makefile

##@ Measure (QUICK=1 for a short version)

# To $(if), every word is true.
NO := 0 n no off false N No NO Off OFF False FALSE
override QUICK := $(filter-out $(NO),$(QUICK))
override LONG  := $(filter-out $(NO),$(LONG))

# --env process keeps these targets off the servers in the LOCKCOST_* variables.
# Exit status 3 means saturated or inconclusive. The figures say so, and are still drawn.
OR_INCONCLUSIVE = || [ $$? -eq 3 ]

# Every server is 1 ms away. The rounds are short, because there are three sets of them: the second is after the
# replica has reconnected, and the third with a ledger that syncs.
RUN_FLAGS ?= --client-rtt 1ms --replica-rtt 1ms --ledger-rtt 1ms --ledger-sync $(if $(LONG),$(LONG_ROUNDS),$(ROUNDS))
ROUNDS      = --rounds $(if $(QUICK),6,7) --duration 700ms,job=150ms
LONG_ROUNDS = --rounds 16 --duration 1s,job=600ms

plots: build ## latency of the seven paths, with figures (90 s; LONG=1 for narrower intervals in 6 min)
	$(BIN) run --env process --out $(RUN) $(RUN_FLAGS) $(OR_INCONCLUSIVE)
	@$(BIN) plot $(RUN) --out $(PLOTS) --quiet > /dev/null
	@echo "Figures saved to $(PLOTS). Details: $(BIN) plot $(RUN) --details"

review: build ## one page for your service (8 min; REVIEW_FLAGS='--config service.yaml')
	$(BIN) review --out $(RUN) $(REVIEW_FLAGS) $(OR_INCONCLUSIVE)

# A fenced command cannot start Ubuntu's snap of Go, but it can start the program within.
CHECK = PATH="$$(go env GOROOT)/bin:$$PATH" $(BIN) check --config bench/check/examples/go/lockcost.yaml --quiet

check: build ## check a small service that credits twice, and then its fixed version (2 min)
	$(CHECK); [ $$? -eq 4 ]
	FIXED=1 $(CHECK)

# Three JVMs and three etcd members share one CPU with the other servers, and sync every
# write. A higher rate would measure that CPU's limit.
PATH_FLAGS ?= --rate 200 $(if $(QUICK),--rounds 2)

paths: deps build ## latency of every path, at a rate that ZooKeeper sustains (10 min; apt)
	$(BIN) run --env process --out $(RUN) --paths all $(PATH_FLAGS) $(OR_INCONCLUSIVE)
	$(BIN) plot $(RUN) --out $(PLOTS) > /dev/null
	@echo "Figures saved to $(PLOTS)"

FAILOVER_FLAGS ?= $(if $(QUICK),--quick)

failover: build ## anomalies of each path under faults (30 min)
	$(BIN) failover --out $(RUN) $(FAILOVER_FLAGS) $(OR_INCONCLUSIVE)
	$(BIN) plot $(RUN) --out $(PLOTS) > /dev/null
	@echo "Figures saved to $(PLOTS)"

CAPACITY_FLAGS ?= --rate 1000,2000 --instances 6 --pool 10 --hold 40ms --client-rtt 500us --replica-rtt 1.5ms \
	--slo p99=10ms

# With a missed SLO, the exit status is 4. The figures are drawn first.
capacity: build ## limits and needs of each path, with figures (6 min; CAPACITY_FLAGS='--config service.yaml')
	$(BIN) sweep --env process --out $(RUN) $(CAPACITY_FLAGS) $(if $(QUICK),--duration 200ms); status=$$?; \
		case $$status in 0|3|4) $(BIN) plot $(RUN) --out $(PLOTS) > /dev/null || exit;; esac; \
		(exit $$status) $(OR_INCONCLUSIVE)
	@echo "Figures saved to $(PLOTS)"

# The benchmarks have no --env, so the variables that name servers are unset. The help lists them as [$LOCKCOST_REDIS].
SERVER_VARIABLES = $$($(BIN) run --help-all | grep -o '\[$$LOCKCOST_[A-Z_]*' | cut -c 3-)

bench: servers ## go test -bench, summarized by benchstat
	@mkdir -p $(RUN)
	@set -e -o pipefail; names=$(SERVER_VARIABLES); unset $$names; \
		go test -bench . -count 6 ./bench | tee $(RUN)/bench.txt
	$(TOOL) benchstat -col /path $(RUN)/bench.txt

reference: ## measure a published reference again (NAME=charge; without NAME, list them)
	@$(MAKE) --no-print-directory -C results/reference $(if $(NAME),measure,list)

##@ Build and install

# A Go before 1.21 would only say that go.mod is invalid. A later one may fetch the right version, and then reports that.
GO_NEEDED = $(shell sed -n 's/^go 1\.\([0-9]*\).*/\1/p' go.mod)
GO_FOUND  = $(shell command -v go >/dev/null && go env GOVERSION | sed -n 's/.*go1\.\([0-9]*\).*/\1/p')

build clients deps dist driver-image fuzz lint macos versions: go-version
go-version:
	@$(if $(shell [[ "$(GO_FOUND)" -ge $(GO_NEEDED) ]] && echo ok),:,\
		$(error lockcost needs Go 1.$(GO_NEEDED) or later on the PATH. Get it from https://go.dev/doc/install))

# The compiler needs a sixth less time if it collects its garbage less often.
build lint macos: export GOGC ?= 400

build: ## bin/lockcost
	go build -o $(BIN) ./bench/cmd/lockcost

dist: ## static archives for Linux and macOS, with checksums, in bin/dist
	VERSION=$$(git describe --tags --always --dirty) $(GORELEASER) release --snapshot --clean

# Starting the servers once fetches those that are missing, before go test could hide the line that says so.
servers: build
	@$(BIN) env --quiet -- true

deps: ## the other lock services: ZooKeeper (apt), and etcd from source
	@sh env/deps.sh java=default-jre-headless /usr/share/java/zookeeper.jar=libzookeeper-java
	@sh env/etcd/build.sh

clients: ## lock libraries such as Redisson and redis-py (apt)
	@sh workloads/clients/install.sh

EXAMPLES := bench/check/examples

examples: $(EXAMPLES)/spring/target/shop.jar $(EXAMPLES)/python/.venv/installed ## the Spring Boot and Python services for lockcost check (apt)

# check is tested with Stripe's libraries, and with two queues. The libraries for Java and Python come with the examples.
STRIPE := bench/check/internal/provider/testdata

check-deps: examples
	@sh env/deps.sh node=nodejs npm=npm php=php-cli '/usr/lib/php/*/curl.so=php-curl' /usr/bin/sidekiq=ruby-sidekiq \
		/var/lib/dpkg/info/ruby-pg*.list=ruby-pg $(foreach p,celery psycopg2 redis,/usr/lib/python3/dist-packages/$p=python3-$p)
	cd $(STRIPE) && npm install --silent --no-package-lock --ignore-scripts && go build -buildvcs=false -o bin/ ./pay ./validate

$(EXAMPLES)/spring/target/shop.jar: $(EXAMPLES)/spring/pom.xml $(shell find $(EXAMPLES)/spring/src -type f)
	@sh env/deps.sh mvn=maven javac=default-jdk-headless
	mvn -B -q -f $< package

$(EXAMPLES)/python/.venv/installed: $(EXAMPLES)/python/requirements.txt
	@python3 -c 'import ensurepip' 2>/dev/null || \
		sh env/deps.sh python3=python3 /var/lib/dpkg/info/python3-venv.list=python3-venv
	python3 -m venv $(@D)
	$(@D)/bin/python -m pip install -q --disable-pip-version-check -r $<
	@touch $@

# Debian 13 stays with Valkey 8.1 and Redis 8.0. No stable suite has the newest servers, so those are pinned builds
# from conda-forge. A version that cannot be had is skipped, except in CI.
SERVERS := $${XDG_CACHE_HOME:-$$HOME/.cache}/lockcost/servers
CONDA    = [ -d "$(SERVERS)/$(1)/bin" ] || micromamba create -q -y -c conda-forge -p "$(SERVERS)/$(1)" $(2)

versions: ## newer Redis and Valkey, in the cache directory (apt on Ubuntu); the newest need micromamba
	@sh env/programs/unpack/deps.sh || [ -z "$$CI" ]
	@go run ./env/programs/unpack "$(SERVERS)/valkey-8" trixie valkey-tools valkey-server || [ -z "$$CI" ]
	@go run ./env/programs/unpack "$(SERVERS)/redis-8" trixie redis-tools redis-server || [ -z "$$CI" ]
	@$(call CONDA,valkey-9,valkey-server=9.1.0) || [ -z "$$CI" ]
	@$(call CONDA,redis-8.8,redis-server=8.8.0) || [ -z "$$CI" ]

image: ## an image with the servers, for --env container without a registry (apt; needs root)
	@sh env/deps.sh debootstrap=debootstrap
	@env/container/image/build

DRIVER_IMAGE ?= lockcost

driver-image: ## an image with the command, for bench/kubernetes (DRIVER_IMAGE=name:tag)
	CGO_ENABLED=0 GOOS=linux go build -o bin/image/lockcost ./bench/cmd/lockcost
	docker build -t $(DRIVER_IMAGE) -f bench/kubernetes/Dockerfile bin/image

##@ Develop

# If root runs the tests, the servers run as nobody, who must be able to read the scripts that the tests write.
test: servers ## the everyday tests, on real servers (3 to 4 min)
	umask 022; go test $(TEST_FLAGS) ./...
	@go list -f '{{.GoFiles}}' ./env | grep -q system_linux || \
		echo "This is not Linux, so the tests of network faults, failover trials, CPU pinning and noise were left out."

# Java reads our interval logs, Chromium renders the review, and the race detector needs gcc.
test-deps: servers versions
	@sh env/deps.sh /usr/share/java/hdrhistogram.jar=libhdrhistogram-java chromium=chromium \
		/usr/share/fonts/truetype/liberation/LiberationSans-Regular.ttf=fonts-liberation \
		gcc=gcc /usr/include/stdlib.h=libc6-dev nutcracker=nutcracker haproxy=haproxy \
		pgbouncer=pgbouncer pgpool=pgpool2 ip=iproute2

# Not every machine may run a Docker engine. The tests say what they leave out without one.
test-image:
	@if docker version >/dev/null 2>&1; then $(MAKE) --no-print-directory image; fi

FUZZTIME ?= 20s

fuzz: ## run each fuzz test for FUZZTIME
	@grep -ro --include='*_test.go' '^func Fuzz[[:alnum:]_]*' . | while IFS=': ' read -r file _ name; do \
		go test -run '^$$' -fuzz "^$$name$$" -fuzztime $(FUZZTIME) "$${file%/*}" || exit; done

lint: ## golangci-lint, actionlint and the Kubernetes manifests
	$(GOLANGCI_LINT) run
	$(ACTIONLINT)
	go -C .ci/manifests test -count 1 -vet=off

macos: ## check that everything compiles for macOS
	GOOS=darwin GOARCH=arm64 CGO_ENABLED=0 go build -trimpath ./...

clean: ## remove bin and the built examples; results and figures stay
	rm -rf bin $(EXAMPLES)/spring/target $(EXAMPLES)/python/.venv $(EXAMPLES)/python/__pycache__ \
		$(STRIPE)/bin $(STRIPE)/node_modules

PARTS := $(addprefix test-,command check faults libraries servers containers race timing)
.PHONY: $(PARTS) test-weekly

##@ The long tests, which all install their apt packages

test-all: $(PARTS) ## all of these parts, one after the other; .ci/run is faster
test-command: deps test-deps clients ## the commands from end to end
test-check: deps check-deps test-image ## the faults and verdicts of check, its provider and its examples
test-faults: deps versions clients ## the scenarios of failover, drills and reviews
test-libraries: deps test-deps clients ## the paths and the lock libraries
test-servers: deps test-deps test-image ## starting and finding servers, the result files and the figures
test-containers: test-image ## the container backend, the image and the compose file
test-race: deps test-deps ## the locks, the ledger, check and the failovers under the race detector
test-timing: deps test-deps clients ## the tests that compare times, which need an idle machine
test-weekly: deps test-deps clients check-deps test-image ## of all these, only the tests that CI runs once a week (1 h)

$(PARTS) test-weekly: servers
	@.ci/test $(@:test-%=%) $(TEST_FLAGS)
