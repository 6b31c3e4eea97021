package create

import (
	"math"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/segment"
)

// progress estimates how far a backup has come. Each table counts by its estimated size.
type progress struct {
	report func(backup.Progress) // may be nil
	now    backup.Progress
	reused int64 // bytes of chunks that earlier backups had stored

	skippedRows, skippedBytes int64

	before int64 // Done when the current table began
	size   int64 // of the current table
	tokens float64
	bytes  int64 // of its chunks
	// skewed says that the table has partitions of several segments, so tokens are a poor measure.
	skewed bool
}

// weight gives empty tables a share too.
func weight(size int64) int64 { return size + 1<<10 }

func (p *progress) begin(table string, size int64) {
	p.before += p.size
	p.size = weight(size)
	p.tokens = 0
	p.bytes = 0
	p.skewed = false
	p.now.Step = table
	p.publish()
}

func (p *progress) add(span segment.Span, layers []protocol.Stored, chunks []backup.Chunk) {
	p.tokens += float64(span.Width()) / math.MaxUint64
	p.skewed = p.skewed || span.Width() == 0
	for i, l := range layers {
		p.now.Rows += chunks[i].Rows
		p.now.Bytes += int64(l.Bytes - l.Skipped.Bytes)
		p.skippedRows += int64(l.Skipped.Rows)
		p.skippedBytes += int64(l.Skipped.Bytes)
		p.bytes += chunks[i].Length
		if l.Kept >= 0 {
			p.reused += chunks[i].Length
		}
	}
	p.publish()
}

func (p *progress) publish() {
	done := int64(p.tokens * float64(p.size))
	if p.skewed {
		done = min(p.bytes, p.size*99/100)
	}
	p.now.Done = max(p.now.Done, p.before+done)
	if p.report != nil {
		p.report(p.now)
	}
}
