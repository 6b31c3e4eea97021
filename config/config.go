package config

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/node"
)

// Config is what `dunlin serve` runs with.
type Config struct {
	Node node.Config
	Log  Log
	// Warnings are about settings that were accepted but should be changed.
	Warnings []string

	budgetReason string // why the automatic memory budget has its size; empty: the budget was given
}

// Log chooses what is logged, and how.
type Log struct {
	Level     string // debug, info, warn, error
	Format    string // text, json
	AuditFile string // empty: with the rest
}

// Default returns the settings of a node that is told nothing. They do not depend on the machine:
// the memory budget is the least automatic one, which Load raises.
func Default() Config {
	return Config{Node: node.DefaultConfig(), Log: Log{Level: "info", Format: "text"}}
}

// Validate reports every bad setting, each with its key.
func (c Config) Validate() error {
	var errs []error
	if _, err := c.Log.level(); err != nil {
		errs = append(errs, err)
	}
	if c.Log.Format != "text" && c.Log.Format != "json" {
		errs = append(errs, &node.FieldError{Field: "log.format", Reason: fmt.Sprintf("is %q: give text or json", c.Log.Format)})
	}
	return errors.Join(append(errs, c.Node.Validate())...)
}

func (l Log) level() (slog.Level, error) {
	var level slog.Level
	if err := level.UnmarshalText([]byte(l.Level)); err != nil {
		return 0, &node.FieldError{Field: "log.level", Reason: fmt.Sprintf("is %q: give debug, info, warn or error", l.Level)}
	}
	return level, nil
}

func (l Log) levelOrInfo() slog.Level {
	level, err := l.level()
	if err != nil {
		return slog.LevelInfo
	}
	return level
}

func (l Log) loggerAt(level slog.Leveler, out io.Writer) *slog.Logger {
	opts := &slog.HandlerOptions{Level: level}
	if l.Format == "json" {
		return slog.New(slog.NewJSONHandler(jsonLines{out}, opts))
	}
	opts.ReplaceAttr = plainError
	return slog.New(slog.NewTextHandler(out, opts))
}

// jsonLines escapes U+0085, which slog leaves as it is. Each write is one line.
type jsonLines struct{ out io.Writer }

func (w jsonLines) Write(line []byte) (int, error) {
	if _, err := w.out.Write(event.EscapeSeparators(slices.Clip(line), 0)); err != nil {
		return 0, err
	}
	return len(line), nil
}

// plainError logs only an error's text. The text handler formats with %+v, which adds the stack
// trace that each of Pebble's errors carries.
func plainError(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() != slog.KindAny {
		return a
	}
	if err, ok := a.Value.Any().(error); ok {
		return slog.String(a.Key, fmt.Sprint(err))
	}
	return a
}

// Audit makes the logger of the audit log, which no level silences.
func (l Log) Audit(out io.Writer) (*slog.Logger, error) {
	if err := l.createAuditFile(); err != nil {
		return nil, fmt.Errorf("config: log.audit_file: %w", err)
	}
	if l.AuditFile != "" {
		out = auditFile{l.AuditFile, out}
	}
	return l.loggerAt(slog.LevelInfo, out), nil
}

func (l Log) createAuditFile() error {
	if l.AuditFile == "" {
		return nil
	}
	return auditFile{path: l.AuditFile}.append(nil)
}

// auditFile is opened for each line, so that it may be rotated at any time.
type auditFile struct {
	path  string
	spare io.Writer // gets what the file does not take
}

// Write writes a line.
func (a auditFile) Write(line []byte) (int, error) {
	if a.append(line) != nil {
		return a.spare.Write(line)
	}
	return len(line), nil
}

func (a auditFile) append(line []byte) error {
	f, err := os.OpenFile(a.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(line)
	return errors.Join(err, f.Close())
}

// AddFlags adds a flag for every setting, and --config for the file.
func AddFlags(flags *pflag.FlagSet) {
	flags.String("config", "", "YAML file with settings; dunlin.example.yaml lists them all")
	for _, s := range settings() {
		if s.secret {
			continue
		}
		usage := strings.ReplaceAll(s.help, "\n", " ")
		switch s.kind {
		case kindBool:
			flags.Bool(s.flag(), s.unset == "true", usage)
		case kindList:
			flags.Var(new(listFlag), s.flag(), usage)
		default:
			flags.String(s.flag(), s.unset, usage)
		}
	}
}

// listFlag collects the values of a flag that may be repeated. It reads as one string, with commas.
type listFlag []string

func (l *listFlag) String() string { return strings.Join(*l, ",") }
func (l *listFlag) Type() string   { return "string" }

func (l *listFlag) Set(text string) error {
	*l = append(*l, text)
	return nil
}
