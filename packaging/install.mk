# Installs the program for a whole system. Packagers set DESTDIR.

PREFIX ?= /usr/local
# The program to install.
PROGRAM ?= bin/snakepit
DESTDIR ?=
BINDIR ?= $(PREFIX)/bin
DATADIR ?= $(PREFIX)/share
# Systems have their configuration in /etc, whatever belongs to /usr.
SYSCONFDIR ?= $(if $(filter /usr,$(PREFIX:/=)),/etc,$(PREFIX)/etc)
UNITDIR ?= $(PREFIX)/lib/systemd/system
SYSUSERSDIR ?= $(PREFIX)/lib/sysusers.d

# The version of systemd that the service is for. Before 253, systemd knows no notify-reload,
# and before 254 no DelegateSubgroup.
SYSTEMD ?= $(or $(shell systemctl --version 2>/dev/null | sed -n '1s/^systemd \([0-9]*\).*/\1/p'),254)
OLD_SERVICE = $(if $(shell test $(SYSTEMD) -ge 253 || echo old),-e 's|^Type=.*|Type=notify|' \
  -e 's|^ReloadSignal=.*|ExecReload=$(BINDIR)/snakepit upgrade --data-dir /var/lib/snakepit|') \
  $(if $(shell test $(SYSTEMD) -ge 254 || echo old),-e '/^DelegateSubgroup=/d')

SERVICE_CONFIG = $(SYSCONFDIR)/snakepit/snakepit.yaml
# Everything but the configuration, which is the administrator's once it's there.
INSTALLED = $(BINDIR)/snakepit $(DATADIR)/doc/snakepit/LICENSE $(DATADIR)/doc/snakepit/NOTICE \
  $(DATADIR)/bash-completion/completions/snakepit $(DATADIR)/zsh/site-functions/_snakepit \
  $(DATADIR)/fish/vendor_completions.d/snakepit.fish $(UNITDIR)/snakepit.service $(SYSUSERSDIR)/snakepit.conf

# The program is built before, by a user who has Go: root may have none, and would
# leave files in the checkout.
.PHONY: install
install: ## Install bin/snakepit, completions and a systemd unit below PREFIX (/usr/local)
	@test -x "$(PROGRAM)" || { echo "$(PROGRAM) isn't there: run \`make build\` first" >&2; exit 1; }
	@newer=$$(find . -name '*.go' ! -name '*_test.go' ! -path './.*' -newer "$(PROGRAM)" | sed -n 1p); \
	[ -z "$$newer" ] || echo "$(PROGRAM) is older than $$newer: \`make build\` builds it again" >&2
	@put() { install -d "$$(dirname "$(DESTDIR)$$3")"; install -m "$$1" "$$2" "$(DESTDIR)$$3"; echo "$(DESTDIR)$$3"; }; \
	work=$$(mktemp -d); trap 'rm -rf "$$work"' EXIT; \
	for shell in bash zsh fish; do "$(PROGRAM)" completion $$shell >"$$work/$$shell"; done; \
	sed -e 's|@BINDIR@|$(BINDIR)|' -e 's|@SYSCONFDIR@|$(SYSCONFDIR)|' $(OLD_SERVICE) packaging/snakepit.service >"$$work/unit"; \
	put 755 "$(PROGRAM)" "$(BINDIR)/snakepit"; \
	put 644 LICENSE "$(DATADIR)/doc/snakepit/LICENSE"; \
	put 644 cmd/internal/cli/NOTICE "$(DATADIR)/doc/snakepit/NOTICE"; \
	put 644 "$$work/bash" "$(DATADIR)/bash-completion/completions/snakepit"; \
	put 644 "$$work/zsh" "$(DATADIR)/zsh/site-functions/_snakepit"; \
	put 644 "$$work/fish" "$(DATADIR)/fish/vendor_completions.d/snakepit.fish"; \
	if [ "$$(uname)" = Linux ]; then \
	  put 644 "$$work/unit" "$(UNITDIR)/snakepit.service"; \
	  put 644 packaging/sysusers.conf "$(SYSUSERSDIR)/snakepit.conf"; \
	fi; \
	if [ -e "$(DESTDIR)$(SERVICE_CONFIG)" ]; then echo "$(DESTDIR)$(SERVICE_CONFIG) stays as it is"; \
	else put 644 packaging/snakepit.yaml "$(SERVICE_CONFIG)"; fi; \
	"$(PROGRAM)" version

.PHONY: uninstall
uninstall: ## Remove what make install put there; a changed configuration stays
	@for file in $(INSTALLED); do rm -f "$(DESTDIR)$$file"; done
	@rmdir "$(DESTDIR)$(DATADIR)/doc/snakepit" 2>/dev/null || true
	@config="$(DESTDIR)$(SERVICE_CONFIG)"; \
	if cmp -s packaging/snakepit.yaml "$$config"; then rm "$$config"; rmdir "$$(dirname "$$config")" 2>/dev/null || true; \
	elif [ -e "$$config" ]; then echo "$$config has been changed, and stays"; fi
