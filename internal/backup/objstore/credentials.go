package objstore

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/ssocreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"
	"github.com/mattn/go-shellwords"

	"github.com/dunlindb/dunlin/internal/process/resolver"
)

const howToGiveCredentials = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE"

// credentialsTimeout limits one request for credentials. The SDK hides the caller's deadline from it.
const credentialsTimeout = 10 * time.Second

// loadConfig has the SDK read the variables and the profile. It also fetches the credentials once,
// so that a command without any ends before it has begun.
func loadConfig(p profile) (aws.Config, error) {
	source, err := p.credentialSource()
	if err != nil {
		return aws.Config{}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), defaultPatience.total)
	defer cancel()
	options := p.loadOptions()
	if source != "" { // else the SDK would prefer a pod's web identity
		options = append(options, config.WithSharedConfigProfile(p.name))
	}
	if source == "credential_process" {
		options = append(options, config.WithCredentialsProvider(processProvider(p.settings[source])))
	}
	cfg, err := config.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return cfg, fmt.Errorf("correct the AWS variables or the profile %q: %v", p.name, err)
	}
	// The SDK takes an sso_session without an account for a source of credentials. It serves only for tokens.
	if source == "" && aws.IsCredentialsProvider(cfg.Credentials, (*ssocreds.Provider)(nil)) {
		withoutProfile, err := config.LoadDefaultConfig(ctx, append(options, config.WithSharedConfigFiles([]string{}))...)
		if err != nil {
			return cfg, fmt.Errorf("correct the AWS variables: %v", err)
		}
		cfg.Credentials = withoutProfile.Credentials
	}
	_, err = cfg.Credentials.Retrieve(ctx)
	response, responded := responseOf(err)
	switch {
	case err == nil, responded && isTemporary(response): // a busy service exists, and the first request will wait for it
		return cfg, nil
	case source != "":
		return cfg, fmt.Errorf("no S3 credentials from %s in the AWS profile %q: %v", source, p.name, withoutSecrets(err))
	}
	return cfg, fmt.Errorf("no S3 credentials: %s (looking for a role failed: %v)", howToGiveCredentials, err)
}

// processProvider runs a credential_process. Left to itself, the SDK would need a shell, which Dunlin's
// image lacks, and would drop the first and last quote of `"my program" "my argument"`.
func processProvider(line string) *processcreds.Provider {
	if _, err := exec.LookPath("sh"); err == nil {
		return processcreds.NewProvider(line)
	}
	command := func(ctx context.Context) (*exec.Cmd, error) { return commandWithoutShell(ctx, line) }
	return processcreds.NewProviderCommand(processcreds.NewCommandBuilderFunc(command))
}

// commandWithoutShell reads quotes and variables as a shell does, and refuses what only a shell can
// run. Its errors do not quote the line, which may hold a secret.
func commandWithoutShell(ctx context.Context, line string) (*exec.Cmd, error) {
	parser := shellwords.Parser{ParseEnv: true, ParseComment: true}
	variables, words, err := parser.ParseWithEnvs(line)
	stoppedAtOperator := parser.Position >= 0
	if err != nil || stoppedAtOperator || len(words) == 0 {
		return nil, errors.New("there is no shell, so give one program with its arguments, and close all quotes")
	}
	command := exec.CommandContext(ctx, words[0], words[1:]...)
	command.Env = append(os.Environ(), variables...)
	command.Stderr = os.Stderr
	return command, nil
}

// credentialSource names the setting by which the profile gives the credentials; empty: it does not.
// It refuses settings after which the SDK would go on to the machine's role, which is another identity.
func (p profile) credentialSource() (string, error) {
	id := firstVariable("AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY")
	secret := firstVariable("AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY")
	sources := []string{"role_arn", "aws_access_key_id", "sso_role_name", "sso_account_id", "login_session", "credential_process"}
	found := slices.IndexFunc(sources, func(name string) bool { return p.settings[name] != "" })
	switch {
	case id != "" && secret != "":
		return "", nil
	case id != "" || secret != "":
		return "", errors.New("incomplete S3 credentials: set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case (p.settings["aws_access_key_id"] == "") != (p.settings["aws_secret_access_key"] == ""):
		return "", fmt.Errorf("incomplete S3 credentials in the AWS profile %q: set both aws_access_key_id and aws_secret_access_key", p.name)
	case found >= 0:
		return sources[found], nil
	case p.named:
		return "", fmt.Errorf("no S3 credentials in the profile %q that AWS_PROFILE names: check that the AWS files have that profile", p.name)
	}
	return "", nil
}

// loadOptions say how to reach the services that issue credentials.
func (p profile) loadOptions() []func(*config.LoadOptions) error {
	client := awshttp.NewBuildableClient().WithTimeout(credentialsTimeout).WithTransportOptions(func(t *http.Transport) {
		t.Proxy = proxyUnlessMetadata
		t.DialContext = resolver.System.Dialer(t.DialContext)
		if p.setting("ca_bundle") != "" { // it may be meant for a private S3 server alone, so the SDK adds it to these
			t.TLSClientConfig.RootCAs, _ = x509.SystemCertPool() // without them, only the bundle counts
		}
	})
	return []func(*config.LoadOptions) error{
		config.WithSharedConfigFiles([]string{p.configFile}),
		config.WithSharedCredentialsFiles([]string{p.secretsFile}),
		config.WithDefaultRegion(noRegion),
		config.WithLogger(logging.Nop{}),
		config.WithHTTPClient(client),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) {
			if c, ok := o.Client.(*sts.Client); ok {
				o.Client = sts.New(c.Options(), p.chooseSTS)
			}
		}),
		config.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) {
			if c, ok := o.Client.(*sts.Client); ok {
				o.Client = sts.New(c.Options(), p.chooseSTS)
			}
		}),
		config.WithRetryer(func() aws.Retryer { // the long waits are those of s3Store.retry
			return retry.AddWithMaxBackoffDelay(retry.NewStandard(), defaultPatience.firstPause)
		}),
	}
}

// chooseSTS applies the endpoint for all services. The SDK makes its client for STS before it has
// read that setting, and would send a private server's token to Amazon.
func (p profile) chooseSTS(o *sts.Options) {
	forAll := p.setting("endpoint_url")
	configured := cmp.Or(aws.ToString(o.BaseEndpoint), forAll)
	if configured == "" || strings.EqualFold(p.setting("ignore_configured_endpoint_urls"), "true") {
		return
	}
	o.BaseEndpoint = aws.String(withScheme(configured))
	o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateDisabled
	o.EndpointOptions.UseFIPSEndpoint = aws.FIPSEndpointStateDisabled
}

// proxyUnlessMetadata keeps the credentials of an instance or container from a proxy.
func proxyUnlessMetadata(request *http.Request) (*url.URL, error) {
	host := request.URL.Hostname()
	if net.ParseIP(host).IsLinkLocalUnicast() || strings.HasPrefix(host, "fd00:ec2:") {
		return nil, nil
	}
	return http.ProxyFromEnvironment(request)
}

// renewalError is a failure to get credentials from their source. It does not wrap
// its cause, so that a response of that source cannot pass for one of S3.
type renewalError struct{ cause error }

func (e *renewalError) Error() string {
	return "cannot renew the S3 credentials: " + withoutSecrets(e.cause)
}

// withoutSecrets leaves out the output of a credential_process, which the SDK quotes if it is malformed.
func withoutSecrets(err error) string {
	if failed, ok := errors.AsType[*processcreds.ProviderError](err); ok && errors.Unwrap(failed.Err) != nil {
		return "the process or its JSON is faulty: " + errors.Unwrap(failed.Err).Error()
	}
	return err.Error()
}

// retrieveCredentials is the client's aws.CredentialsProvider.
func (s *s3Store) retrieveCredentials(ctx context.Context) (aws.Credentials, error) {
	value, err := s.credentials.Retrieve(ctx)
	if err != nil {
		return value, &renewalError{err}
	}
	return value, nil
}

// expireCredentials makes the next request fetch new credentials, and reports whether their source has any.
func (s *s3Store) expireCredentials(ctx context.Context) bool {
	value, err := s.credentials.Retrieve(ctx)
	s.credentials.Invalidate()
	return err != nil || value.CanExpire
}
