package config

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// keyLogLevel is the one setting that changes without a restart.
const keyLogLevel = "log.level"

// Reloader applies changes of the settings file to a running node.
type Reloader struct {
	flags   *pflag.FlagSet
	environ []string
	started Config

	level  slog.LevelVar
	logger *slog.Logger
	report *slog.Logger // no level silences it: the operator has asked for the reload
}

// NewReloader returns the Reloader of a node that starts with c, which Load has made of flags and
// environ. The node's log goes to out.
func NewReloader(c Config, flags *pflag.FlagSet, environ []string, out io.Writer) *Reloader {
	r := &Reloader{flags: flags, environ: environ, started: c}
	r.level.Set(c.Log.levelOrInfo())
	r.logger = c.Log.loggerAt(&r.level, out)
	r.report = c.Log.loggerAt(slog.LevelInfo, out)
	return r
}

// Logger returns the node's logger, whose level follows each reload.
func (r *Reloader) Logger() *slog.Logger { return r.logger }

// Reload reads the settings again, applies the log level, and logs the outcome. If any setting is
// invalid, none is applied.
func (r *Reloader) Reload() {
	r.reopen()
	c, values, err := r.read()
	if err != nil {
		r.report.Error("could not reload the configuration: the node keeps its settings", "error", err)
		return
	}
	r.level.Set(c.Log.levelOrInfo())
	level := values[slices.IndexFunc(values, func(v Value) bool { return v.Key == keyLogLevel })]
	r.report.Info("configuration reloaded", "log_level", level.Text, "from", level.Origin.String())
	if overridden := overriddenInFile(values); len(overridden) > 0 {
		r.report.Info("flags or variables override these settings of the file", "settings", strings.Join(overridden, ","))
	}
	if changed := needRestart(r.started, c); len(changed) > 0 {
		r.report.Warn("these changed settings take effect only after a restart", "settings", strings.Join(changed, ","))
	}
}

// reopen creates the audit file anew if it was rotated. The node does not keep that file, the
// certificate or the join token open, so nothing else is left to do but to say if one is unusable.
func (r *Reloader) reopen() {
	if err := r.started.Log.createAuditFile(); err != nil {
		r.report.Warn("could not open the audit file: its lines go to this log", "error", err)
	}
	if err := r.started.Node.CheckFiles(); err != nil {
		r.report.Warn("a file that the settings name cannot be used", "error", err)
	}
}

func (r *Reloader) read() (Config, []Value, error) {
	// A pipe would be empty by now, or block.
	path, _ := r.flags.GetString("config")
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return Config{}, nil, fmt.Errorf("config: %s is not a regular file, and cannot be read again", path)
	}
	return Explain(r.flags, r.environ)
}

// needRestart returns the keys whose values differ from those that the node started with.
func needRestart(started, current Config) (keys []string) {
	for _, s := range settings() {
		if s.key != keyLogLevel && s.render(&started) != s.render(&current) {
			keys = append(keys, s.key)
		}
	}
	return keys
}

// overriddenInFile returns the keys that an edit of the file cannot change.
func overriddenInFile(values []Value) (keys []string) {
	for _, v := range values {
		if slices.ContainsFunc(v.Overrides, func(o Origin) bool { return o.Source == "file" }) {
			keys = append(keys, v.Key)
		}
	}
	return keys
}
