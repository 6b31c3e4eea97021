package backupstore

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
)

// barInterval is how often a bar is drawn again.
const barInterval = 200 * time.Millisecond

// Display shows long work on standard error: as a bar on a terminal, and otherwise as
// a line now and then. Work that ends within the first interval shows nothing.
type Display struct {
	mu     sync.Mutex // guards latest
	latest backup.Progress

	// Stop ends the display, and clears the bar. It may be called more than once.
	Stop func()
}

// ShowProgress starts a display. Its goroutine runs until Stop.
func ShowProgress(cmd *cobra.Command) *Display {
	p := &Display{}
	quit := make(chan struct{})
	var running sync.WaitGroup
	if cli.Interactive() {
		running.Go(func() { p.drawBars(os.Stderr, quit) })
	} else {
		running.Go(func() { p.printLines(cmd.ErrOrStderr(), quit) })
	}
	p.Stop = sync.OnceFunc(func() {
		close(quit)
		running.Wait()
	})
	return p
}

// Report is cheap, and safe for concurrent use.
func (p *Display) Report(now backup.Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.latest = now
}

func (p *Display) every(interval time.Duration, quit <-chan struct{}, show func(backup.Progress, time.Duration)) {
	start := time.Now()
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-quit:
			return
		case <-ticker.C:
		}
		p.mu.Lock()
		latest := p.latest
		p.mu.Unlock()
		show(latest, time.Since(start))
	}
}

func (p *Display) printLines(out io.Writer, quit <-chan struct{}) {
	p.every(cli.LineInterval, quit, func(now backup.Progress, elapsed time.Duration) {
		fmt.Fprintln(out, describeProgress(now, elapsed))
	})
}

func (p *Display) drawBars(terminal *os.File, quit <-chan struct{}) {
	defer fmt.Fprint(terminal, cli.ClearLine)
	p.every(barInterval, quit, func(now backup.Progress, elapsed time.Duration) {
		line := []rune(progressBar(now) + describeProgress(now, elapsed))
		width, _, err := term.GetSize(int(terminal.Fd()))
		if err == nil && width > 1 {
			line = line[:min(len(line), width-1)] // a line that wraps cannot be redrawn
		}
		fmt.Fprint(terminal, cli.ClearLine, string(line))
	})
}

// share is the part of the work that is done, if that is known.
func share(p backup.Progress) (done float64, known bool) {
	if p.Total <= 0 {
		return 0, false
	}
	return min(max(float64(p.Done)/float64(p.Total), 0), 1), true
}

func progressBar(p backup.Progress) string {
	const width = 16
	done, known := share(p)
	if !known {
		return ""
	}
	filled := int(done * width)
	return strings.Repeat("█", filled) + strings.Repeat("░", width-filled) + " "
}

func describeProgress(p backup.Progress, elapsed time.Duration) string {
	var parts []string
	done, known := share(p)
	if known {
		parts = append(parts, fmt.Sprintf("%d%%", int(done*100)))
	}
	if p.Bytes > 0 || len(parts) == 0 {
		parts = append(parts, text.Bytes(uint64(p.Bytes)), text.Bytes(uint64(float64(p.Bytes)/elapsed.Seconds()))+"/s")
	}
	if done > 0 {
		parts = append(parts, text.Seconds(elapsed.Seconds()*(1-done)/done)+" left")
	}
	if p.Rows > 0 {
		parts = append(parts, text.Count(int(p.Rows), "row", "rows"))
	}
	if p.Step != "" {
		parts = append(parts, text.Plain(p.Step))
	}
	return strings.Join(parts, ", ")
}

// ShowListing shows the progress of reading a location's manifests, for a command that has no display yet.
func ShowListing(cmd *cobra.Command, repo *backup.Repository) (stop func()) {
	display := ShowProgress(cmd)
	repo.OnList = display.Report
	return display.Stop
}
