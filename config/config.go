package config

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/node"
)

// Config is what `dunlin serve` runs with.
type Config struct {
	Node node.Config
	Log  Log
	// Warnings are about settings that were accepted but should be changed.
	Warnings []string
}

// Log chooses what is logged, and how.
type Log struct {
	Level     string // debug, info, warn, error
	Format    string // text, json
	AuditFile string // empty: with the rest
}

// Default returns the settings of a node that is told nothing.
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

// Logger makes the logger that the configuration asks for. The configuration
// must be valid.
func (l Log) Logger(out io.Writer) *slog.Logger {
	level, err := l.level()
	if err != nil {
		level = slog.LevelInfo
	}
	opts := &slog.HandlerOptions{Level: level}
	if l.Format == "json" {
		return slog.New(slog.NewJSONHandler(out, opts))
	}
	return slog.New(slog.NewTextHandler(out, opts))
}

// Audit makes the logger of the audit log, which no level silences.
func (l Log) Audit(out io.Writer) (*slog.Logger, error) {
	l.Level = "info"
	if l.AuditFile == "" {
		return l.Logger(out), nil
	}
	file := auditFile{l.AuditFile, out}
	if err := file.append(nil); err != nil {
		return nil, fmt.Errorf("config: log.audit_file: %w", err)
	}
	return l.Logger(file), nil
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
		if s.kind == kindBool {
			flags.Bool(s.flag(), s.unset == "true", usage)
			continue
		}
		flags.String(s.flag(), s.unset, usage)
	}
	for _, s := range retiredSettings() {
		flags.String(s.flag(), "", "Has no effect: "+s.help+".")
	}
}

// Load reads the file that --config names (if any), the environment (given as
// "KEY=value" lines) and the flags, and validates the result. Errors name the
// setting's key and where its value came from.
func Load(flags *pflag.FlagSet, environ []string) (Config, error) {
	v := viper.New()
	path, err := flags.GetString("config")
	if err != nil {
		return Config{}, fmt.Errorf("config: %w", err)
	}
	if path != "" {
		if v, err = readFile(path); err != nil {
			return Config{}, err
		}
	}
	if err := unknownEnvironment(environ); err != nil {
		return Config{}, err
	}
	c := Default()
	for _, s := range acceptedSettings() {
		text, source, err := lookup(v, flags, environ, path, s)
		if err != nil {
			return Config{}, err
		}
		if source == "" {
			continue
		}
		if s.field == nil {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s (%s) has no effect: %s", s.key, source, s.help))
			continue
		}
		if err := s.assign(&c, text); err != nil {
			return Config{}, fmt.Errorf("config: %s (%s) is %q: %w", s.key, source, text, err)
		}
	}
	c.keepFormerNames(v)
	if err := c.Validate(); err != nil {
		return Config{}, fmt.Errorf("config: %w", err)
	}
	return c, nil
}

// ofKubernetes finds variables that every pod has of a Service whose name begins with
// dunlin, such as DUNLIN_SERVICE_HOST=10.96.0.7 and DUNLIN_PORT=tcp://10.96.0.7:7480.
var ofKubernetes = regexp.MustCompile(`^[A-Z0-9_]+_(SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)=|PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?=|PORT=[a-z]+://)`)

// unknownEnvironment refuses DUNLIN_ variables that no setting has: a
// misspelt one would otherwise be ignored in silence.
func unknownEnvironment(environ []string) error {
	known := map[string]bool{client.UserVariable: true, client.PasswordVariable: true, client.CAVariable: true, client.NodeVariable: true}
	for _, s := range acceptedSettings() {
		known[s.environment()] = true
	}
	for _, line := range environ {
		name, _, _ := strings.Cut(line, "=")
		if strings.HasPrefix(name, "DUNLIN_") && !known[name] && !ofKubernetes.MatchString(line) {
			return fmt.Errorf("config: environment variable %s is not a setting; `dunlin serve --help` lists them", name)
		}
	}
	return nil
}

// lookup finds a setting's text and says where it came from; source is empty
// when nobody set it.
func lookup(v *viper.Viper, flags *pflag.FlagSet, environ []string, path string, s setting) (text, source string, err error) {
	if f := flags.Lookup(s.flag()); f != nil && f.Changed {
		return f.Value.String(), "flag --" + s.flag(), nil
	}
	for _, line := range environ {
		if name, value, _ := strings.Cut(line, "="); name == s.environment() {
			return value, "environment " + name, nil
		}
	}
	text, set, err := fileValue(v, s)
	if err != nil {
		return "", "", fmt.Errorf("config: %s (%s) %w", s.key, path, err)
	}
	if !set {
		return "", "", nil
	}
	return text, path, nil
}
