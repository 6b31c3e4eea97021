package fitness

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/transport"
)

func TestSkewNeedsMostPeersAndTwo(t *testing.T) {
	const max = 5 * time.Second
	far, near := 6*time.Second, 4*time.Second
	for _, tc := range []struct {
		name    string
		offsets []time.Duration
		want    bool
	}{
		{"alone", nil, false},
		{"one peer cannot tell whose clock is wrong", []time.Duration{far}, false},
		{"both peers", []time.Duration{far, -far}, true},
		{"one of two", []time.Duration{far, near}, false},
		{"two of four", []time.Duration{far, far, near, near}, false},
		{"three of four, ahead or behind", []time.Duration{far, -far, far, near}, true},
		{"at the bound", []time.Duration{max, max, -max}, false},
	} {
		if got := skewedFrom(tc.offsets, max) != nil; got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
	}
}

// TestStartsOff: most peers decide, at least two; of two clocks alone the earlier one counts.
func TestStartsOff(t *testing.T) {
	const limit = 5 * time.Second
	for _, tc := range []struct {
		offsets []time.Duration
		want    time.Duration
	}{
		{nil, 0},
		{[]time.Duration{time.Second}, 0},
		{[]time.Duration{-time.Hour}, -time.Hour},
		{[]time.Duration{time.Hour}, 0},
		{[]time.Duration{-time.Hour, 0}, 0},
		{[]time.Duration{time.Hour, time.Hour}, time.Hour},
		{[]time.Duration{0, -time.Hour, -time.Hour - time.Second}, -time.Hour},
	} {
		if got := startsOff(tc.offsets, limit); got != tc.want {
			t.Errorf("%v: %s, want %s", tc.offsets, got, tc.want)
		}
	}
}

func TestMedianTime(t *testing.T) {
	now := time.Unix(1e9, 0)
	for _, tc := range []struct {
		peers []time.Duration
		want  time.Duration
	}{
		{nil, 0},
		{[]time.Duration{time.Hour}, time.Hour},
		{[]time.Duration{-time.Hour}, 0},
		{[]time.Duration{time.Hour, 0}, 0},
		{[]time.Duration{time.Hour, time.Hour}, time.Hour},
		{[]time.Duration{-time.Hour, -time.Hour}, -time.Hour},
	} {
		if got := medianTime(now, tc.peers).Sub(now); got != tc.want {
			t.Errorf("with peers at %v: %v, want %v", tc.peers, got, tc.want)
		}
	}
}

func TestLeadIsJudgedByMostMachines(t *testing.T) {
	var (
		right     = transport.PeerStatus{}
		alike     = transport.PeerStatus{Ahead: time.Hour}
		elsewhere = transport.PeerStatus{Offset: time.Hour}
	)
	for _, tc := range []struct {
		name  string
		peers []transport.PeerStatus
		want  leadOutcome
	}{
		{"no peer", nil, leadUndecided},
		{"one peer stamps by the time", []transport.PeerStatus{right}, leadWrong},
		{"one peer is as far ahead", []transport.PeerStatus{alike}, leadShared},
		{"one peer has another time", []transport.PeerStatus{elsewhere}, leadUndecided},
		{"one of each", []transport.PeerStatus{right, alike}, leadWrong},
		{"half of four machines", []transport.PeerStatus{right, alike, elsewhere}, leadUndecided},
		{"three of four machines are ahead", []transport.PeerStatus{right, alike, alike}, leadShared},
	} {
		if got, _ := judgeLead(tc.peers, 5*time.Second); got != tc.want {
			t.Errorf("%s: %d, want %d", tc.name, got, tc.want)
		}
	}
}
