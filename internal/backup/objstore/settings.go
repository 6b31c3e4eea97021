package objstore

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// cleanVariables removes the line ends and spaces that Secrets and environment files leave around
// values, and the variables that are empty. The SDK reads the environment itself, and takes both literally.
func cleanVariables() error {
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		trimmed := strings.TrimSpace(value)
		isKey := slices.Contains([]string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"}, name)
		var err error
		switch {
		case !strings.HasPrefix(name, "AWS_"):
		case isKey && strings.ContainsFunc(trimmed, unicode.IsControl):
			return fmt.Errorf("%s contains a line break or another control character: set it to one line", name)
		case trimmed == "":
			err = os.Unsetenv(name)
		case trimmed != value:
			err = os.Setenv(name, trimmed)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// firstVariable returns the value of a variable, or else of another name for it.
func firstVariable(name, other string) string {
	if value := os.Getenv(name); value != "" {
		return value
	}
	return os.Getenv(other)
}

// profile is a look into the AWS files for what the SDK passes over: the settings under "s3", and
// mistakes after which it would use another server or identity than the files name.
type profile struct {
	name                    string
	named                   bool // by a variable
	configFile, secretsFile string
	// settings has a nested setting under a name such as s3.addressing_style.
	settings map[string]string
}

// readProfile reads the profile that AWS_PROFILE names, or the default one. With an error, it
// returns the part that it could read.
func readProfile() (profile, error) {
	home, _ := os.UserHomeDir() // without one there is no file
	usualConfig, usualSecrets := filepath.Join(home, ".aws", "config"), filepath.Join(home, ".aws", "credentials")
	name := firstVariable("AWS_PROFILE", "AWS_DEFAULT_PROFILE")
	p := profile{
		name: cmp.Or(name, "default"), named: name != "", settings: map[string]string{},
		configFile:  cmp.Or(os.Getenv("AWS_CONFIG_FILE"), usualConfig),
		secretsFile: cmp.Or(os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), usualSecrets),
	}
	config, configErr := readSections(p.configFile)
	secrets, secretsErr := readSections(p.secretsFile)
	if p.name == "default" {
		maps.Copy(p.settings, config["default"])
	}
	maps.Copy(p.settings, config["profile "+p.name])
	maps.Copy(p.settings, secrets[p.name])
	if services := p.settings["services"]; services != "" && config["services "+services] == nil {
		return p, fmt.Errorf("the AWS profile %q takes its endpoints from [services %s], which the configuration file lacks: add that section", p.name, services)
	}
	return p, cmp.Or(configErr, secretsErr)
}

// readSections takes a file that cannot be opened for empty, as the AWS tools do.
func readSections(path string) (map[string]map[string]string, error) {
	text, _ := os.ReadFile(path)
	if bytes.HasPrefix(text, []byte("\ufeff")) { // the SDK would skip the line with the mark
		return nil, fmt.Errorf("%s begins with a byte order mark: save it as plain UTF-8", path)
	}
	sections := map[string]map[string]string{}
	section, parent := map[string]string{}, ""
	for line := range strings.Lines(string(text)) {
		trimmed := strings.TrimSpace(comment.ReplaceAllString(line, ""))
		name := strings.ToLower(settingName.FindString(trimmed))
		value := unquote(strings.TrimSpace(trimmed[len(name):]))
		name = strings.TrimRight(name, " \t=:")
		title, _, closed := strings.Cut(strings.TrimPrefix(trimmed, "["), "]")
		switch indented := line[0] == ' ' || line[0] == '\t'; {
		case trimmed == "":
		case trimmed[0] == '[' && closed:
			title = strings.Join(strings.Fields(title), " ")
			if sections[title] == nil {
				sections[title] = map[string]string{}
			}
			section, parent = sections[title], ""
		case name == "": // the line is not quoted, since it may hold a secret
			return sections, fmt.Errorf("%s has a line that is neither [SECTION] nor NAME = VALUE: correct it", path)
		case indented:
			section[parent+name] = value
		case value == "":
			parent = name + "."
		default:
			section[name], parent = value, ""
		}
	}
	return sections, nil
}

// unquote removes quotes that enclose a whole value. Those of a command's words stay.
func unquote(value string) string {
	for _, quote := range []string{`"`, `'`} {
		if parts := strings.Split(value, quote); len(parts) == 3 && parts[0] == "" && parts[2] == "" {
			return parts[1]
		}
	}
	return value
}

var (
	comment     = regexp.MustCompile(`(^|\s)[#;].*`)
	settingName = regexp.MustCompile(`^[\w. \t-]+[=:]`)
)

// needsProfile reports whether the server or the keys are left to the AWS files.
func needsProfile(o S3Options) bool {
	hasEndpoint := o.Endpoint != "" || firstVariable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL") != ""
	return !hasEndpoint || os.Getenv("AWS_ACCESS_KEY_ID") == ""
}

// setting returns a setting such as ca_bundle from its variable, AWS_CA_BUNDLE, or else from the profile.
func (p profile) setting(name string) string {
	return cmp.Or(os.Getenv("AWS_"+strings.ToUpper(name)), p.settings[name])
}
