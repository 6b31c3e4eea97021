package group

import (
	"testing"
)

// storedByRelease04 has every field that release 0.4 writes.
const storedByRelease04 = `{"format":1,"table":"t",` +
	`"config":{"prefix":"orders/","type":"placed","parts":1,"r":"each_quorum","lease_seconds":30,"users":["biller"]},` +
	`"creator":"ada",` +
	`"parts":[{"after":"2026-01-02T03:04:05Z","moved":"2026-01-02T03:04:06Z","reset":"2026-01-01T00:00:00Z","owner":"w","token":7}],` +
	`"workers":{"w":{"seq":3,"renewed":"2026-01-02T03:04:06Z","stopping":true}},` +
	`"left":{"v":{"seq":9,"renewed":"2026-01-02T03:04:00Z"}}}`

// storedAtLevel7 has the fields of stalls, dead letters and changed leases.
const storedAtLevel7 = `{"format":1,"table":"t","config":{"prefix":"","parts":1,"r":"all","lease_seconds":15},` +
	`"parts":[{"after":"2026-01-02T03:04:05Z","moved":"2026-01-02T03:04:06Z","reset":"2026-01-01T00:00:00Z",` +
	`"stall":{"reason":"failing","since":"2026-01-02T03:04:07Z","attempts":2,"error":"e","stream":"s","id":"i","events":3},` +
	`"dead_letters":{"in_a_row":4,"begun":[{"key":"k","time":"2026-01-02T03:04:08.000001Z"}]}}],` +
	`"workers":{"w":{"seq":3,"renewed":"2026-01-02T03:04:06Z","lease_seconds":600}}}`

// storedAtLevel8 has the fields of budgets and crashes.
const storedAtLevel8 = `{"format":1,"table":"t","config":{"prefix":"","parts":1,"r":"all","lease_seconds":15},` +
	`"parts":[{"after":"2026-01-02T03:04:05Z","moved":"2026-01-02T03:04:06Z","reset":"2026-01-01T00:00:00Z","owner":"w",` +
	`"spent":{"slots":[{"until":1767326850,"letters":2}]},"hold":{"key":"k","at":"2026-01-02T03:04:07Z","letters":2},` +
	`"trial":{"key":"k","stream":"s","id":"i","events":1},` +
	`"crash":{"key":"k","events":1,"count":2,"at":"2026-01-02T03:04:07Z","first_token":3,"last_token":5}}],` +
	`"workers":{"w":{"seq":3,"renewed":"2026-01-02T03:04:06Z"}},"recent":[{"key":"j","time":"2026-01-02T03:04:00Z"}]}`

// storedAtLevel9 has a pause, and the dead-letter streams.
const storedAtLevel9 = `{"format":1,"table":"t","config":{"prefix":"","parts":1,"r":"all","lease_seconds":15},` +
	`"parts":[{"after":"2026-01-02T03:04:05Z","moved":"2026-01-02T03:04:06Z","reset":"2026-01-01T00:00:00Z"}],"workers":{},` +
	`"pause":{"since":"2026-01-02T03:04:07Z","seconds":60},` +
	`"letter_streams":{"streams":[{"name":"a","used":true},{"name":"b"}],"unnamed":{"key":"j","time":"2026-01-02T03:04:00Z"}}}`

func TestStoredFormatKeepsItsBytes(t *testing.T) {
	for _, want := range []string{storedByRelease04, storedAtLevel7, storedAtLevel8, storedAtLevel9} {
		s, err := Decode([]byte(want), "t")
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.Encode("t")
		if err != nil || string(got) != want {
			t.Errorf("got %s, %v\nwant %s", got, err, want)
		}
	}
}
