package objstore

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// noRegion stands for a region that is not configured. STS has an endpoint for it.
const noRegion = "aws-global"

var (
	amazonRegion = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-\d+$`)
	// hostsBuckets matches the servers that expect the bucket in the host's name, and not in the path.
	hostsBuckets = regexp.MustCompile(`(^|\.)s3[.-](.*\.)?amazonaws\.com(\.cn)?$|\.aliyuncs\.com$`)
)

// endpoint is the S3 server, for messages.
type endpoint struct {
	name          string
	host          string
	schemeAssumed bool // the user gave none
}

// chooseEndpoint completes the options that the SDK has resolved. given is the value of --endpoint.
func chooseEndpoint(o *s3.Options, given string, p profile) (endpoint, error) {
	if o.Region == noRegion {
		o.Region = "us-east-1" // a server that wants another one names it
	}
	style := p.settings["s3.addressing_style"]
	resolved := aws.ToString(o.BaseEndpoint)
	configured := cmp.Or(strings.TrimSpace(given), resolved)
	if configured == "" || strings.TrimSuffix(withScheme(configured), "/") == "https://s3.amazonaws.com" {
		o.BaseEndpoint, o.UsePathStyle = nil, style == "path"
		if strings.EqualFold(p.settings["s3.use_dualstack_endpoint"], "true") {
			o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled
		}
		if !amazonRegion.MatchString(o.Region) {
			return endpoint{}, fmt.Errorf("%q is not a region of Amazon: set AWS_REGION to one such as eu-west-1, or name another server with --endpoint", o.Region)
		}
		return endpoint{name: "Amazon S3", host: "s3.amazonaws.com"}, nil
	}

	u, err := url.Parse(withScheme(configured))
	if err != nil || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Scheme != "http" && u.Scheme != "https" {
		return endpoint{}, errors.New("the S3 endpoint must be a URL without a path, a query or a user, such as https://s3.example.com:9000")
	}
	o.BaseEndpoint = aws.String(u.Scheme + "://" + u.Host)
	virtual := hostsBuckets.MatchString(u.Hostname()) && !strings.Contains(u.Host, ".elb.")
	o.UsePathStyle = style == "path" || (style != "virtual" && !virtual)
	// These choose among Amazon's hosts, and the SDK refuses them beside an endpoint.
	o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateDisabled
	o.EndpointOptions.UseFIPSEndpoint = aws.FIPSEndpointStateDisabled
	return endpoint{name: u.String(), host: u.Host, schemeAssumed: withScheme(configured) != configured}, nil
}

func withScheme(endpoint string) string {
	if strings.Contains(endpoint, "://") {
		return endpoint
	}
	return "https://" + endpoint
}
