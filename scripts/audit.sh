#!/usr/bin/env bash
# Looks for known vulnerabilities in the code that Dunlin ships: the Go module, with govulncheck, and the
# console's packages, with npm audit. VULNDB names another Go database, such as file:///srv/vulndb.
#
# Exits with 1 if there are findings, and otherwise with 2 if a check could not be made.
set -euo pipefail
cd "$(dirname "$0")/.."
govulncheck=golang.org/x/vuln/cmd/govulncheck@v1.10.0
console=internal/frontend/console/ui

verdicts=()

audit_go() {
  if ! GOBIN=$PWD/bin/audit go install "$govulncheck"; then
    verdicts+=("Go: NOT CHECKED: govulncheck could not be installed")
    return
  fi
  local status=0
  bin/audit/govulncheck ${VULNDB:+-db "$VULNDB"} ./... || status=$?
  case $status in
    0) verdicts+=("Go: no known vulnerability is reachable") ;;
    3) verdicts+=("Go: VULNERABLE") ;;
    *) verdicts+=("Go: NOT CHECKED: govulncheck could not read its database or the code; VULNDB=URL names a mirror") ;;
  esac
}

# npm exits with 1 both for findings and for a registry that it cannot reach. Only a report has a count.
audit_npm() {
  local report count
  report=$(npm audit --prefix "$console" --package-lock-only --fetch-retries 0 --json) || true
  count=$(node -p 'JSON.parse(fs.readFileSync(0)).metadata.vulnerabilities.total' <<<"$report" 2>/dev/null) || count=
  case $count in
    0) verdicts+=("npm: no known vulnerability") ;;
    [1-9]*)
      npm audit --prefix "$console" --package-lock-only || true
      verdicts+=("npm: VULNERABLE")
      ;;
    *) verdicts+=("npm: NOT CHECKED: npm is missing, or could not reach its registry's advisories") ;;
  esac
}

audit_go
audit_npm
printf 'audit: %s\n' "${verdicts[@]}"
case ${verdicts[*]} in
  *VULNERABLE*) exit 1 ;;
  *"NOT CHECKED"*) exit 2 ;;
esac
