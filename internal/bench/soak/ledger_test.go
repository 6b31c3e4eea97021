package soak

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"testing"
	"time"
)

// TestFormat1 holds a ledger and the writes that it stands for. If they changed, the check of a run
// of an earlier release would report a loss.
func TestFormat1(t *testing.T) {
	l, err := readLedger("testdata/format1.ledger")
	if err != nil {
		t.Fatal(err)
	}
	if l.acknowledged() != 60_000 || l.undelivered() != 0 || l.Services[appends.name].Latency.Count() != 1200 {
		t.Errorf("%d events, %d undelivered, %d appends", l.acknowledged(), l.undelivered(), l.Services[appends.name].Latency.Count())
	}
	sum := crc32.NewIEEE()
	for n := int64(0); n < l.Plan.events(); n += 7 {
		ev, k := l.Plan.event(n), keyOf(n%keyWriters, n)
		fmt.Fprintf(sum, "%s %s %s %s %s %s\n", ev.Stream, ev.ID, ev.Type, ev.Data, k, k.value(k.versionAfter(n+1)))
	}
	if got := sum.Sum32(); got != 0xb2a2220e {
		t.Errorf("the writes have changed: their checksum is %#x", got)
	}
}

func TestADamagedLedgerIsRefused(t *testing.T) {
	content, err := newLedger(plan{Load{Duration: time.Hour, Rate: 1, Clients: 1, Batch: 1}, 1, testStart}).encode()
	if err != nil {
		t.Fatal(err)
	}
	for i := range content {
		if _, err := decodeLedger(content[:i]); err == nil {
			t.Fatalf("the first %d bytes are accepted", i)
		}
		content[i] ^= 1
		if _, err := decodeLedger(content); err == nil {
			t.Fatalf("a flipped bit in byte %d is accepted", i)
		}
		content[i] ^= 1
	}
}

// ledgerOfADay has 1.7 billion events and 5,000 outages.
func ledgerOfADay(t testing.TB) *ledger {
	p := plan{Load{Duration: 24 * time.Hour, Rate: 20_000, Clients: 16, Batch: 100}, 1, testStart}
	l := newLedger(p)
	for writer := range l.Next {
		l.Next[writer] += p.batches()
	}
	for stream := range p.streams() {
		l.Delivered[stream].End = l.required(stream).To
	}
	draw := rand.New(rand.NewPCG(5, 6))
	for _, s := range services {
		for range 200_000 {
			l.Services[s.name].Latency.Add(time.Duration(draw.Int64N(int64(time.Minute)) >> draw.IntN(20)))
		}
		l.Services[s.name].setWaiting(1, testStart)
		for i := range 1000 {
			l.served(s, testStart.Add(time.Duration(i+1)*time.Minute))
		}
		if got := l.Services[s.name]; got.Outages != 1000 || got.Downtime != 1000*time.Minute {
			t.Errorf("%s has %d outages of %s", s.name, got.Outages, got.Downtime)
		}
	}
	return l
}

func TestTheLedgerOfADayIsSmall(t *testing.T) {
	l := ledgerOfADay(t)
	content, err := l.encode()
	if err != nil || len(content) > 256<<10 || l.acknowledged() != 1_728_000_000 {
		t.Errorf("%d events take %d bytes: %v", l.acknowledged(), len(content), err)
	}
	if least, most := l.countBounds(l.nextSeconds(80_000, l.begunSeconds())); least != countEvents || most != countEvents {
		t.Errorf("a query covers %d to %d events", least, most)
	}
}

func TestACloneKeepsItsContent(t *testing.T) {
	l := ledgerOfADay(t)
	l.Delivered[0].Gaps = []span{{1, 5}}
	l.Checks[checkGroup] = &Findings{Defects: map[string]int64{"missing": 1}, Examples: []string{"first"}}
	want, wantErr := l.encode()
	clone := l.clone()

	l.Next[0]++
	l.Cutoffs[0]++
	l.Outages[0].Seconds++
	l.Delivered[0].add(1)
	l.Checks[checkGroup].Defects["missing"]++
	l.Checks[checkGroup].Examples[0] = "second"
	l.Services[appends.name].Latency.Add(time.Second)
	l.Services[appends.name].Errors["timeout"]++
	got, gotErr := clone.encode()
	if err := errors.Join(wantErr, gotErr); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the clone differs from the ledger as it was: %v", err)
	}
}

// BenchmarkCheckpoint compares the part of a checkpoint for which the writers wait with the rest.
func BenchmarkCheckpoint(b *testing.B) {
	l := ledgerOfADay(b)
	b.Run("clone", func(b *testing.B) {
		for b.Loop() {
			l.clone()
		}
	})
	b.Run("encode", func(b *testing.B) {
		for b.Loop() {
			if _, err := l.encode(); err != nil {
				b.Fatal(err)
			}
		}
	})
}
