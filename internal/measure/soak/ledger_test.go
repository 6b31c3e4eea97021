package soak

import (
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

// TestTheLedgerOfADayIsSmall builds the ledger of 1.7 billion events and 5,000 outages.
func TestTheLedgerOfADayIsSmall(t *testing.T) {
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
	content, err := l.encode()
	if err != nil || len(content) > 256<<10 || l.acknowledged() != 1_728_000_000 {
		t.Errorf("%d events take %d bytes: %v", l.acknowledged(), len(content), err)
	}
	if least, most := l.countBounds(l.nextSeconds(80_000, l.begunSeconds())); least != countEvents || most != countEvents {
		t.Errorf("a query covers %d to %d events", least, most)
	}
}
