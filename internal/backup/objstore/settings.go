package objstore

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"gopkg.in/ini.v1"
)

// awsVariables are the variables that this package or minio-go reads.
var awsVariables = []string{
	"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY", "AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY", "AWS_SESSION_TOKEN",
	"AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_CA_BUNDLE",
	"AWS_REGION", "AWS_DEFAULT_REGION", "AWS_USE_DUALSTACK_ENDPOINT", "AWS_USE_FIPS_ENDPOINT",
	"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL_STS", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS",
	"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN", "AWS_ROLE_SESSION_NAME",
	"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
	"AWS_CONTAINER_AUTHORIZATION_TOKEN", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
	"AWS_EC2_METADATA_DISABLED", "AWS_EC2_METADATA_SERVICE_ENDPOINT",
}

// trimVariables removes the line ends and spaces that Secrets and environment files leave around
// values. It changes the environment, because minio-go reads several variables there itself.
func trimVariables() error {
	for _, name := range awsVariables {
		value := os.Getenv(name)
		trimmed := strings.TrimSpace(value)
		if strings.ContainsFunc(trimmed, unicode.IsControl) {
			return fmt.Errorf("%s contains a line break or another control character: set it to one line", name)
		}
		if trimmed == value {
			continue
		}
		if err := os.Setenv(name, trimmed); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// profile is what the AWS files say beside credentials, which minio-go reads itself.
type profile struct {
	name  string
	named bool // by a variable
	// settings has a nested setting under a name such as s3.addressing_style.
	settings map[string]string
	services map[string]string // the same, of the section that the setting "services" names
}

// readProfile reads the profile that AWS_PROFILE names, or the default one. With an error, it
// returns the part that it could read.
func readProfile() (profile, error) {
	name := cmp.Or(os.Getenv("AWS_PROFILE"), os.Getenv("AWS_DEFAULT_PROFILE"))
	p := profile{name: cmp.Or(name, "default"), named: name != "", settings: map[string]string{}, services: map[string]string{}}
	config, err := readAWSFile("AWS_CONFIG_FILE", "config")
	if err != nil {
		return p, err
	}
	secrets, err := readAWSFile("AWS_SHARED_CREDENTIALS_FILE", "credentials")
	if err != nil {
		return p, err
	}
	if p.name == "default" {
		addSettings(p.settings, config.Section("default"))
	}
	addSettings(p.settings, config.Section("profile "+p.name))
	addSettings(p.settings, secrets.Section(p.name))

	services := p.settings["services"]
	if services == "" {
		return p, nil
	}
	section, err := config.GetSection("services " + services)
	if err != nil {
		return p, fmt.Errorf("the AWS profile %q takes its endpoints from [services %s], which the configuration file lacks: add that section", p.name, services)
	}
	addSettings(p.services, section)
	return p, nil
}

// needsProfile reports whether the server or the keys are left to the AWS files.
func needsProfile(o S3Options) bool {
	endpoint := cmp.Or(o.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	return endpoint == "" || os.Getenv("AWS_ACCESS_KEY_ID") == ""
}

// readAWSFile reads a file of ~/.aws, or the one that a variable names. As for the AWS tools, a
// file that cannot be opened is empty. One that cannot be parsed may name another server than
// Amazon's, and so is an error.
func readAWSFile(variable, name string) (*ini.File, error) {
	home, _ := os.UserHomeDir() // without one there is no file
	path := cmp.Or(os.Getenv(variable), filepath.Join(home, ".aws", name))
	text, err := os.ReadFile(path)
	if err != nil {
		return ini.Empty(), nil
	}
	file, err := ini.LoadSources(ini.LoadOptions{AllowNestedValues: true}, text)
	if err != nil {
		// The parser's error quotes the line, which may hold a secret.
		return nil, fmt.Errorf("%s has a line that is neither [SECTION] nor NAME = VALUE: correct it", path)
	}
	return file, nil
}

func addSettings(settings map[string]string, section *ini.Section) {
	for _, key := range section.Keys() {
		settings[key.Name()] = key.Value()
		for _, line := range key.NestedValues() {
			name, value, _ := strings.Cut(line, "=")
			settings[key.Name()+"."+strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
}

// setting returns a setting such as ca_bundle from its variable, AWS_CA_BUNDLE, or else from the profile.
func (p profile) setting(name string) string {
	return cmp.Or(os.Getenv("AWS_"+strings.ToUpper(name)), p.settings[name])
}

func (p profile) enabled(name string) bool { return strings.EqualFold(p.setting(name), "true") }

// region is empty if none is configured. The client then asks the server for the bucket's.
func (p profile) region() string {
	region := cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), p.settings["region"])
	if region == "aws-global" {
		return ""
	}
	return region
}
