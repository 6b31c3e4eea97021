package objstore

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// globalHost is Amazon's endpoint for a client that does not know the bucket's region.
const globalHost = "s3.amazonaws.com"

var amazonRegion = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-\d+$`)

// endpoint says how requests reach an S3 server.
type endpoint struct {
	url           *url.URL
	schemeAssumed bool   // the user gave none
	region        string // for signatures; empty: ask the server
	dualStack     bool
	addressing    minio.BucketLookupType
}

// findEndpoint chooses the server as the AWS tools do. given is the value of --endpoint.
func findEndpoint(given string, p profile) (endpoint, error) {
	e := endpoint{
		region:    p.region(),
		dualStack: strings.EqualFold(cmp.Or(p.settings["s3.use_dualstack_endpoint"], p.setting("use_dualstack_endpoint")), "true"),
	}
	switch p.settings["s3.addressing_style"] {
	case "path":
		e.addressing = minio.BucketLookupPath
	case "virtual":
		e.addressing = minio.BucketLookupDNS
	}
	configured := cmp.Or(strings.TrimSpace(given), p.configuredEndpoint("s3"))
	if configured == "" {
		host, err := amazonS3Host(e.region, p.enabled("use_fips_endpoint"), e.dualStack)
		e.url = &url.URL{Scheme: "https", Host: host}
		return e, err
	}

	e.schemeAssumed = !strings.Contains(configured, "://")
	if e.schemeAssumed {
		configured = "https://" + configured
	}
	u, err := url.Parse(configured)
	if err != nil || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Scheme != "http" && u.Scheme != "https" {
		return e, errors.New("the S3 endpoint must be a URL without a path, a query or a user, such as https://s3.example.com:9000")
	}
	e.url = u
	e.dualStack = strings.Contains(u.Host, ".dualstack.")
	if region := s3utils.GetRegionFromURL(*u); amazonRegion.MatchString(region) {
		e.region = region // such a server accepts no other
	}
	return e, nil
}

// configuredEndpoint returns the URL that is configured for a service, "s3" or "sts", or "".
func (p profile) configuredEndpoint(service string) string {
	if p.enabled("ignore_configured_endpoint_urls") {
		return ""
	}
	return cmp.Or(
		os.Getenv("AWS_ENDPOINT_URL_"+strings.ToUpper(service)),
		os.Getenv("AWS_ENDPOINT_URL"),
		p.services[service+".endpoint_url"],
		p.settings["endpoint_url"],
	)
}

func amazonS3Host(region string, fips, dualStack bool) (string, error) {
	switch {
	case region == "" && fips:
		return "", errors.New("a FIPS endpoint needs a region: set AWS_REGION")
	case region == "":
		return globalHost, nil
	case !amazonRegion.MatchString(region):
		return "", fmt.Errorf("%q is not a region of Amazon: set AWS_REGION to one such as eu-west-1, or name another server with --endpoint", region)
	}
	host := "s3"
	if fips {
		host += "-fips"
	}
	if dualStack {
		host += ".dualstack"
	}
	return host + "." + amazonDomain(region), nil
}

// stsEndpoint is where a web identity token is exchanged for credentials.
func (p profile) stsEndpoint() string {
	configured, region := p.configuredEndpoint("sts"), p.region()
	switch {
	case configured != "" && !strings.Contains(configured, "://"):
		return "https://" + configured
	case configured != "":
		return configured
	case !amazonRegion.MatchString(region):
		return credentials.DefaultSTSRoleEndpoint
	case p.enabled("use_fips_endpoint") && !strings.HasPrefix(region, "us-gov-"): // there, the usual one is FIPS
		return "https://sts-fips." + amazonDomain(region)
	}
	return "https://sts." + amazonDomain(region)
}

// amazonDomain is the part of a host's name that follows the service.
func amazonDomain(region string) string {
	switch {
	case strings.HasPrefix(region, "cn-"):
		return region + ".amazonaws.com.cn"
	case strings.HasPrefix(region, "eusc-"):
		return region + ".amazonaws.eu"
	case strings.HasPrefix(region, "us-iso-"):
		return region + ".c2s.ic.gov"
	case strings.HasPrefix(region, "us-isob-"):
		return region + ".sc2s.sgov.gov"
	}
	return region + ".amazonaws.com"
}

// newClient returns a client that sends the requests for a bucket to this endpoint.
func (e endpoint) newClient(bucket string, creds *credentials.Credentials, transport http.RoundTripper) (*minio.Core, error) {
	client, err := minio.NewCore(e.url.Host, &minio.Options{
		Creds:        creds,
		Secure:       e.url.Scheme == "https",
		Transport:    transport,
		Region:       e.region,
		BucketLookup: e.addressing,
		// s3Store.retry does the waiting. These attempts follow a redirect to the bucket's
		// region, and keep one failed page from restarting a long listing.
		MaxRetries: 2,
	})
	if err != nil {
		return nil, fmt.Errorf("S3 endpoint %s: %w", e.url, err)
	}
	// minio-go replaces each host of Amazon by one from its own table. That is the dual-stack
	// host, which bypasses private DNS, and for a region that the table lacks, that of us-east-1.
	// Its setting for transfer acceleration fixes the host, but refuses a bucket with a dot.
	client.SetS3EnableDualstack(e.dualStack)
	regional := e.url.Hostname() != globalHost && !s3utils.IsAmazonExpressRegionalEndpoint(*e.url)
	if regional && !strings.Contains(bucket, ".") {
		client.SetS3TransferAccelerate(e.url.Host)
	}
	return client, nil
}
