package objstore

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"
)

// profile is what the AWS configuration file says beside credentials, which minio-go reads itself.
type profile struct {
	name     string
	region   string
	endpoint string
	roleARN  string
}

// readProfile reads the profile that AWS_PROFILE names. Without the file, it has only its name.
func readProfile() profile {
	p := profile{name: cmp.Or(os.Getenv("AWS_PROFILE"), "default")}
	home, _ := os.UserHomeDir() // without one there is no file
	file, err := ini.LoadSources(ini.LoadOptions{AllowNestedValues: true}, cmp.Or(os.Getenv("AWS_CONFIG_FILE"), filepath.Join(home, ".aws", "config")))
	if err != nil {
		return p
	}
	section := file.Section("profile " + p.name)
	if p.name == "default" && file.HasSection("default") {
		section = file.Section("default")
	}
	p.region = section.Key("region").String()
	p.endpoint = section.Key("endpoint_url").String()
	p.roleARN = section.Key("role_arn").String()
	return p
}

const howToGiveCredentials = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE"

// findCredentials looks where the AWS tools do: variables, the profile, then the role of the
// pod, container or instance. minio-go's own chain would go on anonymously when all fail, and
// the user would see only "access denied".
func findCredentials(p profile) (*credentials.Credentials, error) {
	fromVariables := credentials.NewEnvAWS()
	value, _ := fromVariables.GetWithContext(nil) // reading variables does not fail
	switch {
	case value.AccessKeyID != "" && value.SecretAccessKey != "":
		return fromVariables, nil
	case value.AccessKeyID != "" || value.SecretAccessKey != "":
		return nil, errors.New("incomplete S3 credentials: set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case p.roleARN != "":
		return nil, fmt.Errorf(`the AWS profile %q assumes a role, which Dunlin cannot do: run eval "$(aws configure export-credentials --format env)" first`, p.name)
	}

	fromProfile := credentials.NewFileAWSCredentials("", p.name)
	value, err := fromProfile.GetWithContext(nil)
	if err == nil && value.AccessKeyID != "" {
		return fromProfile, nil
	}
	if os.Getenv("AWS_PROFILE") != "" {
		return nil, fmt.Errorf("no S3 credentials in the profile %q that AWS_PROFILE names: %v", p.name, cmp.Or(err, errors.New("it has no keys")))
	}
	return roleCredentials()
}

func roleCredentials() (*credentials.Credentials, error) {
	// The metadata service is never behind a proxy, and outside a cloud nothing answers there.
	transport := &http.Transport{DialContext: (&net.Dialer{Timeout: 2 * time.Second}).DialContext}
	role := &credentials.IAM{Client: &http.Client{Transport: transport, Timeout: 10 * time.Second}}
	switch {
	case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		transport.Proxy = http.ProxyFromEnvironment
		role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
	case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") != "", os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
	case strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "true"):
		return nil, errors.New("no S3 credentials: " + howToGiveCredentials)
	default:
		role.Endpoint = strings.TrimSuffix(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/")
	}
	fromRole := credentials.New(role)
	if _, err := fromRole.GetWithContext(nil); err != nil {
		return nil, fmt.Errorf("no S3 credentials: %s (looking for a role failed: %v)", howToGiveCredentials, err)
	}
	return fromRole, nil
}
