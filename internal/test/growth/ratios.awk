# Turns the output of the BenchmarkGrowth… benchmarks into a table, from the least CPU time
# that each size took. Exits with 1 if a benchmark failed or none ran.

/^BenchmarkGrowth.*cpu-ns\/op/ {
	name = $1
	sub(/^BenchmarkGrowth/, "", name)
	large = name ~ /\/10x(-[0-9]+)?$/
	sub(/\/10?x(-[0-9]+)?$/, "", name)
	if (!(name in seen)) {
		seen[name] = 1
		order[++cases] = name
	}
	for (i = 3; i < NF; i += 2) {
		if ($(i + 1) == "n" && !large) size[name] = $i
		if ($(i + 1) == "cpu-ns/op" && (!((name, large) in cpu) || $i < cpu[name, large])) cpu[name, large] = $i
	}
	next
}

/^(--- )?FAIL|^panic:/ { failed = 1 }

!/^(goos|goarch|pkg|cpu):|^(PASS|ok|\?)/ { print }

END {
	printf "%-44s %8s %12s %12s %7s\n", "case", "n", "1x, ms CPU", "10x, ms CPU", "ratio"
	for (i = 1; i <= cases; i++) {
		name = order[i]
		ratio = cpu[name, 0] > 0 ? cpu[name, 1] / cpu[name, 0] : 0
		printf "%-44s %8d %12.3f %12.3f %7.1f\n", name, size[name], cpu[name, 0] / 1e6, cpu[name, 1] / 1e6, ratio
	}
	exit failed || !cases
}
