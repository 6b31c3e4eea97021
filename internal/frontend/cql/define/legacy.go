package define

import (
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
)

// Cassandra 3 and ScyllaDB print table options that Cassandra 5 refuses. None of them would have an
// effect here, so a schema from either is accepted. An option gets its present form if it has one,
// and is ignored otherwise. DESCRIBE thus shows only options that Cassandra 5 takes.

var (
	ignoredOptions = []string{
		"dclocal_read_repair_chance", "read_repair_chance", // Cassandra 3
		"in_memory", "paxos_grace_seconds", "per_partition_rate_limit", "synchronous_updates", "tablets", "tombstone_gc", // ScyllaDB
	}
	ignoredCompactions = []string{"DateTieredCompactionStrategy", "IncrementalCompactionStrategy", "InMemoryCompactionStrategy", "NullCompactionStrategy"}

	// renamedSubOptions has the present name of each sub-option, by option; empty: it has none.
	renamedSubOptions = map[string]map[string]string{
		"caching":     {"enabled": ""},
		"compaction":  {"cold_reads_to_omit": ""},
		"compression": {"sstable_compression": "class", "chunk_length_kb": "chunk_length_in_kb", "crc_check_chance": ""},
	}
)

// modernized returns table options in the form of Cassandra 5, and the names of those that it left out.
func modernized(all []parse.Property) (kept []parse.Property, ignored []string) {
	for _, p := range all {
		class := strings.TrimPrefix(p.Map["class"], compactions)
		if slices.Contains(ignoredOptions, p.Name) || p.Name == "compaction" && slices.Contains(ignoredCompactions, class) {
			ignored = append(ignored, p.Name)
			continue
		}
		kept = append(kept, modernForm(p))
	}
	return kept, ignored
}

func modernForm(p parse.Property) parse.Property {
	if enabled, isScyllas := p.Map["enabled"]; p.Name == "cdc" && isScyllas {
		return parse.Property{Name: p.Name, Value: enabled}
	}
	if class, given := p.Map["sstable_compression"]; p.Name == "compression" && given && class == "" {
		return parse.Property{Name: p.Name, Map: map[string]string{"enabled": "false"}}
	}
	p.Map = maps.Clone(p.Map) // a prepared statement keeps its own
	for old, present := range renamedSubOptions[p.Name] {
		value, given := p.Map[old]
		delete(p.Map, old)
		if _, twice := p.Map[present]; given && present != "" && !twice {
			p.Map[present] = value
		}
	}
	if class := p.Map["class"]; p.Name == "compression" && strings.HasSuffix(class, "WithDictsCompressor") {
		p.Map["class"] = strings.TrimSuffix(class, "WithDictsCompressor") + "Compressor"
	}
	return p
}
