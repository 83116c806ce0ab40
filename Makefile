# Development tasks. "make help" prints the lines that begin with "#?".
# Most targets need only Go. "integration", "check" and "release-check" install what they need as root on Debian, and
# "proto" needs protoc.

GO       ?= go
TIME     ?= 10m
FUZZTIME ?= 5s
TOOL     := $(GO) tool -modfile=tools/go.mod

.DEFAULT_GOAL := help
.PHONY: help build packages test race cover fuzz soak sim scenario integration mutants mounts lint fmt golden vuln tidy-check check release-check proto

#? help: list the targets
help:
	@sed -n 's/^#? //p' $(MAKEFILE_LIST)

#? build: compile all packages and write gateway, gateway-sdf and testnet to bin/
build:
	$(GO) build ./...
	mkdir -p bin
	$(GO) build -o bin/ ./gateway ./crypto/cmd/gateway-sdf ./testnet

#? packages: build the deb, rpm and tar.gz packages for ARCHS (default: amd64 arm64 loong64) in dist/, and sign their checksums if SIGN_KEY is set (see docs/operations/install.md)
packages:
	GO=$(GO) bash deploy/build packages

#? test: run the tests that need only Go
test:
	$(GO) test ./...

#? race: run the same tests with the race detector
race:
	GORACE="suppressions='$(CURDIR)/.ci/races-excused.txt'" $(GO) test -race ./...

#? cover: measure the test coverage of all packages and write it to cover.out
cover:
	$(GO) test -coverpkg=./... -coverprofile=cover.out ./...
	$(GO) tool cover -func=cover.out | tail -n 1

#? fuzz: run each fuzz test for FUZZTIME (default 5s)
fuzz:
	FUZZCOVER=gongji/... bash .ci/fuzz $(FUZZTIME)

#? soak: run the open-ended checks that CI leaves out: sim, mutants and fuzz
soak: sim mutants fuzz

#? mounts: make a leader's backup mount hang (needs root and FUSE)
mounts:
	$(GO) test ./gateway/internal/simtest/alerts -tags integration -count=1 -v -run 'TestNothingThatHangs/mount' -mount

#? sim: simulate new seeds for TIME (default 10m), or SEEDS seeds, and print the plan of each one that fails
sim:
	$(GO) test ./gateway/internal/simtest -count=1 -timeout 0 -cpu 1 -v -run TestSim $(if $(SEEDS),-seeds $(SEEDS),-soak $(TIME))

#? scenario: run the testnet's integration tests, which start and kill real processes
scenario:
	$(GO) test -count=1 -timeout 30m -tags integration ./testnet/...

#? integration: run the integration tests, except those of the alerts (bash .ci/monitoring)
integration:
	bash .ci/integration

#? mutants: plant each known bug and remove each check of a peer's messages, and require that a test fails
mutants:
	$(GO) test ./gateway/internal/simtest -tags soak -count=1 -timeout 0 -v -run '^(TestChecksRemoved|TestMutants)$$'

#? lint: run golangci-lint with .golangci.yml
lint:
	$(TOOL) golangci-lint run ./... ./gateway/testdata/region
	linter=$$($(GO) tool -n -modfile=tools/go.mod golangci-lint) && cd consensus/raftlog/internal/gozstd && "$$linter" run

#? fmt: format all Go files
fmt:
	$(TOOL) golangci-lint fmt ./... ./gateway/testdata/region

#? golden: regenerate the golden files of the tests (review the diff before you commit)
golden:
	grep -rl --include='*_test.go' '"rewrite"' . | grep -v internal/simtest/ | xargs -r -n1 dirname | sort -u | xargs -r -I{} $(GO) test {} -count=1 -rewrite
	$(GO) test ./gateway/internal/simtest -count=1 -run TestGolden -rewrite
	$(GO) generate ./testnet/command

#? vuln: check the dependencies for known vulnerabilities (needs access to the Go vulnerability database)
vuln:
	$(GO) run golang.org/x/vuln/cmd/govulncheck@latest ./...

#? tidy-check: check that go mod tidy would not change go.mod or go.sum
tidy-check:
	$(GO) mod tidy -diff
	cd tools && $(GO) mod verify

#? proto: generate Go code from the .proto files (needs protoc, in Debian: protobuf-compiler)
proto:
	mkdir -p bin
	GOBIN=$(CURDIR)/bin $(GO) install -modfile=tools/go.mod google.golang.org/protobuf/cmd/protoc-gen-go
	PATH="$(CURDIR)/bin:$$PATH" $(GO) generate -run protoc ./...

#? check: run what CI runs (needs root on Debian)
check:
	bash .ci/run

#? release-check: run the image with Compose and Kubernetes, the arm64 and loong64 packages under emulation, and a mount that hangs (needs root on Debian)
release-check: mounts
	bash .ci/run containers architectures emulation
