package define

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// The options here do nothing in Dunlin. They are checked so that a schema that works here
// also works in Cassandra.

const (
	compactions = "org.apache.cassandra.db.compaction."
	compressors = "org.apache.cassandra.io.compress."
)

var (
	usualCaching     = map[string]string{"keys": "ALL", "rows_per_partition": "NONE"}
	usualCompaction  = map[string]string{"class": compactions + "SizeTieredCompactionStrategy", "max_threshold": "32", "min_threshold": "4"}
	usualCompression = map[string]string{"class": compressors + "LZ4Compressor", "chunk_length_in_kb": "16"}
)

// form is what the value of a sub-option looks like.
type form struct {
	pattern *regexp.Regexp
	words   string
}

func newForm(pattern, words string) *form {
	return &form{regexp.MustCompile(`^(` + pattern + `)$`), words}
}

var (
	aBoolean  = newForm(`(?i)true|false`, "'true' or 'false'")
	aCount    = newForm(`[0-9]{1,18}`, "a whole number that is not negative")
	aPositive = newForm(`[1-9][0-9]{0,8}`, "a whole number of at least 1")
	anInteger = newForm(`-?[0-9]{1,9}`, "a whole number")
	aNumber   = newForm(`([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?`, "a number that is not negative")
	aSize     = newForm(`[0-9.]+ ?([kKMGT]i?)?B`, "a size such as '100MiB'")
	aBlob     = newForm(`0[xX]([0-9a-fA-F]{2})*`, "a blob")
)

type forms map[string]*form

var (
	anyCompaction = forms{
		"enabled": aBoolean, "log_all": aBoolean, "only_purge_repaired_tombstones": aBoolean, "unchecked_tombstone_compaction": aBoolean,
		"min_threshold": aCount, "max_threshold": aCount, "tombstone_compaction_interval": aCount, "tombstone_threshold": aNumber,
		"provide_overlapping_tombstones": newForm(`(?i)NONE|ROW|CELL`, "NONE, ROW or CELL"),
	}
	tiered          = merged(anyCompaction, forms{"bucket_high": aNumber, "bucket_low": aNumber, "min_sstable_size": aCount})
	expiring        = forms{"expired_sstable_check_frequency_seconds": aCount, "unsafe_aggressive_sstable_expiration": aBoolean}
	compactionForms = map[string]forms{
		"SizeTieredCompactionStrategy": tiered,
		"LeveledCompactionStrategy":    merged(tiered, forms{"sstable_size_in_mb": aPositive, "fanout_size": aPositive, "single_sstable_uplevel": aBoolean}),
		"TimeWindowCompactionStrategy": merged(tiered, expiring, forms{
			"compaction_window_size": aPositive,
			"compaction_window_unit": newForm(`MINUTES|HOURS|DAYS`, "MINUTES, HOURS or DAYS"),
			"timestamp_resolution":   newForm(`(MILLI|MICRO|NANO)?SECONDS`, "SECONDS, MILLISECONDS, MICROSECONDS or NANOSECONDS"),
		}),
		"UnifiedCompactionStrategy": merged(anyCompaction, expiring, forms{
			"base_shard_count": aPositive, "max_sstables_to_compact": anInteger, "sstable_growth": newForm(`[0-9.]+%?`, "a fraction"),
			"target_sstable_size": aSize, "min_sstable_size": aSize, "flush_size_override": aSize,
			"overlap_inclusion_method": newForm(`(?i)NONE|SINGLE|TRANSITIVE`, "NONE, SINGLE or TRANSITIVE"),
			"scaling_parameters":       newForm(`( *(N|[LT+-]?[0-9]+) *,?)+`, "a list such as 'T4, L10'"),
		}),
	}

	anyCompression   = forms{"enabled": aBoolean, "chunk_length_in_kb": aPositive, "min_compress_ratio": aNumber}
	compressionForms = map[string]forms{
		"DeflateCompressor": anyCompression, "NoopCompressor": anyCompression, "SnappyCompressor": anyCompression,
		"LZ4Compressor":  merged(anyCompression, forms{"lz4_compressor_type": newForm(`fast|high`, "fast or high"), "lz4_high_compressor_level": aPositive}),
		"ZstdCompressor": merged(anyCompression, forms{"compression_level": anInteger}),
	}

	cachingForms = forms{
		"keys":               newForm(`(?i)ALL|NONE`, "'ALL' or 'NONE'"),
		"rows_per_partition": newForm(`(?i)ALL|NONE|[0-9]{1,9}`, "'ALL', 'NONE' or a number"),
	}
)

// merged has the entries of all; of equal keys the last.
func merged[M ~map[string]V, V any](all ...M) M {
	sum := M{}
	for _, m := range all {
		maps.Copy(sum, m)
	}
	return sum
}

// subOptions lists the keys besides "class", in order.
func subOptions(option map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(option)), func(key string) bool { return key == "class" })
}

// otherKeys names the keys that are not known, for an error.
func otherKeys(option map[string]string, known ...string) string {
	other := slices.DeleteFunc(slices.Sorted(maps.Keys(option)), func(key string) bool { return slices.Contains(known, key) })
	if len(other) > 0 && other[0] == "" {
		other[0] = "''"
	}
	return strings.Join(other, ", ")
}

func (f forms) unknown(option map[string]string) string {
	return otherKeys(option, slices.AppendSeq([]string{"class"}, maps.Keys(f))...)
}

// check is for a property of which no key is unknown.
func (f forms) check(p parse.Property) error {
	for _, key := range subOptions(p.Map) {
		if err := f[key].check(p, key); err != nil {
			return err
		}
	}
	return nil
}

func (f *form) check(p parse.Property, key string) error {
	if !f.pattern.MatchString(p.Map[key]) {
		return wire.Configf("Invalid value '%s' for %s sub-option '%s': use %s", p.Map[key], p.Name, key, f.words)
	}
	return nil
}

// qualified is the name of a Java class with its package.
func qualified(usualPackage, class string) string {
	if strings.Contains(class, ".") {
		return class
	}
	return usualPackage + class
}

func readCaching(p parse.Property) (o Option, err error) {
	if unknown := otherKeys(p.Map, "keys", "rows_per_partition"); unknown != "" {
		return o, wire.Configf("Invalid caching sub-options [%s]: only 'keys' and 'rows_per_partition' are allowed", unknown)
	}
	o.Map = maps.Clone(usualCaching)
	for key, value := range p.Map {
		o.Map[key] = strings.ToUpper(value)
	}
	return o, cachingForms.check(p)
}

func readCompaction(p parse.Property) (o Option, err error) {
	class, given := p.Map["class"]
	short := strings.TrimPrefix(class, compactions)
	known := compactionForms[short]
	switch unknown := known.unknown(p.Map); {
	case !given:
		return o, wire.Configf("Missing sub-option 'class' for the 'compaction' option")
	case known == nil:
		return o, wire.Configf("Unable to find compaction strategy class '%s'", qualified(compactions, class))
	case unknown != "":
		return o, wire.Configf("Properties specified [%s] are not understood by %s", unknown, short)
	}
	if err := known.check(p); err != nil {
		return o, err
	}
	o.Map = merged(usualCompaction, p.Map, map[string]string{"class": compactions + short})
	least, _ := strconv.Atoi(o.Map["min_threshold"]) // their form is checked
	most, _ := strconv.Atoi(o.Map["max_threshold"])
	switch {
	case least == 0 || most == 0:
		err = wire.Configf("Disabling compaction by setting compaction thresholds to 0 has been removed, set the compaction option 'enabled' to false instead.")
	case least < 2:
		err = wire.Configf("Min compaction threshold cannot be less than 2 (got %d)", least)
	case least > most:
		err = wire.Configf("Min compaction threshold (got %d) cannot be greater than max compaction threshold (got %d)", least, most)
	}
	return o, err
}

func readCompression(p parse.Property) (o Option, err error) {
	class, given := p.Map["class"]
	short := strings.TrimPrefix(class, compressors)
	known := compressionForms[short]
	switch off, unknown := strings.EqualFold(p.Map["enabled"], "false"), known.unknown(p.Map); {
	case off && len(p.Map) > 1:
		return o, wire.Configf("If the 'enabled' option is set to false no other options must be specified")
	case off || len(p.Map) == 0:
		return Option{Map: map[string]string{"enabled": "false"}}, nil
	case !given:
		return o, wire.Configf("Missing sub-option 'class' for the 'compression' option.")
	case class == "":
		return o, wire.Configf("The 'class' option must not be empty. To disable compression use 'enabled' : false")
	case known == nil:
		return o, wire.Configf("Could not create Compression for type %s", qualified(compressors, class))
	case unknown != "":
		return o, wire.Configf("Unknown compression options %s", unknown)
	}
	if err := known.check(p); err != nil {
		return o, err
	}
	o.Map = merged(usualCompression, p.Map, map[string]string{"class": compressors + short})
	delete(o.Map, "enabled")
	if n, _ := strconv.Atoi(o.Map["chunk_length_in_kb"]); n&(n-1) != 0 {
		return o, wire.Configf("chunk_length_in_kb must be a power of 2")
	}
	return o, nil
}

func readExtensions(p parse.Property) (o Option, err error) {
	o.Map = map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(p.Map)) {
		if err := aBlob.check(p, key); err != nil {
			return o, err
		}
		o.Map[key] = strings.ToLower(p.Map[key])
	}
	return o, nil
}
