package define

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Option is the value of an option of a table: a constant as text, or a map of such.
type Option struct {
	Text string
	Map  map[string]string
}

// inert is an option that is only stored and shown. The catalog has its text, or its map as JSON.
type inert struct {
	usual Option
	// read checks a value, and returns it as it is shown.
	read func(parse.Property) (Option, error)
}

func text(s string) Option { return Option{Text: s} }

var stored = map[string]inert{
	"additional_write_policy":     {text("99p"), readRetry},
	"allow_auto_snapshot":         {text("true"), readBoolean},
	"bloom_filter_fp_chance":      {text("0.01"), readChance(math.Nextafter(6.71e-5, 1), "larger than 6.71E-5 and less than or equal to 1.0")},
	"caching":                     {Option{Map: usualCaching}, readCaching},
	"cdc":                         {text("false"), readBoolean},
	"comment":                     {text(""), func(p parse.Property) (Option, error) { return text(p.Value), nil }},
	"compaction":                  {Option{Map: usualCompaction}, readCompaction},
	"compression":                 {Option{Map: usualCompression}, readCompression},
	"crc_check_chance":            {text("1.0"), readChance(0, "larger than or equal to 0 and smaller than or equal to 1.0")},
	"extensions":                  {Option{Map: map[string]string{}}, readExtensions},
	"gc_grace_seconds":            {text("864000"), readInteger(0)},
	"incremental_backups":         {text("true"), readBoolean},
	"max_index_interval":          {text("2048"), readInteger(math.MinInt32)}, // see checkIntervals
	"memtable":                    {text("default"), readMemtable},
	"memtable_flush_period_in_ms": {text("0"), readInteger(0)},
	"min_index_interval":          {text("128"), readInteger(1)},
	"speculative_retry":           {text("99p"), readRetry},
}

// acting are the options that are not only stored.
var acting = map[string]func(*schema.Table, parse.Property) error{
	"default_time_to_live": setDefaultTTL,
	"id":                   checkID,
	"read_repair":          setReadRepair,
	"sloppy":               setSloppy,
	"windows":              setWindows,
}

var repairNames = map[schema.Repair]string{schema.RepairBlocking: "BLOCKING", schema.RepairAsync: "ASYNC", schema.RepairOff: "NONE"}

// Options are those of a table as clients are shown them: all of Cassandra's, and Dunlin's own
// where they are set. The maps in them must not be changed.
func Options(t *schema.Table) map[string]Option {
	all := make(map[string]Option, len(stored)+len(acting))
	for name := range stored {
		all[name] = valueOf(t, name)
	}
	all["default_time_to_live"] = text(strconv.Itoa(int(t.DefaultTTL)))
	all["read_repair"] = text(repairNames[cmp.Or(t.ReadRepair, schema.RepairBlocking)])
	if t.Sloppy {
		all["sloppy"] = text("true")
	}
	if t.Windowed() {
		all["windows"] = showWindows(t)
	}
	return all
}

func valueOf(t *schema.Table, name string) Option {
	var o Option
	switch value, set := t.Options[name]; {
	case set && stored[name].usual.Map == nil:
		return text(value)
	case set && json.Unmarshal([]byte(value), &o.Map) == nil:
		return o
	}
	return stored[name].usual
}

func sameOption(a, b Option) bool { return a.Text == b.Text && maps.Equal(a.Map, b.Map) }

// setOptions changes a new table, which has no id yet, or the copy of one.
func setOptions(t *schema.Table, all []parse.Property) error {
	own := map[string]string{}
	maps.Copy(own, t.Options)
	t.Options = own
	all, _ = modernized(all)
	for _, p := range all {
		o, known := stored[p.Name]
		set := acting[p.Name]
		if known {
			set = o.set
		}
		if set == nil {
			return unknownProperty(p)
		}
		if err := checkForm(p, o.usual.Map != nil || p.Name == "windows"); err != nil {
			return err
		}
		if err := set(t, p); err != nil {
			return err
		}
	}
	if len(own) == 0 {
		t.Options = nil
	}
	return checkIntervals(t)
}

// set leaves out what changes nothing: tools spell out all options, and the catalog is to stay small.
func (o inert) set(t *schema.Table, p parse.Property) error {
	value, err := o.read(p)
	if err != nil || sameOption(value, valueOf(t, p.Name)) {
		return err
	}
	encoded := []byte(value.Text)
	if value.Map != nil {
		encoded, err = json.Marshal(value.Map)
	}
	t.Options[p.Name] = string(encoded)
	return err
}

// warnOfOptions tells of those that people rely on, and that do nothing here.
func (p *planner) warnOfOptions(all []parse.Property) {
	all, ignored := modernized(all)
	if len(ignored) > 0 {
		p.warnf("Options of Cassandra 3 or ScyllaDB have no effect, and are not stored: %s", strings.Join(ignored, ", "))
	}
	for _, prop := range all {
		switch on, _ := boolean(prop); {
		case prop.Name == "cdc" && on:
			p.warnf("cdc has no effect: Dunlin writes no change log for this table")
		case prop.Name == "gc_grace_seconds" && prop.Value != stored[prop.Name].usual.Text:
			p.warnf("gc_grace_seconds has no effect: Dunlin drops a tombstone once all replicas have it, and never earlier")
		case prop.Name == "compaction" && strings.HasSuffix(prop.Map["class"], "TimeWindowCompactionStrategy"):
			p.warnf("compaction has no effect: to store and expire rows by time, create the table WITH windows = {'width': '1d', 'retention': '30d'}")
		case prop.Name == "id":
			p.warnf("id has no effect: Dunlin assigns each table a new id")
		}
	}
}

func unknownProperty(p parse.Property) error { return wire.Syntaxf("Unknown property '%s'", p.Name) }

// subOptionsMax is far more than any option has use for.
const subOptionsMax = 256

func checkForm(p parse.Property, isMap bool) error {
	switch {
	case isMap && p.Map == nil:
		return wire.Syntaxf("Invalid value for property '%s'. It should be a map.", p.Name)
	case !isMap && p.Map != nil:
		return wire.Syntaxf("Invalid value for property '%s'. It should be a string", p.Name)
	case len(p.Map) > subOptionsMax:
		return wire.Configf("Too many sub-options of '%s': %d, but the limit is %d", p.Name, len(p.Map), subOptionsMax)
	}
	return nil
}

func boolean(p parse.Property) (bool, error) {
	switch strings.ToLower(p.Value) {
	case "true", "yes", "1":
		return true, nil
	case "false", "no", "0":
		return false, nil
	}
	return false, wire.Syntaxf("Invalid boolean value %s for '%s'. Positive values can be '1', 'true' or 'yes'. Negative values can be '0', 'false' or 'no'.", p.Value, p.Name)
}

func integer(p parse.Property, least int64) (int64, error) {
	n, err := strconv.ParseInt(p.Value, 10, 32)
	switch {
	case err != nil:
		return 0, wire.Syntaxf("Invalid integer value %s for '%s'", p.Value, p.Name)
	case n < least:
		return 0, wire.Configf("%s must be greater than or equal to %d (got %d)", p.Name, least, n)
	}
	return n, nil
}

func readBoolean(p parse.Property) (Option, error) {
	on, err := boolean(p)
	return text(strconv.FormatBool(on)), err
}

func readInteger(least int64) func(parse.Property) (Option, error) {
	return func(p parse.Property) (Option, error) {
		n, err := integer(p, least)
		return text(strconv.FormatInt(n, 10)), err
	}
}

func readChance(least float64, rule string) func(parse.Property) (Option, error) {
	return func(p parse.Property) (o Option, err error) {
		f, err := strconv.ParseFloat(p.Value, 64)
		if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
			return o, wire.Syntaxf("Invalid double value %s for '%s'", p.Value, p.Name)
		}
		if o.Text = strconv.FormatFloat(f, 'f', -1, 64); f == math.Trunc(f) {
			o.Text += ".0"
		}
		if f < least || f > 1 {
			return o, wire.Configf("%s must be %s (got %s)", p.Name, rule, o.Text)
		}
		return o, nil
	}
}

func checkIntervals(t *schema.Table) error {
	least, _ := strconv.Atoi(valueOf(t, "min_index_interval").Text) // both were read as integers
	most, _ := strconv.Atoi(valueOf(t, "max_index_interval").Text)
	if most < least {
		return wire.Configf("max_index_interval must be greater than or equal to min_index_interval (%d) (got %d)", least, most)
	}
	return nil
}

func readMemtable(p parse.Property) (o Option, err error) {
	if !slices.Contains([]string{"default", "skiplist", "trie"}, p.Value) {
		return o, wire.Configf("Memtable configuration \"%s\" not found.", p.Value)
	}
	return text(p.Value), nil
}

var (
	retryAfter = regexp.MustCompile(`^([0-9]{1,9}(?:\.[0-9]{1,9})?)(MS|P|PERCENTILE)$`)
	retryOfTwo = regexp.MustCompile(`^(MIN|MAX)\(([^ ,]+) *, *([^ ,]+)\)$`)
)

// readRetry takes ALWAYS, NEVER, a percentile, a time, or MIN or MAX of the last two.
func readRetry(p parse.Property) (o Option, err error) {
	value := strings.ToUpper(p.Value)
	switch two := retryOfTwo.FindStringSubmatch(value); {
	case value == "ALWAYS":
		o.Text = value
	case value == "NEVER" || value == "NONE":
		o.Text = "NEVER"
	case two == nil:
		if o.Text = delay(value); o.Text == "" && retryAfter.MatchString(value) {
			return o, wire.Configf("Invalid value %s for PERCENTILE option '%s': must be between (0.0 and 100.0)", p.Value, p.Name)
		}
	default:
		percentile, fixed := delay(two[2]), delay(two[3])
		if strings.HasSuffix(fixed, "p") {
			percentile, fixed = fixed, percentile
		}
		if strings.HasSuffix(percentile, "p") && strings.HasSuffix(fixed, "ms") {
			o.Text = two[1] + "(" + percentile + "," + fixed + ")"
		}
	}
	if o.Text == "" {
		return o, wire.Configf("Invalid value %s for option '%s'", p.Value, p.Name)
	}
	return o, nil
}

// delay is a percentile or a time in its short form; empty if the text is neither.
func delay(text string) string {
	m := retryAfter.FindStringSubmatch(text)
	if m == nil {
		return ""
	}
	switch f, _ := strconv.ParseFloat(m[1], 64); {
	case m[2] == "MS":
		return strconv.Itoa(int(f)) + "ms"
	case f > 0 && f < 100:
		return strconv.FormatFloat(f, 'f', -1, 64) + "p"
	}
	return ""
}

func setDefaultTTL(t *schema.Table, p parse.Property) error {
	n, err := integer(p, 0)
	if n > schema.TTLMax {
		return wire.Configf("%s must be less than or equal to %d (got %d)", p.Name, schema.TTLMax, n)
	}
	t.DefaultTTL = uint32(n)
	return err
}

func setSloppy(t *schema.Table, p parse.Property) (err error) {
	t.Sloppy, err = boolean(p)
	return err
}

func setReadRepair(t *schema.Table, p parse.Property) error {
	for repair, name := range repairNames {
		if strings.EqualFold(p.Value, name) {
			if repair != cmp.Or(t.ReadRepair, schema.RepairBlocking) {
				t.ReadRepair = repair
			}
			return nil
		}
	}
	return wire.Configf("Invalid value %s for option 'read_repair': use BLOCKING, ASYNC or NONE", p.Value)
}

// checkID lets a schema be made again that was described WITH INTERNALS.
func checkID(t *schema.Table, p parse.Property) error {
	switch {
	case t.ID != 0:
		return wire.Configf("Cannot alter table id.")
	case uuid.Validate(p.Value) != nil:
		return wire.Configf("Invalid table id")
	}
	return nil
}
