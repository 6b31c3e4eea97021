package sizelimit

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

const day = 24 * time.Hour

// now is the start of a window of any width in these tests.
var now = time.Unix(0, 0).Add(2900 * 7 * day)

// line is a line of a test's input, with words of the form KEY=VALUE.
type line struct {
	t     *testing.T
	words []string
}

func (l line) value(key, otherwise string) string {
	for _, word := range l.words {
		if value, found := strings.CutPrefix(word, key+"="); found {
			return value
		}
	}
	return otherwise
}

// number reads an integer, which the suffix K multiplies by 1,024.
func (l line) number(text string) int {
	if digits, found := strings.CutSuffix(text, "K"); found {
		return l.number(digits) << 10
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		l.t.Fatal(err)
	}
	return n
}

func (l line) period(key, otherwise string) schema.Seconds {
	d, err := units.ParseDuration(l.value(key, otherwise))
	if err != nil {
		l.t.Fatal(err)
	}
	return schema.Seconds(d)
}

func (l line) table(id uint32) *schema.Table {
	return &schema.Table{
		ID: id, Name: l.words[1], Window: l.period("window", "1d"), Retention: l.period("retention", "0s"),
		SizeLimit: schema.SizeLimit{Percent: l.number(l.value("max", "80")), MinRetention: l.period("min", "1d"), Suspended: l.value("suspended", "") != ""},
	}
}

func (l line) disk(tables []*schema.Table) disk {
	d := disk{Total: uint64(l.number(l.value("total", "100"))), Used: uint64(l.number(l.value("other", "0"))), Windows: map[uint32]map[uint32]uint64{}}
	d.Reserve, d.Working = uint64(l.number(l.value("reserve", "0"))), uint64(l.number(l.value("working", "0")))
	d.Proven = l.value("proven", "") != ""
	d.Growth = uint64(l.number(l.value("growth", "0")))
	d.Step = uint64(l.number(l.value("step", "0")))
	for _, t := range tables {
		sizes := strings.FieldsFunc(l.value(t.Name, ""), func(r rune) bool { return r == ',' })
		d.Windows[t.ID] = map[uint32]uint64{}
		for i, size := range sizes {
			d.Windows[t.ID][windowAt(t, now)-uint32(len(sizes)-1-i)] = uint64(l.number(size))
			d.Used += uint64(l.number(size))
		}
	}
	if l.value("stopped", "") != "" {
		d.Used, d.Withheld, d.Stopped = 0, true, true
	}
	return d
}

func windowAt(t *schema.Table, at time.Time) uint32 {
	shape := t.Shape()
	number, _ := shape.WindowAt(at)
	return number
}

func readSituation(t *testing.T, input string) situation {
	s := situation{passed: now}
	for text := range strings.Lines(input) {
		switch l := (line{t, strings.Fields(text)}); l.words[0] {
		case "table":
			s.tables = append(s.tables, l.table(uint32(len(s.tables)+1)))
		case "node":
			s.disks = append(s.disks, l.disk(s.tables))
			s.members++
		case "silent":
			s.members++
		case "confirmed":
			s.passed = now.Add(-l.period("behind", "").Duration())
		case "lag":
			s.lag, s.lasted = l.period("of", "").Duration(), map[uint32]time.Duration{}
			s.passed = now.Add(-s.lag)
			for _, table := range s.tables {
				s.lasted[table.ID] = l.period("lasted", "0s").Duration()
			}
		default:
			t.Fatalf("unknown line %q", text)
		}
	}
	return s
}

func TestDecide(t *testing.T) {
	datadriven.RunTest(t, "testdata/decide", func(t *testing.T, d *datadriven.TestData) string {
		s := readSituation(t, d.Input)
		p := decide(s)
		var drops []string
		for i, w := range p.drops {
			if i == len(p.nextStep()) {
				drops = append(drops, "|")
			}
			drops = append(drops, fmt.Sprintf("%s-%d", w.table.Name, windowAt(w.table, now)-w.number))
		}
		var used []uint64
		for _, l := range p.loads {
			used = append(used, l.Used)
		}
		out := fmt.Sprintf("drop %v, used %v\n", drops, used)
		for _, table := range s.tables {
			if obstacle := p.obstacle(table); obstacle != "" {
				out += table.Name + ": " + obstacle + "\n"
			}
		}
		return out
	})
}

func TestSamplesConfirmOnlyWhatLasts(t *testing.T) {
	var s samples
	for i, step := range []struct{ version, used, want uint64 }{
		{1, 70, 0}, {1, 95, 0}, {1, 95, 70}, {1, 85, 85}, {1, 99, 85},
		{2, 99, 0}, {2, 99, 0}, {2, 75, 75},
	} {
		if got := s.confirm(disk{Version: schema.Version{Number: step.version}, Used: step.used}); got != step.want {
			t.Errorf("measurement %d confirms %d, want %d", i, got, step.want)
		}
	}
}
