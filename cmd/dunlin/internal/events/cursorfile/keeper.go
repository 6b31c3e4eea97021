package cursorfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// The bounds of the pause between two looks at a pipe that is not empty.
const pollMin, pollMax = time.Millisecond, 100 * time.Millisecond

var errConsumerGone = errors.New("the consumer has closed the pipe")

// Keeper decides when a watermark is saved.
type Keeper struct {
	path      string
	selection string
	saved     string // what the file holds
	idle      time.Duration
	sync      func(*os.File) error // tests watch the syncs

	// The output is one of these, or else a terminal, where printed events are safe.
	file, pipe *os.File

	printed bool      // events were printed since the last watermark
	pending string    // a watermark whose events the consumer may still be working on
	readAt  time.Time // when the consumer read the last of those
}

// Open reads a cursor file, which need not exist, for a tail that writes to out. selection is one
// line that says which events the tail selects. The last events that a consumer has read count as
// processed after idle; with 0, only when it reads later ones.
func Open(path, selection string, out io.Writer, idle time.Duration) (*Keeper, error) {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target // a rename would replace the link
	}
	saved, err := load(path, selection)
	if err != nil {
		return nil, err
	}
	k := &Keeper{path: path, selection: selection, saved: saved, idle: idle, sync: (*os.File).Sync}
	f, ok := out.(*os.File)
	if !ok {
		return k, nil
	}
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, err
	case info.Mode().IsRegular():
		k.file = f
	case info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0:
		k.pipe = f
	}
	return k, nil
}

// Saved returns the cursor in the file; empty: there is none yet.
func (k *Keeper) Saved() string { return k.saved }

// Printing must be called before each event. start is where the tail has begun: it is saved first if
// the file has no cursor, because the same command line may mean a later time after a crash.
func (k *Keeper) Printing(start string) error {
	k.printed = true
	if k.saved != "" {
		return nil
	}
	return k.save(start)
}

// Mark must be called for each watermark, after the events before it were written to the output.
func (k *Keeper) Mark(ctx context.Context, watermark string) error {
	printed := k.printed
	k.printed = false
	if k.pipe != nil {
		return k.markPipe(ctx, watermark, printed)
	}
	if k.file != nil && printed {
		if err := k.sync(k.file); err != nil {
			return err
		}
	}
	return k.save(watermark)
}

func (k *Keeper) markPipe(ctx context.Context, watermark string, printed bool) error {
	if err := k.awaitEmpty(ctx); err != nil {
		return err
	}
	earlier := k.pending
	switch {
	case printed:
		k.pending, k.readAt = watermark, time.Now()
		return k.save(earlier)
	case earlier == "" || k.idle > 0 && time.Since(k.readAt) >= k.idle:
		k.pending = ""
		return k.save(watermark)
	}
	k.pending = watermark
	return nil
}

// awaitEmpty returns when the consumer has read all that is in the pipe, and is still there.
func (k *Keeper) awaitEmpty(ctx context.Context) error {
	for looks := 0; ; looks++ {
		unread, closed, err := inspect(k.pipe)
		switch {
		case err != nil:
			return fmt.Errorf("inspect the pipe: %w", err)
		case closed:
			return errConsumerGone
		case unread == 0:
			return nil
		}
		if err := conc.Sleep(ctx, conc.Backoff(pollMin, pollMax, looks)); err != nil {
			return err
		}
	}
}

func (k *Keeper) save(cursor string) error {
	if cursor == "" || cursor == k.saved {
		return nil
	}
	if err := store(k.path, cursor, k.selection, k.sync); err != nil {
		return fmt.Errorf("save the cursor in %s: %w", k.path, err)
	}
	k.saved = cursor
	return nil
}
