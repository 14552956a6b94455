# make demo            breaks a ZooKeeper ensemble and shows the daemon detecting and fixing it; CASE=data shows a data loss instead
# make demo SELFHEAL=FILE  uses that binary, such as /usr/bin/selfheal, and builds nothing
# make demo CASE=cascade   kills two of three brokers; with KAFKA_HOME=DIR they are real, and the demo counts lost records
# make demo CASE=failover  cuts off one of two mirrored clusters, fails over, and counts lost records
# make demo CASE=ha        kills the leader of three daemons in the middle of a heal, and another one finishes it
# make test-failover   runs every fault story of the failover with etcd and with Consul (docs/tested.md)
# make test-failover KAFKA_HOME=DIR   fails over and back with real MirrorMaker and clients; select with CASES= (docs/tested.md)
# make test-diagnosis  injects faults, an OOM kill too, and counts the right diagnoses; needs root (docs/tested.md)
# make test            runs every test, including those with real servers
# make test-kafka KAFKA_HOME=DIR   runs every Kafka runbook on real brokers and hosts, then a night of faults; needs root; select with MODES=, CASES= and FAULTS= (docs/night.md)
# make install         installs the release build under PREFIX (/usr/local), below DESTDIR if that is set (docs/get-started/install.md)
# make package         builds the Debian package, the rpm and the tarball in dist/; BINARY=FILE packages an existing release build
# make test-release    runs the tests of the operators' commands against the release build
# make test-package    installs, runs, upgrades and removes the packages in a clean Debian container, and runs the program with older libraries; needs root
# make image           builds the container image in dist/ with buildah, and runs it under Podman; BASE= names its base (docs/production/deploy.md)
# make check           lints the changed files and runs the pure modules' tests, without the long searches; use it after an edit
# make generate        rewrites schemas/, docs/reference/ and the lists of diagnostics and embedded files
# make incidents       compares unguarded automation with Selfheal in simulations of public incidents
# make bench-jobs      measures whole jobs beside DBOS, Temporal, OpenSSH, pyinfra and Ansible; SELFHEAL=FILE needs no build
# make bench-watch     measures probing 1,000 to 10,000 nodes against an epoll loop, and the idle daemon with 1,000 nodes
# make bench-trigger   measures the latency from an alert to its command against a server in C
# make bench-web       measures the console and the API with 1,000 nodes and 100,000 runs, and a heal beside 200 event streams
# make bench-ha        measures the takeover after the leader's death, and probing with 1, 2 and 3 instances
# make bench-capacity  compares `selfheal capacity` with daemons that monitor 100, 1,000 and 10,000 nodes
# make bench-scale     measures CPU time and memory with 10,000 nodes, 1,000 watched runbooks and 100,000 stored runs
# make bench-fleet     measures commands over SSH on 20, 200 and 1,000 hosts against other clients; PEERS=DIR has their programs
# make bench-prover    measures `selfheal verify` against spin and C, and the proofs of the shipped runbooks
# make torture         kills the engine 200 times during recovery, injects host faults, sends 100,000 generated parameters through each
#                      shell, and crashes a simulated engine at every relevant point of 14 runbooks; resumes where it was stopped.
#                      It also runs the verifier's tests with full-size clusters and all mutants, more seeds of the searches, and 300 fault histories of three daemons.
#                      SELFHEAL=FILE injects the faults into that binary, except the crashes after each record, which need the debug build
# make fuzz            fuzzes the JMX decoder, and then the parser, the checker and CEL, with libFuzzer for ten minutes each; SECONDS=60 sets another duration
# make hostile         measures a release build on pathological input files
.PHONY: demo incidents test test-kafka test-failover test-diagnosis check build release install package test-release test-package image bench-jobs bench-watch bench-trigger bench-web bench-ha bench-capacity bench-scale bench-fleet bench-prover campaign torture fuzz hostile generate format clean

export SWIFT ?= swift
CASE ?= quorum
SECONDS ?= 600
COMMA = ,
PREFIX ?= /usr/local
RELEASE = .build-release/release/selfheal
BINARY = $(RELEASE)
DEBUG = .build/debug/selfheal

# SELFHEAL names a binary to use instead of building one: a path, or a command on the PATH.
ifneq ($(SELFHEAL),)
PROGRAM := $(shell file=$$(command -v -- '$(SELFHEAL)') && [ -f "$$file" ] && [ -x "$$file" ] && realpath -- "$$file")
ifeq ($(PROGRAM),)
$(error SELFHEAL=$(SELFHEAL) is not an executable file; give the path of a selfheal binary, or leave it out to build one)
endif
override export SELFHEAL := $(PROGRAM)
endif

demo: $(if $(PROGRAM),packages-lab,packages-demo)
ifeq ($(PROGRAM),)
	scripts/build --product selfheal
endif
ifeq ($(CASE),failover)
	scripts/packages failover
	scripts/failover-lab demo
else ifeq ($(CASE),ha)
	scripts/packages ha
	scripts/ha-lab story demo
else
	'$(or $(PROGRAM),$(DEBUG))' lab demo --story $(CASE) $(if $(filter cascade,$(CASE)),$(if $(KAFKA_HOME),--kafka '$(KAFKA_HOME)'))
endif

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

# The linters run beside the build, which leaves a core idle at times.
test: packages-test .build/optimized
	scripts/check & linters=$$!; scripts/build --build-tests --explicit-target-dependency-import-check error; built=$$?; wait $$linters && exit $$built
	scripts/test --no-build

.build/optimized:
	mkdir --parents .build
	touch $@

# CASES selects among the cases and FAULTS among the night's faults. Either one alone skips the other part.
# The mode kraft has no night, so it plays only named faults.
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

# It has a build directory of its own, which is never optimized, so that an edit compiles quickly.
check: packages-check
	scripts/check --changed
	SELFHEAL_BUILD=.build-check scripts/test --quick

build: packages-build
	scripts/build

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
	cp .build/debug/selfhealPackageTests.xctest .build-release/release/
	SELFHEAL_INTEGRATION=1 .build-release/release/selfhealPackageTests.xctest --testing-library swift-testing \
		--filter '^IntegrationTests\..*(ApprovalInput|Exec|Hold|ManualRunCommand|Operator|Steering)Tests'

test-package: packages-test-package package
	scripts/test-older-systems '$(BINARY)'
	$(if $(filter 0,$(shell id -u)),,sudo --preserve-env=MIRROR) scripts/test-package dist

image: packages-image package
	scripts/build-image dist
	$(if $(filter 0,$(shell id -u)),,sudo) scripts/test-image "dist/selfheal-$$('$(abspath $(BINARY))' --version)-image.tar"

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

torture: packages-test .build/optimized
	scripts/build --build-tests
	SELFHEAL_TORTURE=1 SELFHEAL_SEEDS=500 scripts/test --no-build CommandReceiptsTests.ParameterTests RunVerifierTests CronCalendarTests \
		SchemaTests.MutationTests RunCoreTests.RetrySearchTests DaemonSimulationTests
	SELFHEAL_TORTURE=1 SELFHEAL_CRASHES=all SELFHEAL_SEEDS=200 scripts/test --no-build EngineSimulationTests
	scripts/torture 0 --records both --folder .build/torture-records
	scripts/torture 200 --hosts 20 --folder .build/torture --binary '$(or $(PROGRAM),$(abspath $(DEBUG)))'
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
	rm -rf .build .build-check .build-release .build-fuzz .build-package .build-image dist

# The targets are listed explicitly because make does not apply pattern rules to phony targets.
PACKAGE_LISTS = $(addprefix packages-,build check lab demo kafka mirrormaker test bench-jobs install package test-package image)
.PHONY: $(PACKAGE_LISTS)
$(PACKAGE_LISTS): packages-%:
	scripts/packages $*
