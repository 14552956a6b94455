# make demo            breaks a ZooKeeper ensemble, and the daemon notices and heals it while you watch; CASE=data tells the second story
# make demo CASE=cascade   kills two of three brokers; with KAFKA_HOME=DIR they are real, and the demo counts lost records
# make test            every test, real processes included
# make test-kafka KAFKA_HOME=DIR   every Kafka runbook on real brokers; MODES= and CASES= select (docs/lab.md)
# make check           format, tidy and unit tests, without real servers: for before a commit
# make generate        rewrites schemas/, docs/reference/ and the lists of diagnostics
# make incidents       what unguarded automation did in public incidents, and what Selfheal does in the same worlds
# make bench           figures beside a bare baseline in the same run
# make bench-watch     looks at 1,000 to 10,000 nodes beside a bare loop, and the daemon at rest with 1,000
# make bench-trigger    from an alert to the command that it starts, beside a server in C
# make bench-fleet     commands over SSH on 20, 200 and 1,000 hosts, beside other clients; PEERS=FOLDER names their programs
# make bench-prover    the search of `selfheal verify` beside spin and C, every shipped runbook proved, simulated hours a second
# make torture         kills the engine 200 times while it heals, puts hosts in every trouble, sends 100,000 odd parameters through each
#                      shell, and ends the engine wherever it makes a difference, in every runbook and in virtual time; goes on where it was stopped.
#                      It also runs the verifier's tests with full-size clusters and all mutants
# make fuzz            drives parser, checker and CEL with libFuzzer for ten minutes; SECONDS=60 for another time
# make hostile         measures a release build on files that nobody would write on purpose
.PHONY: demo incidents test test-kafka check build release bench bench-watch bench-trigger bench-fleet bench-prover torture fuzz hostile generate format clean

SWIFT ?= swift
CASE ?= quorum
SECONDS ?= 600

demo: packages-demo
	$(SWIFT) build --product selfheal
	.build/debug/selfheal lab demo --story $(CASE) $(if $(filter cascade,$(CASE)),$(if $(KAFKA_HOME),--kafka '$(KAFKA_HOME)'))

incidents: packages-demo
	$(SWIFT) build --product selfheal
	.build/debug/selfheal incidents

test: packages-test
	scripts/check
	SELFHEAL_INTEGRATION=1 scripts/test

test-kafka: packages-demo
	$(SWIFT) build --product selfheal
	KAFKA_HOME='$(KAFKA_HOME)' MODES='$(MODES)' CASES='$(CASES)' scripts/test-kafka

check: packages-build
	scripts/check
	scripts/test

build: packages-build
	$(SWIFT) build

release: packages-build
	$(SWIFT) build --configuration release --product selfheal --static-swift-stdlib --scratch-path .build-release

bench: packages-build
	scripts/bench

bench-watch: packages-build
	scripts/bench-watch

bench-trigger: packages-build
	scripts/bench-trigger

bench-fleet: packages-test
	for product in EngineBenchmark FleetFloor; do \
		$(SWIFT) build --configuration release --static-swift-stdlib --scratch-path .build-release --product $$product || exit; \
	done
	scripts/bench-fleet $(if $(PEERS),--peers $(PEERS))

bench-prover: packages-test
	for product in CheckerBenchmark RehearsalBenchmark selfheal; do \
		$(SWIFT) build --configuration release --static-swift-stdlib --scratch-path .build-release --product $$product || exit; \
	done
	scripts/bench-prover

torture: packages-test
	$(SWIFT) build --build-tests
	SELFHEAL_TORTURE=1 $(SWIFT) test --skip-build --disable-xctest --filter '^CommandReceiptsTests\.ParameterTests'
	SELFHEAL_TORTURE=1 $(SWIFT) test --skip-build --disable-xctest --filter '^RunVerifierTests\.'
	SELFHEAL_TORTURE=1 $(SWIFT) test --skip-build --disable-xctest --filter '^CronCalendarTests\.'
	SELFHEAL_CRASHES=all SELFHEAL_SEEDS=200 $(SWIFT) test --skip-build --disable-xctest --filter '^EngineSimulationTests\.'
	scripts/torture 200 --hosts 20 --records both --folder .build/torture

fuzz: packages-build
	scripts/fuzz $(SECONDS)

hostile: release
	$(SWIFT) build --configuration release --static-swift-stdlib --scratch-path .build-release --product RunbookFuzzer
	.build-release/release/RunbookFuzzer --corpus .build-release/hostile
	scripts/hostile .build-release/release/selfheal .build-release/hostile

generate: packages-build
	SELFHEAL_GENERATE=1 scripts/test GeneratedFilesTests

format:
	$(SWIFT) format --in-place --recursive Package.swift Sources Tests Benchmarks Fuzzing

clean:
	rm -rf .build .build-release .build-fuzz

# Spelled out: make looks for no pattern rule behind a phony target.
.PHONY: packages-build packages-demo packages-test
packages-build packages-demo packages-test: packages-%:
	scripts/packages $*
