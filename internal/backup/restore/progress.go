package restore

import (
	"sync"

	"github.com/dunlindb/dunlin/internal/backup"
)

// fillWeight is how many times as long it takes to write a row as to read it back.
const fillWeight = 4

// progress adds up the work of a restore, in weighted bytes of the backup.
type progress struct {
	report func(backup.Progress) // nil: nobody looks

	mu  sync.Mutex // guards now
	now backup.Progress
}

func (p *progress) start(report func(backup.Progress), tables []*backup.Table) {
	p.report = report
	p.now = backup.Progress{}
	for _, t := range tables {
		p.now.Total += (fillWeight + 1) * t.Bytes
	}
}

func (p *progress) update(change func(*backup.Progress)) {
	p.mu.Lock()
	change(&p.now)
	now := p.now
	p.mu.Unlock()
	if p.report != nil {
		p.report(now)
	}
}

func (p *progress) snapshot() backup.Progress {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.now
}

func (p *progress) rewind(to backup.Progress) { p.update(func(now *backup.Progress) { *now = to }) }

func (p *progress) step(name string) { p.update(func(now *backup.Progress) { now.Step = name }) }

func (p *progress) read(c backup.Chunk) {
	p.update(func(now *backup.Progress) {
		now.Done += fillWeight * c.Length
		now.Bytes += c.Length
		now.Rows += c.Rows
	})
}

func (p *progress) verified(t *backup.Table, rows int64) {
	share := float64(rows) / float64(max(t.Rows, 1))
	p.update(func(now *backup.Progress) { now.Done += int64(share * float64(t.Bytes)) })
}
