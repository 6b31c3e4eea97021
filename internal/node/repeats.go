package node

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"
)

const (
	// repeatAfter is how long a line is left out after one like it.
	repeatAfter = 10 * time.Second
	// repeatsMax bounds the lines that are remembered, but for one of each message.
	repeatsMax = 1024
)

// limitRepeats keeps a log readable while something fails again and again: of lines that
// are alike it lets one through in a while, which says how many were left out before it.
// Lines are alike if level, message and first attribute are equal, so whoever logs puts
// first what tells two troubles apart, such as the peer, and simply logs. Errors do not
// count, since their text may change each time.
func limitRepeats(h slog.Handler) slog.Handler {
	return &repeatLimiter{Handler: h, seen: &repeats{last: map[likeness]repeat{}}}
}

// repeatLimiter is the handler; those that are derived from it share what was seen.
type repeatLimiter struct {
	slog.Handler
	seen *repeats
}

// likeness is what alike lines have in common.
type likeness struct {
	level          slog.Level
	message, first string
}

type repeat struct {
	at      time.Time // of the last line that was let through
	leftOut int       // since
}

type repeats struct {
	mu   sync.Mutex // guards last
	last map[likeness]repeat
}

// Handle passes a line on, or leaves it out.
func (l *repeatLimiter) Handle(ctx context.Context, line slog.Record) error {
	like := likeness{level: line.Level, message: line.Message}
	line.Attrs(func(a slog.Attr) bool {
		if _, isError := a.Value.Any().(error); !isError {
			like.first = a.Value.String()
		}
		return false
	})
	leftOut, passes := l.seen.pass(like, time.Now())
	if !passes {
		return nil
	}
	if leftOut > 0 {
		line = line.Clone()
		line.AddAttrs(slog.Int("left_out", leftOut))
	}
	return l.Handler.Handle(ctx, line)
}

// pass decides on a line, and returns how many like it were left out before.
func (r *repeats) pass(like likeness, now time.Time) (leftOut int, passes bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, seen := r.last[like]; !seen && len(r.last) >= repeatsMax {
		r.forget(now)
		if len(r.last) >= repeatsMax { // a flood: first attributes tell nothing apart any more
			like.first = ""
		}
	}
	old, seen := r.last[like]
	if seen && now.Sub(old.at) < repeatAfter {
		old.leftOut++
		r.last[like] = old
		return 0, false
	}
	r.last[like] = repeat{at: now}
	return old.leftOut, true
}

// forget removes what has not come again.
func (r *repeats) forget(now time.Time) {
	maps.DeleteFunc(r.last, func(_ likeness, old repeat) bool { return now.Sub(old.at) >= repeatAfter })
}

// WithAttrs implements slog.Handler.
func (l *repeatLimiter) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &repeatLimiter{Handler: l.Handler.WithAttrs(attrs), seen: l.seen}
}

// WithGroup implements slog.Handler.
func (l *repeatLimiter) WithGroup(name string) slog.Handler {
	return &repeatLimiter{Handler: l.Handler.WithGroup(name), seen: l.seen}
}
