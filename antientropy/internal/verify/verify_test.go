package verify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestScripts runs the files in testdata.
//
//	new
//	round roots=RESULT [written] SAMPLE     written: this replica's root has not settled
//	purge leaf=N first=TOKEN last=TOKEN     tokens count from the leaf's first; last=end is its last
//	session [urgent] [full] [hashed=(N,...)] [dirty=(N,...)] SAMPLE
//	equalized
//	failed
//
// A session finds the leaves in hashed to differ, and those in dirty without a hash. A SAMPLE is
//
//	[sums=(OWN,PEER)] [epoch=N] [baselines=own|peer|both] [complete] [recent] [behind]
//
// epoch is the peer's, and 0 makes the sample invalid. recent says that the cut leaves out a write.
// The nth sample after "new" is read at second n, and has the peer's mark 100+n.
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var s script
		datadriven.RunTest(t, path, s.step)
	})
}

// script drives a link as package antientropy does.
type script struct {
	link    Link
	seconds int64
	plan    Plan          // of the open session
	sample  *tally.Sample // of the open session
}

var (
	stateNames    = []string{unverified: "unverified", waiting: "waiting", inStep: "inStep", idle: "idle"}
	likenessNames = []string{
		message.Alike: "alike", message.Different: "different", message.Unsettled: "unsettled",
		message.Elsewhere: "elsewhere", message.Stale: "stale",
	}
)

func (s *script) step(t *testing.T, d *datadriven.TestData) string {
	switch d.Cmd {
	case "new":
		*s = script{}
	case "round":
		return s.round(t, d)
	case "purge":
		leaf := leafOf(arg(t, d, "leaf", 0))
		start, last := leaf.Tokens()
		if arg(t, d, "last", "") != "end" {
			last = start + token.Token(arg(t, d, "last", 0))
		}
		s.link.Purged(leaf, start+token.Token(arg(t, d, "first", 0)), last)
	case "session":
		return s.session(t, d)
	case "equalized":
		if s.link.Equalized(s.sample) {
			return fmt.Sprint("advance the baseline to ", s.sample.Peer.Mark)
		}
	case "failed":
		s.link.Failed(&s.plan)
	default:
		d.Fatalf(t, "unknown command %s", d.Cmd)
	}
	return ""
}

func (s *script) round(t *testing.T, d *datadriven.TestData) string {
	roots := slices.Index(likenessNames, arg(t, d, "roots", ""))
	if roots < 0 {
		d.Fatalf(t, "roots must be one of %v", likenessNames)
	}
	var lines []string
	var sample *tally.Sample
	if s.link.NeedsSample(!d.HasArg("written")) {
		sample = s.read(t, d)
	} else {
		lines = append(lines, "no sample")
	}
	o := s.link.Compare(sample, message.Likeness(roots), !d.HasArg("written"))
	lines = append(lines, fmt.Sprintf("%s; the schedule hears %s", stateNames[s.link.state], likenessNames[o.Likeness]))
	if !o.BySums.IsZero() {
		lines = append(lines, fmt.Sprint("the sums verify second ", o.BySums.Unix()))
	}
	if o.Baseline != 0 {
		lines = append(lines, fmt.Sprint("advance the baseline to ", o.Baseline))
	}
	if o.Drift {
		lines = append(lines, "the difference drifts")
	}
	if o.EndCooldowns {
		lines = append(lines, "end the cooldowns")
	}
	return strings.Join(lines, "\n")
}

func (s *script) session(t *testing.T, d *datadriven.TestData) string {
	s.plan = s.link.Begin(d.HasArg("urgent"), d.HasArg("full"))
	var suspects string
	for _, kind := range []string{"hashed", "dirty"} {
		for _, n := range arg[[]int](t, d, kind, nil) {
			if part, ok := s.plan.Suspect(leafOf(n), kind == "hashed"); ok {
				suspects += fmt.Sprintf("\nthen leaf %d from %s to %s", n, bound(part.Leaf, part.After, "its start"), bound(part.Leaf, part.Through, "its end"))
			}
		}
	}
	if s.plan.CheckFirst && suspects == "" {
		return "read nothing"
	}
	s.sample = s.read(t, d)
	if s.plan.Incremental(s.sample) {
		return "compare the arrivals" + suspects
	}
	return "compare each leaf without equal hashes"
}

func (s *script) read(t *testing.T, d *datadriven.TestData) *tally.Sample {
	s.seconds++
	sums := arg(t, d, "sums", []int{0, 0})
	own := tally.Reading{Epoch: 1, Sum: uint64(sums[0]), Mark: 1, Latest: s.seconds, Complete: d.HasArg("complete")}
	peer := own
	peer.Epoch = arg(t, d, "epoch", uint64(1))
	peer.Sum = uint64(sums[1])
	peer.Mark = uint64(100 + s.seconds)
	peer.Behind = d.HasArg("behind")
	if d.HasArg("recent") {
		peer.Latest++
	}
	baselines := arg(t, d, "baselines", "")
	if baselines == "own" || baselines == "both" {
		own.Baseline = 1
	}
	if baselines == "peer" || baselines == "both" {
		peer.Baseline = 1
	}
	return &tally.Sample{Began: time.Unix(s.seconds, 0), Cut: s.seconds, Own: own, Peer: peer}
}

func leafOf(n int) record.Leaf { return record.Leaf{Table: uint32(n), Space: record.SpaceRows} }

func bound(leaf record.Leaf, key []byte, open string) string {
	if key == nil {
		return open
	}
	start, _ := leaf.Tokens()
	at, _ := record.KeyToken(key)
	return fmt.Sprint("before token ", int64(at-start))
}

func arg[T any](t *testing.T, d *datadriven.TestData, key string, value T) T {
	d.MaybeScanArgs(t, key, &value)
	return value
}
