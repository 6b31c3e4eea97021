package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/literal"
	"github.com/dunlindb/dunlin/internal/node"
)

// Value is the effective value of one setting.
type Value struct {
	Key string `json:"key"`
	// Text is the value in its canonical spelling. For a secret that is set, it is "(hidden)".
	Text string `json:"value"`
	// Given is the value as it was typed, if that differs from Text: 50% for 8GiB.
	Given string `json:"given,omitempty"`
	// Reason says why an automatic value is what it is.
	Reason string `json:"reason,omitempty"`
	Origin
	// Overrides are the places of lower precedence that set it too.
	Overrides []Origin `json:"overrides,omitempty"`
}

// Origin is where a value came from.
type Origin struct {
	Source string `json:"source"`         // flag, environment, file or default
	Name   string `json:"from,omitempty"` // of the flag, variable or file
}

// String names the origin for messages.
func (o Origin) String() string {
	if o.Source == "file" {
		return o.Name
	}
	return strings.TrimSpace(o.Source + " " + o.Name)
}

// Load reads the file that --config names (if any), the environment (given as
// "KEY=value" lines) and the flags, and validates the result. Errors name the
// setting's key and where its value came from.
func Load(flags *pflag.FlagSet, environ []string) (Config, error) {
	c, _, err := Explain(flags, environ)
	return c, err
}

// Explain is Load that also lists every setting, with its value and its origin.
func Explain(flags *pflag.FlagSet, environ []string) (Config, []Value, error) {
	in, err := readInputs(flags, environ)
	if err != nil {
		return Config{}, nil, err
	}
	c := Default()
	var values []Value
	var errs []error
	for _, s := range settings() {
		value, err := in.apply(s, &c)
		errs = append(errs, err)
		values = append(values, value)
	}
	// Validation would repeat these errors, or report others that follow from them.
	if err := errors.Join(errs...); err != nil {
		return Config{}, nil, err
	}
	c.keepFormerNames(in.file)
	c.Node.InsecureInDoubt = c.Node.Insecure && in.mayBeForClients(values)
	if err := c.checkLiterals(); err != nil {
		return Config{}, nil, withOrigins(err, values)
	}
	if err := c.Validate(); err != nil {
		return Config{}, nil, withOrigins(err, values)
	}
	return c, values, nil
}

// inputs are the three places in which a setting can be given.
type inputs struct {
	flags   *pflag.FlagSet
	environ []string
	path    string // empty: no file was given
	file    *viper.Viper
}

func readInputs(flags *pflag.FlagSet, environ []string) (inputs, error) {
	path, err := flags.GetString("config")
	if err != nil {
		return inputs{}, fmt.Errorf("config: %w", err)
	}
	if err := literal.CheckSource(path); err != nil {
		return inputs{}, fmt.Errorf("config: the file is %q, which %w", path, err)
	}
	in := inputs{flags: flags, environ: environ, path: path, file: viper.New()}
	if path != "" {
		in.file, err = readFile(path)
	}
	return in, errors.Join(err, unknownEnvironment(environ))
}

// mayBeForClients reports whether insecure comes from the environment, and that also has a client's login.
// Clients read that variable too, and take it for leave to send their password without TLS.
func (in inputs) mayBeForClients(values []Value) bool {
	isFromEnvironment := func(v Value) bool { return v.Key == "insecure" && v.Source == "environment" }
	isLogin := func(line string) bool {
		name, value, _ := strings.Cut(line, "=")
		return name == client.UserVariable && value != ""
	}
	return slices.ContainsFunc(values, isFromEnvironment) && slices.ContainsFunc(in.environ, isLogin)
}

// apply assigns to c what the inputs give for a setting.
func (in inputs) apply(s setting, c *Config) (Value, error) {
	text, origins, err := in.lookup(s)
	if err != nil {
		return Value{}, err
	}
	if len(origins) == 0 && s.kind != kindMemory {
		return Value{Key: s.key, Text: s.unset, Origin: Origin{Source: "default"}}, nil
	}
	if len(origins) == 0 { // this default is not a constant
		text, origins = s.unset, []Origin{{Source: "default"}}
	}
	if err := s.assign(c, text); err != nil {
		return Value{}, fmt.Errorf("config: %s (%s) is %q: %w", s.key, origins[0], text, err)
	}
	value := Value{Key: s.key, Text: s.render(c), Origin: origins[0], Overrides: origins[1:]}
	switch {
	case s.secret && text != "":
		value.Text = "(hidden)"
	case text != value.Text:
		value.Given = text
	}
	if s.kind == kindMemory {
		value.Reason = c.budgetReason
	}
	return value, nil
}

// lookup returns the places that give a setting, by falling precedence, and its text in the first.
func (in inputs) lookup(s setting) (text string, origins []Origin, err error) {
	found := func(value string, origin Origin) {
		if len(origins) == 0 {
			text = value
		}
		origins = append(origins, origin)
	}
	if f := in.flags.Lookup(s.flag()); f != nil && f.Changed {
		found(f.Value.String(), Origin{"flag", "--" + s.flag()})
	}
	for _, line := range in.environ {
		if name, value, _ := strings.Cut(line, "="); name == s.environment() {
			found(value, Origin{"environment", name})
		}
	}
	value, set, err := fileValue(in.file, s)
	if err != nil && len(origins) == 0 {
		return "", nil, fmt.Errorf("config: %s (%s) %w", s.key, in.path, err)
	}
	if set {
		found(value, Origin{"file", in.path})
	}
	return text, origins, nil
}

// withOrigins adds to each of the joined errors of a validation where the value was given.
func withOrigins(err error, values []Value) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		var errs []error
		for _, err := range joined.Unwrap() {
			errs = append(errs, withOrigins(err, values))
		}
		return errors.Join(errs...)
	}
	if bad, ok := errors.AsType[*node.FieldError](err); ok {
		i := slices.IndexFunc(values, func(v Value) bool { return v.Key == bad.Field })
		if i >= 0 && values[i].Name != "" {
			return fmt.Errorf("config: %w (%s)", err, values[i].Origin)
		}
	}
	return fmt.Errorf("config: %w", err)
}

// ofKubernetes finds variables that every pod has of a Service whose name begins with
// dunlin, such as DUNLIN_SERVICE_HOST=10.96.0.7 and DUNLIN_PORT=tcp://10.96.0.7:7480.
var ofKubernetes = regexp.MustCompile(`^[A-Z0-9_]+_(SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)=|PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?=|PORT=[a-z]+://)`)

// unknownEnvironment refuses DUNLIN_ variables that no setting has: a
// misspelt one would otherwise be ignored in silence.
func unknownEnvironment(environ []string) error {
	known := map[string]bool{client.UserVariable: true, client.PasswordVariable: true, client.CAVariable: true, client.NodeVariable: true}
	for _, s := range settings() {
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
