# `make help` prints the lines that begin with two hash signs.
## Daily work
##   make check           lint the changes, and test the changed pure modules
##   make build           build the program, .build/debug/selfheal
##   make format          format the Swift sources
##   make generate        rewrite the schemas, references and embedded files
##   make test            test every module, and the main stories on real servers
##     LONG=1             also run the long searches and stories, as CI does
##
## Demos (docs/get-started/lab.md)
##   make demo            break a ZooKeeper ensemble, and watch the daemon heal it
##     CASE=data          two members also lose their data
##     CASE=cascade       two of three brokers die; real ones with KAFKA_HOME=DIR
##     CASE=failover      one of two mirrored clusters is cut off
##     CASE=ha            the leader of three daemons dies during a heal
##     SELFHEAL=FILE      use this binary, and build nothing
##   make incidents       simulate public incidents with and without guard rails
##
## Longer tests (docs/tested.md)
##   make test-kafka      run the Kafka runbooks and injected faults (root)
##     KAFKA_HOME=DIR     required; MODES=, CASES= and FAULTS= select parts
##   make test-failover   run the failover's fault stories with etcd and Consul
##     KAFKA_HOME=DIR     use real MirrorMaker instead; CASES= selects parts
##   make test-diagnosis  inject faults, and count the right diagnoses (root)
##   make campaign        simulate 65,000 histories of the daemon
##   make torture         crash engines, hosts and daemons, and run the searches
##                        at full size; resumes after an interruption
##     SELFHEAL=FILE      use this binary, except to crash after each record
##   make fuzz            run two fuzzers for SECONDS (600) each
##
## Releases (docs/get-started/install.md)
##   make release         build .build-release/release/selfheal
##   make install         install it under DESTDIR and PREFIX (/usr/local)
##   make package         build the Debian package, rpm and tarball in dist/
##     BINARY=FILE        package this release build
##   make image           build and test the container image; BASE= sets its base
##   make test-release    test the operators' commands with the release build
##   make test-package    install, upgrade and remove the packages (root)
##
## Benchmarks (docs/benchmarks.md)
##   make bench-jobs      whole jobs beside other programs; takes SELFHEAL=FILE
##   make bench-fleet     SSH to 1,000 hosts, beside the clients in PEERS=DIR
##   make bench-watch     probing 1,000 to 10,000 nodes, and the idle daemon
##   make bench-trigger   the latency from an alert to its command
##   make bench-web       the console and the API with 100,000 runs
##   make bench-ha        takeovers, and probing with several daemons
##   make bench-capacity  `selfheal capacity` beside running daemons
##   make bench-scale     CPU time and memory with 10,000 nodes
##   make bench-prover    `selfheal verify` beside spin, and the built-in proofs
##   make hostile         the checker on pathological files
##
## Other
##   make clean           remove the build directories and dist/
##   make help            print this list; scripts/README.md lists the scripts
.PHONY: demo help incidents test test-kafka test-failover test-diagnosis check build release install package test-release test-package image bench-jobs bench-watch bench-trigger bench-web bench-ha bench-capacity bench-scale bench-fleet bench-prover campaign torture fuzz hostile generate format clean

export SWIFT ?= swift
CASE ?= quorum
SECONDS ?= 600
COMMA = ,
PREFIX ?= /usr/local
RELEASE = .build-release/release/selfheal
BINARY = $(RELEASE)
DEBUG = .build/debug/selfheal
# scripts/build optimizes the busiest modules in this directory, and in no other.
TEST_BUILD = .build-test

# SELFHEAL names a binary to use instead of building one: a path, or a command on the PATH.
ifneq ($(SELFHEAL),)
PROGRAM := $(shell file=$$(command -v -- '$(SELFHEAL)') && [ -f "$$file" ] && [ -x "$$file" ] && realpath -- "$$file")
ifeq ($(PROGRAM),)
$(error SELFHEAL=$(SELFHEAL) is not an executable file; give the path of a selfheal binary, or leave it out to build one)
endif
override export SELFHEAL := $(PROGRAM)
endif

demo: export PROGRESS_LOG = .build/demo.log
demo:
ifeq ($(PROGRAM),)
	@command -v '$(SWIFT)' >/dev/null || { echo "'$(SWIFT)' was not found. Install Swift 6.3, or name a binary with SELFHEAL=FILE." >&2; exit 1; }
endif
	@rm -f $(PROGRESS_LOG)
	@echo 'Preparing the demo. Installers and compilers write to $(PROGRESS_LOG).'
	@scripts/packages $(if $(PROGRAM),lab,demo)
	@$(if $(filter failover ha,$(CASE)),scripts/packages $(CASE))
ifeq ($(PROGRAM),)
	@scripts/progress 'Fetching the Swift packages' $(SWIFT) package resolve
	@scripts/progress 'Building Selfheal' scripts/build --product selfheal
endif
ifeq ($(CASE),failover)
	@scripts/failover-lab demo
else ifeq ($(CASE),ha)
	@scripts/ha-lab story demo
else
	@'$(or $(PROGRAM),$(DEBUG))' lab demo --story $(CASE) $(if $(filter cascade,$(CASE)),$(if $(KAFKA_HOME),--kafka '$(KAFKA_HOME)'))
endif

help:
	@sed --quiet 's/^## \?//p' Makefile

test-failover: $(if $(KAFKA_HOME),packages-mirrormaker,packages-test)
	scripts/build --product selfheal
ifeq ($(KAFKA_HOME),)
	scripts/failover-lab all
	scripts/failover-lab --consul all
else
	KAFKA_HOME='$(KAFKA_HOME)' scripts/test-failover $(CASES)
endif

test-diagnosis: packages-test
	scripts/build --product selfheal
	scripts/diagnosis-lab --oom

incidents: packages-demo
	scripts/build --product selfheal
	.build/debug/selfheal incidents

ifneq ($(filter-out 0 1,$(LONG)),)
$(error LONG=$(LONG) is not understood; write LONG=1 to run the long tests, or leave it out)
endif
IS_LONG = $(filter 1,$(LONG))
# Optimizing pays only for the long tests. The others share the build of the demo.
$(if $(IS_LONG),test) test-release torture: export SELFHEAL_BUILD = $(TEST_BUILD)

# The linters use the time in which the build leaves a core idle.
# The longest chain of optimized modules begins with CELExpressions, which SwiftPM would start last because of its name.
test: packages-test
	nice -n 19 scripts/check $(if $(IS_LONG),,--changed) & linters=$$!; \
	$(if $(IS_LONG),scripts/build --target CELExpressions &&) \
	scripts/build --build-tests $(if $(IS_LONG),--explicit-target-dependency-import-check error); built=$$?; wait $$linters && exit $$built
	scripts/test --no-build $(if $(IS_LONG),--long)

# CASES selects among the cases and FAULTS among the injected faults. Either one alone skips the other part.
# The mode kraft has no default faults, so it plays only named faults.
GAME_MODES = $(if $(MODES),$(filter combined zookeeper $(if $(FAULTS),kraft),$(subst $(COMMA), ,$(MODES))),default)
test-kafka: packages-kafka
ifeq ($(PROGRAM),)
	scripts/build --product selfheal
endif
ifneq ($(or $(CASES),$(if $(FAULTS),,all)),)
	KAFKA_HOME='$(KAFKA_HOME)' MODES='$(MODES)' CASES='$(CASES)' scripts/test-kafka
endif
ifneq ($(and $(GAME_MODES),$(or $(FAULTS),$(if $(CASES),,all))),)
	for mode in $(GAME_MODES); do \
		KAFKA_HOME='$(KAFKA_HOME)' scripts/game-day $(if $(MODES),--mode $$mode) $(or $(FAULTS),--part 1 --part 2 --part 3) || exit; \
	done
endif

check: packages-check
	scripts/check --changed
	scripts/test --changed

build: packages-build
	scripts/build --product selfheal

release: packages-build
	packaging/link-libraries .build-release/libraries
	PKG_CONFIG_PATH='$(CURDIR)/.build-release/libraries' $(SWIFT) build --configuration release --product selfheal --static-swift-stdlib --scratch-path .build-release

# This builds only if there is no release build, because root often has no Swift toolchain.
install: packages-install $(if $(filter $(RELEASE),$(BINARY)),$(if $(wildcard $(RELEASE)),,release))
	packaging/install '$(BINARY)' '$(PREFIX)' '$(DESTDIR)'

package: packages-package $(if $(filter file,$(origin BINARY)),release)
	packaging/build '$(BINARY)' dist

# The optimizer can break what works in a debug build. The tests run the program that lies beside them.
test-release: packages-test release
	scripts/build --build-tests
	cp $(TEST_BUILD)/debug/selfhealPackageTests.xctest .build-release/release/
	SELFHEAL_INTEGRATION=1 .build-release/release/selfhealPackageTests.xctest --testing-library swift-testing \
		--filter '^IntegrationTests\..*(ApprovalInput|Exec|Hold|ManualRunCommand|Operator|Steering)Tests'

test-package: packages-test-package package
	scripts/test-older-systems '$(BINARY)'
	$(if $(filter 0,$(shell id -u)),,sudo --preserve-env=MIRROR) scripts/test-package dist

image: packages-image package
	scripts/build-image dist
	$(if $(filter 0,$(shell id -u)),,sudo) scripts/test-image "dist/selfheal-$$('$(abspath $(BINARY))' --version)-image.tar"
	$(if $(filter 0,$(shell id -u)),,sudo) scripts/test-compose '$(abspath $(BINARY))'

bench-jobs: packages-bench-jobs $(if $(PROGRAM),,release)
ifeq ($(PROGRAM),)
	$(SWIFT) build --configuration release --static-swift-stdlib --scratch-path .build-release --product EngineBenchmark
endif
	scripts/bench-jobs '$(or $(PROGRAM),$(RELEASE))'

bench-watch: packages-build
	scripts/bench-watch

bench-trigger: packages-build
	scripts/bench-trigger

bench-web: packages-test $(if $(PROGRAM),,release)
	scripts/bench-web '$(or $(PROGRAM),$(RELEASE))'

bench-ha: packages-test release
	SELFHEAL=$(RELEASE) scripts/ha-lab bench-takeover
	SELFHEAL=$(RELEASE) scripts/ha-lab bench-probes

bench-capacity: packages-test release
	scripts/bench-capacity $(RELEASE)

bench-scale: packages-test release
	scripts/bench-scale $(RELEASE)

bench-fleet: packages-test
	for product in EngineBenchmark FleetFloor; do \
		$(SWIFT) build --configuration release --static-swift-stdlib --scratch-path .build-release --product $$product || exit; \
	done
	scripts/bench-fleet $(if $(PEERS),--peers $(PEERS))

bench-prover: packages-test
	for product in CheckerBenchmark selfheal; do \
		$(SWIFT) build --configuration release --static-swift-stdlib --scratch-path .build-release --product $$product || exit; \
	done
	scripts/bench-prover
	scripts/bench-proofs

campaign: packages-build
	$(SWIFT) build --configuration release --product DaemonCampaign --static-swift-stdlib --scratch-path .build-release
	seq 0 2500 47500 | xargs -P "$$(nproc)" -I SEED .build-release/release/DaemonCampaign SEED 2500
	seq 0 2500 7500 | xargs -P "$$(nproc)" -I SEED .build-release/release/DaemonCampaign SEED 2500 --operated
	seq 0 1250 3750 | xargs -P "$$(nproc)" -I SEED .build-release/release/DaemonCampaign SEED 1250 --varied

torture: override export SELFHEAL := $(or $(PROGRAM),$(abspath $(TEST_BUILD))/debug/selfheal)
torture: packages-test
	scripts/build --build-tests
	SELFHEAL_TORTURE=1 SELFHEAL_SEEDS=500 scripts/test --no-build CommandReceiptsTests.ParameterTests RunVerifierTests CronCalendarTests \
		SchemaTests.MutationTests RunCoreTests.RetrySearchTests DaemonSimulationTests
	SELFHEAL_TORTURE=1 SELFHEAL_CRASHES=all SELFHEAL_SEEDS=200 scripts/test --no-build EngineSimulationTests
	scripts/torture 0 --records both --folder .build/torture-records --binary '$(abspath $(TEST_BUILD))/debug/selfheal'
	scripts/torture 200 --hosts 20 --folder .build/torture --binary '$(SELFHEAL)'
	scripts/ha-lab story all
	scripts/ha-lab histories 300 --jobs 3 --folder .build/torture-ha

fuzz: packages-build
	scripts/fuzz $(SECONDS)

hostile: release
	$(SWIFT) build --configuration release --static-swift-stdlib --scratch-path .build-release --product RunbookFuzzer
	.build-release/release/RunbookFuzzer --corpus .build-release/hostile
	scripts/hostile .build-release/release/selfheal .build-release/hostile

generate: packages-build
	SELFHEAL_RECORD=1 scripts/test GeneratedFilesTests

format:
	$(SWIFT) format --in-place --recursive Package.swift Sources Tests Benchmarks Fuzzing

clean:
	rm -rf .build .build-* dist

# The targets are listed explicitly because make does not apply pattern rules to phony targets.
PACKAGE_LISTS = $(addprefix packages-,build check demo kafka mirrormaker test bench-jobs install package test-package image)
.PHONY: $(PACKAGE_LISTS)
$(PACKAGE_LISTS): packages-%:
	scripts/packages $*
