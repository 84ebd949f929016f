# Two commands are all the set-up there is: `make up` and `make test`.
NODE := node_modules/.bin/node

.PHONY: up down test test-long test-vm test-release check install install-test build dist bench clean

up: install ## a one-node cluster on this machine, and a kubectl context for it
	@./skiff up

down: ## stop it
	@./skiff down

test: install-test ## everything that can be checked here; ends with "N passed, N failed, N skipped"
	@$(NODE) scripts/test.ts

test-long: install-test ## the suites that are too slow for CI
	@$(NODE) scripts/test.ts --long

test-vm: ## cgroup v2, systemd and reboots, in a virtual machine under software emulation
	@sh scripts/install.sh vm
	@$(NODE) scripts/test.ts --vm

test-release: ## everything outside CI, with a fresh seed; PARTS="long:compose fuzz" selects, SEED repeats
	@sh scripts/install.sh vm
	@$(NODE) scripts/test-release.ts $(PARTS)

check: install ## types, lint, floating promises, generated types and import rules
	@$(NODE) scripts/check.ts

build: install
	@$(NODE) scripts/build.ts

dist: install ## the npm tarball, Debian packages and Linux archives, in release/
	@$(NODE) scripts/release/main.ts

bench: build
	@$(NODE) bench/run.ts

install:
	@sh scripts/install.sh

install-test:
	@sh scripts/install.sh test

clean:
	rm -rf dist release node_modules .tools
