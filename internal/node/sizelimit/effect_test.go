package sizelimit

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// volume is a node's disk in the test of effects. It is always over the limit.
type volume struct {
	t       *testing.T
	schema  schema.Schema
	now     measurement
	window  uint64 // the size of each window
	history history
	effect  effect
}

func (v *volume) events() *schema.Table { return v.schema.TableNamed("dunlin", "events") }

// oldest is the first window that is stored.
func (v *volume) oldest() uint32 { return max(v.events().Floor, windowAt(v.events(), now)-100) }

func (v *volume) must(next schema.Schema, err error) {
	if err != nil {
		v.t.Fatal(err)
	}
	v.schema = next
}

func (v *volume) measure() disk {
	sizes := map[uint32]uint64{}
	for i := range uint32(4) {
		sizes[v.oldest()+i] = v.window
	}
	v.now.Windows = map[uint32]map[uint32]uint64{v.events().ID: sizes}
	v.history = v.history.with(v.now)
	v.effect.observe(v.history, limited(&v.schema))
	return v.effect.qualify(v.now.disk, v.history)
}

// change applies what a line says of the room, the lasting use, and the stores' transient bytes.
func (v *volume) change(l line) {
	v.now.room += int64(l.number(l.value("room", "0")))
	v.now.Used += uint64(l.number(l.value("used", "0")))
	v.now.transient += uint64(l.number(l.value("transient", "0")))
}

func (v *volume) apply(l line) (output string) {
	switch l.words[0] {
	case "start":
		*v = volume{t: v.t, schema: schema.Builtin(3, "dc1"), window: uint64(l.number(l.value("window", "1000K")))}
		v.now.Used, v.now.room = 1<<30, 1<<30
		v.must(schema.SetTable("dunlin", "events", l.settings())(v.schema))
	case "set":
		next, _, err := v.schema.WithSettings("dunlin", "events", l.settings())
		v.must(next, err)
	case "drop":
		v.must(schema.DropForSize(v.events().ID, v.oldest()+1, now)(v.schema))
		v.now.Used -= v.window
		v.change(l)
	case "change":
		v.change(l)
	case "restart":
		stored, _ := json.Marshal(v.effect)
		v.history = nil
		v.must(v.schema, v.effect.decode(stored))
	case "measure":
		var report disk
		for range l.number(l.words[1]) {
			v.change(l)
			report = v.measure()
		}
		return describeReport(report)
	default:
		v.t.Fatalf("unknown line %q", l.words)
	}
	return ""
}

func describeReport(d disk) string {
	switch {
	case d.Withheld != (d.Used == 0):
		return "a member of release 0.6 would misread the report\n"
	case d.Stopped:
		return "stopped\n"
	case d.Withheld:
		return "waiting\n"
	case d.Step == 0:
		return "small step\n"
	}
	return fmt.Sprintf("step of %dK\n", d.Step>>10)
}

func TestEffect(t *testing.T) {
	v := &volume{t: t}
	datadriven.RunTest(t, "testdata/effect", func(t *testing.T, d *datadriven.TestData) (output string) {
		v.t = t
		for text := range strings.Lines(d.Input) {
			output += v.apply(line{t, strings.Fields(text)})
		}
		return output
	})
}

func TestOtherDataCountsOnceItHasLasted(t *testing.T) {
	var h history
	for i := range 3 * historyLength {
		m, want := measurement{disk: disk{Used: 70}, room: 50}, uint64(70)
		if i >= historyLength {
			m.Used, m.room = 90, 30
		}
		switch {
		case i < historyLength-1:
			want = 0
		case i >= 2*historyLength-1:
			want = 90
		}
		h = h.with(m)
		if got := h.lasting(uint64(h.recent().sorted(usedOf)[0])); got != want {
			t.Errorf("measurement %d counts %d bytes, want %d", i, got, want)
		}
	}
}
