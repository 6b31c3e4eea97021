package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/viper"
	"go.yaml.in/yaml/v3"
)

// scalar is a value in the settings file.
type scalar struct {
	text string // as it was typed
	// resolved is the value after YAML has given it a type: 8 for 010, 1.1 for 1.10, 16 for 0x10.
	resolved string
}

// readFile reads a YAML file and refuses keys that no setting has.
func readFile(path string) (*viper.Viper, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("config: read %s: %w", path, err)
	}
	v, err := parseFile(path, content)
	return v, hideToken(err, content)
}

var (
	tokenLine = regexp.MustCompile(`(?i)join_token\b\W*.*`)
	longWord  = regexp.MustCompile(`[\w-]{16,}`)
)

// hideToken removes the join token from an error about a file. A token that YAML takes for
// something else, as it does in braces or after a *, is quoted as an unknown key or anchor.
func hideToken(err error, content []byte) error {
	if err == nil {
		return nil
	}
	message := err.Error()
	for _, word := range longWord.FindAllString(string(tokenLine.Find(content)), -1) {
		message = strings.NewReplacer(word, "(hidden)", strings.ToLower(word), "(hidden)").Replace(message)
	}
	return errors.New(message)
}

func parseFile(path string, content []byte) (*viper.Viper, error) {
	values, err := parseYAML(content)
	if err != nil {
		return nil, fmt.Errorf("config: read %s: %w%s", path, err, syntaxHint(content))
	}
	v := viper.New()
	if err := v.MergeConfigMap(values); err != nil {
		return nil, fmt.Errorf("config: read %s: %w", path, err)
	}
	if unknown := unknownKeys(v); len(unknown) > 0 {
		return nil, fmt.Errorf("config: %s: unknown %s; dunlin.example.yaml and \"dunlin config show\" list all keys", path, strings.Join(unknown, ", "))
	}
	return v, nil
}

// syntaxHint names what copying from a page or an editor leaves in a file, where it is hard to see
// and YAML's own message does not say.
func syntaxHint(content []byte) string {
	for i, line := range strings.Split(string(content), "\n") {
		line, _, _ = strings.Cut(line, "#")
		switch text := strings.TrimLeft(line, " "); {
		case strings.HasPrefix(text, "\t") && strings.TrimSpace(text) != "":
			return fmt.Sprintf("; line %d is indented with a tab: use spaces", i+1)
		case strings.Contains(text, "\u00a0"):
			return fmt.Sprintf("; line %d has a non-breaking space: replace it with a plain one", i+1)
		case strings.HasPrefix(text, "```"):
			return fmt.Sprintf("; line %d is a Markdown fence: remove it", i+1)
		}
	}
	return ""
}

func unknownKeys(v *viper.Viper) []string {
	known, groups := map[string]bool{}, map[string]bool{}
	for _, s := range settings() {
		known[s.key] = true
		if group, _, nested := strings.Cut(s.key, "."); nested {
			groups[group] = true
		}
	}
	var unknown []string
	for _, key := range v.AllKeys() {
		emptyGroup := groups[key] && v.Get(key) == nil // its settings are all commented out
		if !known[key] && !emptyGroup {
			unknown = append(unknown, key)
		}
	}
	slices.Sort(unknown)
	return unknown
}

// parseYAML returns the settings of a file as nested maps whose leaves are scalars, lists or
// nil. Viper's own decoder would turn names that look like numbers or dates into those.
func parseYAML(content []byte) (map[string]any, error) {
	root, err := onlyDocument(content)
	if root == nil || err != nil {
		return map[string]any{}, err
	}
	// Decoding refuses aliases that contain themselves or expand without limit, which the walk
	// below would follow.
	if err := root.Decode(new(any)); err != nil {
		return nil, err
	}
	if root.Kind != yaml.MappingNode {
		return nil, fmt.Errorf("line %d: expected settings such as \"zone: a\"", root.Line)
	}
	return convertGroup(root, "", map[string]int{})
}

// onlyDocument returns the one document of a file that is not empty, or nil.
func onlyDocument(content []byte) (*yaml.Node, error) {
	var root *yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(content))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		switch {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, err
		case len(document.Content) == 0 || isNull(document.Content[0]):
		case root != nil:
			return nil, fmt.Errorf("line %d: a second YAML document begins: remove the \"---\", and keep all settings in one", document.Line)
		default:
			root = document.Content[0]
		}
	}
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

// convertGroup converts a mapping. Keys are not case-sensitive, and may be written with dots, so
// YAML alone does not notice a setting that is given twice: lines has the line of each so far.
func convertGroup(n *yaml.Node, prefix string, lines map[string]int) (map[string]any, error) {
	var entries map[string]yaml.Node
	if err := n.Decode(&entries); err != nil {
		return nil, err
	}
	group := map[string]any{}
	for name, entry := range entries {
		name = strings.ToLower(name)
		key := prefix + name
		if first, twice := lines[key]; twice {
			return nil, fmt.Errorf("%s is given twice, in lines %d and %d: keep one", key, min(first, entry.Line), max(first, entry.Line))
		}
		lines[key] = entry.Line
		value, err := convert(&entry, key, lines)
		if err != nil {
			return nil, err
		}
		group[name] = value
	}
	return group, nil
}

func convert(n *yaml.Node, key string, lines map[string]int) (any, error) {
	switch {
	case n.Kind == yaml.AliasNode:
		return convert(n.Alias, key, lines)
	case n.Kind == yaml.MappingNode:
		return convertGroup(n, key+".", lines)
	case n.Kind == yaml.SequenceNode:
		return convertList(n, key, lines)
	case isNull(n):
		return nil, nil
	}
	var resolved any
	if err := n.Decode(&resolved); err != nil {
		return nil, err
	}
	if text, isText := resolved.(string); isText {
		return scalar{text: text, resolved: text}, nil
	}
	return scalar{text: n.Value, resolved: fmt.Sprint(resolved)}, nil
}

func convertList(n *yaml.Node, key string, lines map[string]int) ([]string, error) {
	list := []string{}
	for _, element := range n.Content {
		value, err := convert(element, key, lines)
		if err != nil {
			return nil, err
		}
		switch value := value.(type) {
		case nil:
		case scalar:
			list = append(list, value.text)
		default:
			return nil, fmt.Errorf("line %d: the elements of %s must be plain values: put this one in quotes", element.Line, key)
		}
	}
	return list, nil
}

// fileValue returns the text of a setting in the file.
func fileValue(v *viper.Viper, s setting) (text string, set bool, err error) {
	switch value := v.Get(s.key).(type) {
	case nil:
		return "", false, nil
	case scalar:
		decimal := strings.Trim(value.text, "0123456789") == ""
		if s.kind == kindText || s.kind == kindList || decimal {
			return value.text, true, nil
		}
		return value.resolved, true, nil // YAML's other spellings of numbers, such as 1_000
	case []string:
		if s.kind != kindList {
			return "", false, errors.New("is a list: give one value")
		}
		return strings.Join(value, ","), true, nil
	}
	return "", false, errors.New("is a group of settings: give a value")
}

// keepFormerNames lets a node go on that release 0.2 has set up from the same file. That release
// took the resolved value of a name, so "zone: 010" made a member of zone 8.
func (c *Config) keepFormerNames(v *viper.Viper) {
	former := func(key, configured string) string {
		value, _ := v.Get(key).(scalar)
		if value.text != configured || value.resolved == configured {
			return ""
		}
		return value.resolved
	}
	c.Node.FormerZone = former("zone", c.Node.Zone)
	c.Node.FormerDatacenter = former("datacenter", c.Node.Datacenter)
	if dir := former("data_dir", c.Node.DataDir); exists(dir) && !exists(c.Node.DataDir) {
		c.Warnings = append(c.Warnings, fmt.Sprintf("data_dir is %q, but this node's data is in %q, so that directory is used: set data_dir to it, in quotes", c.Node.DataDir, dir))
		c.Node.DataDir = dir
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
