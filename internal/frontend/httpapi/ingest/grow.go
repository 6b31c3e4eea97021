package ingest

import (
	"hash/maphash"
	"time"
)

// This file decides when a batch ends. The coordinator packs the events of a stream only if one write
// has about a hundred of them, so a batch whose streams repeat grows beyond Config.BatchLines and
// Config.BatchBytes. It needs a reservation of Config.GrowthBytes for that.
//
// Each batch of a request costs a round trip and a sync of its own (sequence.go). So after the first, a batch
// whose streams do not repeat grows a little too, if memory is free.
//
// An open batch never waits for a reservation, since its write has a timestamp and a deadline already.
// A request that expects a large batch waits before it opens that batch.

// reservationPatience limits that wait. While replicas hang, small batches let each client hear of it.
const reservationPatience = time.Second

// scatteredGrowth is how many times as large such a batch may become. The coordinator still bundles its rows.
const scatteredGrowth = 4

// growth is what a request has learned about the size of its batches.
type growth struct {
	expected  bool // the next batch will probably grow
	impatient bool // the last wait for a reservation was in vain
}

// streamSet counts the streams of a batch, and misses a few.
type streamSet struct {
	bits  [16]uint64
	count int
}

var streamSeed = maphash.MakeSeed()

func (s *streamSet) add(stream []byte) {
	hash := maphash.Bytes(streamSeed, stream)
	word := &s.bits[hash/64%uint64(len(s.bits))]
	if bit := uint64(1) << (hash % 64); *word&bit == 0 {
		*word |= bit
		s.count++
	}
}

// size is the memory of the batch's rows, or of its lines if that is more.
func (x *batch) size() int {
	if x.write == nil {
		return x.bytes
	}
	return max(x.bytes, x.write.Bytes())
}

// largestBytes limits a batch that has grown. The rows of a body of 1 MiB fit, and its write stays below
// the size at which the coordinator treats it as bulk data.
func (c *Config) largestBytes() int { return c.grownBytes(c.Growth) }

// grownBytes limits a batch that may become so many times as large.
func (c *Config) grownBytes(factor int) int {
	const limit = 1536 << 10
	return max(c.BatchBytes, min(factor*c.BatchBytes, limit))
}

// reservationBytes is what a batch of the largest size has beyond an ordinary one.
func (c *Config) reservationBytes() int64 { return int64(c.largestBytes() - c.BatchBytes) }

// reserveAhead waits for the reservation of the next batch, if that is expected to grow.
func (b *bulk) reserveAhead() (reserved int64) {
	bytes := b.g.cfg.reservationBytes()
	if !b.growth.expected || b.growth.impatient || bytes == 0 {
		return 0
	}
	if b.g.growing.TakeBy(b.reading, b.request.Holder, bytes, time.Now().Add(reservationPatience)) != nil {
		b.growth.impatient = true
		return 0
	}
	return bytes
}

// isFull is asked after each line. It lets the open batch grow if that pays.
func (b *bulk) isFull() bool {
	x, cfg := b.open, &b.g.cfg
	switch {
	case int64(x.bytes) >= b.pacedBytes:
		return true
	case x.grown:
		return len(x.lines) >= x.factor*cfg.BatchLines || x.size() >= cfg.grownBytes(x.factor)
	case len(x.lines) < cfg.BatchLines && x.bytes < cfg.BatchBytes:
		return false
	}
	streamsRepeat := 2*max(x.streams.count, 1) <= len(x.lines)
	mayGrow := cfg.Growth > 1 && x.write != nil && b.arrived.Sub(b.opened) < cfg.GrowthTime
	b.growth.expected = mayGrow && streamsRepeat
	switch {
	case b.growth.expected:
		return !b.grow(x, cfg.Growth)
	case mayGrow && b.sequence.last != nil:
		return !b.grow(x, min(cfg.Growth, scatteredGrowth))
	}
	return true
}

// grow reports whether a batch has got the memory to become so many times as large.
func (b *bulk) grow(x *batch, factor int) bool {
	cfg := &b.g.cfg
	if x.reserved == 0 {
		bytes := int64(cfg.grownBytes(factor) - cfg.BatchBytes)
		if !b.g.growing.Try(b.request.Holder, bytes) {
			return false
		}
		x.reserved = bytes
	}
	b.growth.impatient = false
	x.grown = true
	x.factor = factor
	return true
}

// trimReservation gives back what a batch that ends has not used.
func (b *bulk) trimReservation(x *batch) {
	cfg := &b.g.cfg
	var used int64
	if x.grown {
		byLines := int64(len(x.lines)) * int64(cfg.BatchBytes) / int64(cfg.BatchLines)
		used = min(max(int64(x.size()), byLines)-int64(cfg.BatchBytes), x.reserved)
	}
	if x.reserved > used {
		b.g.growing.Give(b.request.Holder, x.reserved-used)
		x.reserved = used
	}
}

// patience is how long the open batch may wait for the next chunk; 0 if it may not, or if there is none.
func (b *bulk) patience() time.Duration {
	x := b.open
	if x == nil {
		return 0
	}
	cfg := &b.g.cfg
	bytes := int64(x.bytes)
	if b.contentLength >= 0 { // the rest is announced, and a cut could leave too few events for a block
		bytes = int64(cfg.largestBytes())
	}
	return cfg.patience(bytes, time.Since(b.opened), x.grown)
}

// patience is for a batch of some age, whose sender has shown so many bytes. Whoever sends
// much will probably send more, so that pauses of the network do not cut its batch. A slow stream
// waits only for Linger.
func (c *Config) patience(bytes int64, age time.Duration, grown bool) time.Duration {
	left := c.GrowthTime - age
	if grown && left <= 0 {
		return 0
	}
	share := min(float64(bytes)/float64(c.largestBytes()), 1)
	return max(c.Linger, min(time.Duration(share*float64(c.GrowthTime)), left))
}
