package panics

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The files in a data directory. There are only two, so a crash loop cannot fill the disk.
const (
	// lastCrashFile has the trace of the latest crash that a start has found.
	lastCrashFile = "crash.log"
	// nextCrashFile is empty until the runtime writes to it, as the process dies.
	nextCrashFile = "crash.new"
)

const (
	// traceBytesMax limits a kept trace. A signal dumps all goroutines, but the one at fault comes first.
	traceBytesMax = 4 << 20
	causeBytesMax = 200
)

// Crash describes how an earlier process of a node has ended.
type Crash struct {
	Time  time.Time
	Cause string // the first line of the trace
	File  string // that has the trace
}

// RecordCrashes keeps the trace that the last process has left in a data directory, if any, and passes
// setOutput the file for the next one. The caller must hold the directory's lock.
func RecordCrashes(dir string, setOutput func(*os.File) error) error {
	next := filepath.Join(dir, nextCrashFile)
	if info, err := os.Stat(next); err == nil && info.Size() > 0 {
		if err := keepTrace(next, info); err != nil {
			return err
		}
	}
	file, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer file.Close() // debug.SetCrashOutput duplicates the descriptor
	return setOutput(file)
}

// keepTrace makes a trace the last crash. It needs no free disk space.
func keepTrace(path string, info fs.FileInfo) error {
	if info.Size() > traceBytesMax {
		// The modification time is the time of the crash.
		if err := errors.Join(os.Truncate(path, traceBytesMax), os.Chtimes(path, time.Time{}, info.ModTime())); err != nil {
			return err
		}
	}
	return os.Rename(path, filepath.Join(filepath.Dir(path), lastCrashFile))
}

// LastCrash returns the latest crash that RecordCrashes has kept in a data directory, or nil.
func LastCrash(dir string) (*Crash, error) {
	file, err := os.Open(filepath.Join(dir, lastCrashFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	head, err := io.ReadAll(io.LimitReader(file, causeBytesMax))
	if err != nil {
		return nil, err
	}
	return &Crash{Time: info.ModTime(), Cause: firstLine(string(head)), File: file.Name()}, nil
}

// firstLine shortens a trace or a panic's value for a report.
func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return strings.ToValidUTF8(line[:min(len(line), causeBytesMax)], "")
}
