package nospace

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/dunlindb/dunlin/internal/process/diskfault"
)

// Quiet returns a handler that drops the warnings which repeat that the volume has no space.
func (w *Watch) Quiet(next slog.Handler) slog.Handler { return quiet{next, w} }

type quiet struct {
	slog.Handler
	watch *Watch
}

// Handle passes a line on, or drops it. A symptom has the volume measured, so that it cannot come
// before the line that explains it.
func (q quiet) Handle(ctx context.Context, line slog.Record) error {
	if line.Level < slog.LevelWarn {
		return q.Handler.Handle(ctx, line)
	}
	symptom, failedWrite := examine(ctx, line, filepath.Clean(q.watch.dir))
	switch {
	case failedWrite: // the file is gone already, so a measurement may find space
		q.watch.noteLack()
		return nil
	case symptom && (q.watch.inShortage() || q.watch.Check() != nil):
		return nil
	}
	return q.Handler.Handle(ctx, line)
}

// examine reports whether a line is a symptom, and whether it says that a write under the data
// directory has run out of space.
func examine(ctx context.Context, line slog.Record, dir string) (symptom, failedWrite bool) {
	symptom = diskfault.IsSymptom(ctx)
	line.Attrs(func(a slog.Attr) bool {
		if err, ok := a.Value.Any().(error); ok {
			symptom = symptom || lacksSpace(err)
			failedWrite = failedWrite || ranOutOfSpaceUnder(dir, err)
		}
		return true
	})
	return symptom, failedWrite
}

func lacksSpace(err error) bool {
	return errors.Is(err, ErrNoSpace) || errors.Is(err, diskfault.ErrFull) || errors.Is(err, diskfault.ErrNoRoom)
}

// ranOutOfSpaceUnder looks for the path in the text, because not every wrapper of a system call
// makes an fs.PathError. The words around the path do not matter.
func ranOutOfSpaceUnder(dir string, err error) bool {
	return errors.Is(err, syscall.ENOSPC) && strings.Contains(err.Error(), dir)
}

// WithAttrs implements slog.Handler.
func (q quiet) WithAttrs(attrs []slog.Attr) slog.Handler {
	return quiet{q.Handler.WithAttrs(attrs), q.watch}
}

// WithGroup implements slog.Handler.
func (q quiet) WithGroup(name string) slog.Handler { return quiet{q.Handler.WithGroup(name), q.watch} }
