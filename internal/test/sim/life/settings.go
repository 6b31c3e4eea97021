package life

import (
	"math/rand/v2"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// settings are the choices of one life. The periods are scaled down, so that each passes several times.
type settings struct {
	Nodes, Replicas int
	Protected       bool
	ConsoleData     bool
	Hints           bool
	HintsMaxAge     time.Duration
	UndoWindow      time.Duration
	PurgeLag        time.Duration
	PurgePace       time.Duration
	ScrubPass       time.Duration
	MaxFuture       time.Duration
	EventBytes      int
	KeyBytes        int
	Committers      int
	DataConnections int
	Compression     bool
	// LateCompactions leaves deleted bytes in files for as long as a real store does.
	LateCompactions bool
	// Release is the feature level at which the cluster is founded; 0: the newest.
	Release schema.FeatureLevel
	// EventsWindow is the width of the windows of dunlin.events. It divides a week.
	EventsWindow time.Duration
	// FoundedOff is how wrong all clocks are during the cluster's first minutes.
	FoundedOff time.Duration
	// Birth is shortly before the end of a window of dunlin.events, and so also of an hour.
	Birth time.Time
}

// drawSettings goes round the sizes of clusters, so that a few consecutive seeds have them all.
func drawSettings(seed uint64, draw *rand.Rand) settings {
	shapes := []struct{ nodes, replicas int }{{3, 2}, {3, 3}, {1, 1}, {5, 3}, {3, 3}, {3, 1}, {3, 3}, {1, 1}}
	shape := shapes[seed%uint64(len(shapes))]
	windowEnd := time.Unix(int64(2950+draw.IntN(50))*int64(week/time.Second), 0).UTC()
	return settings{
		Nodes:           shape.nodes,
		Replicas:        shape.replicas,
		Protected:       draw.IntN(3) == 0,
		ConsoleData:     seed%5 != 4,
		Compression:     seed%7 != 6,
		LateCompactions: seed%3 == 0,
		Hints:           draw.IntN(4) > 0,
		HintsMaxAge:     oneOf(draw, 20*time.Second, 3*time.Hour),
		UndoWindow:      oneOf(draw, 0, 2*time.Minute, 5*time.Minute, 5*time.Minute, day),
		PurgeLag:        oneOf(draw, 15*time.Second, 40*time.Second),
		PurgePace:       oneOf(draw, 20*time.Second, time.Minute),
		ScrubPass:       oneOf(draw, time.Minute, 2*time.Minute),
		MaxFuture:       oneOf(draw, time.Hour, 30*day),
		EventBytes:      oneOf(draw, 4<<10, 32<<10, 128<<10),
		KeyBytes:        oneOf(draw, 64, 1<<10),
		Committers:      1 + draw.IntN(3),
		DataConnections: oneOf(draw, 1, 1, 3),
		EventsWindow:    week,
		Birth:           windowEnd.Add(-time.Duration(3+draw.IntN(10)) * time.Minute),
	}
}

// eventsWindowOf gives about a third of the random lives narrow windows. A scripted life chooses its own width.
func eventsWindowOf(seed uint64) time.Duration {
	switch seed % 13 {
	case 0, 5:
		return day
	case 6, 7:
		return time.Hour
	}
	return week
}

// foundingErrorOf gives about a quarter of the random lives wrong clocks at their founding.
func foundingErrorOf(seed uint64) time.Duration {
	return map[uint64]time.Duration{3: 10 * time.Minute, 6: day, 9: -day}[seed%11]
}

func (s *settings) apply(cfg *node.Config) {
	cfg.ReplicationFactor = s.Replicas
	cfg.EventsWindow = s.EventsWindow
	cfg.Hints.Enabled = s.Hints
	cfg.Hints.MaxAge = s.HintsMaxAge
	cfg.UndoWindow = s.UndoWindow
	cfg.AntiEntropy.PurgeLag = s.PurgeLag
	cfg.AntiEntropy.PurgePace = s.PurgePace
	cfg.AntiEntropy.ScrubPass = s.ScrubPass
	cfg.Limits.EventsMaxFuture = s.MaxFuture
	cfg.Limits.EventBytes = s.EventBytes
	cfg.Limits.ValueBytes = s.EventBytes
	cfg.Limits.KeyBytes = s.KeyBytes
	cfg.Storage.Committers = s.Committers
	cfg.Rebalance.GiveUp = node.DefaultConfig().Rebalance.GiveUp
	cfg.InternodeCompression = s.Compression
	cfg.ConsoleRemoteData = true
	cfg.ConsoleData = s.ConsoleData
}

func (s *settings) quorum() int { return s.Replicas/2 + 1 }

func oneOf[T any](draw *rand.Rand, choices ...T) T { return choices[draw.IntN(len(choices))] }
