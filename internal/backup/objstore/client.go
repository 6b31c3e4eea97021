package objstore

import (
	"context"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// connect makes the client. Its requests are plain enough for servers other than Amazon's.
func (s *s3Store) connect(options S3Options) error {
	if err := cleanVariables(); err != nil {
		return err
	}
	profile, err := readProfile()
	if err != nil && needsProfile(options) {
		return err
	}
	transport, err := newTransport(profile.setting("ca_bundle"))
	if err != nil {
		return err
	}
	cfg, err := loadConfig(profile)
	if err != nil {
		return CredentialsError{err}
	}
	s.transport = &checkedTransport{next: transport, contact: defaultPatience.contact}
	s.credentials = cfg.Credentials.(*aws.CredentialsCache) // the SDK puts every source into one
	s.client = s3.NewFromConfig(cfg, func(o *s3.Options) {
		s.endpoint, err = chooseEndpoint(o, options.Endpoint, profile)
		o.Credentials = aws.CredentialsProviderFunc(s.retrieveCredentials)
		o.HTTPClient = &http.Client{
			Transport:     s.transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}
		o.Retryer, o.RetryMaxAttempts = aws.NopRetryer{}, 0 // s3Store.retry gives each call its own
		// Many servers refuse the SDK's checksums, or store their framing as data. Put sends an MD5.
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
		o.ContinueHeaderThresholdBytes = -1
		o.APIOptions = append(o.APIOptions, simplifyRequests)
	})
	return err
}

// simplifyRequests leaves out what the SDK adds and S3 does not need: a parameter that names the
// operation, a signed Accept-Encoding, which proxies rewrite, and a second hash of an upload.
func simplifyRequests(stack *middleware.Stack) error {
	if stack.ID() == "PutObject" {
		if err := v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware(stack); err != nil {
			return err
		}
	}
	simplify := func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (middleware.FinalizeOutput, middleware.Metadata, error) {
		request := in.Request.(*smithyhttp.Request)
		query := request.URL.Query()
		query.Del("x-id")
		request.URL.RawQuery = query.Encode()
		request.Header.Del("Accept-Encoding")
		return next.HandleFinalize(ctx, in)
	}
	return stack.Finalize.Insert(middleware.FinalizeMiddlewareFunc("Simplify", simplify), "Signing", middleware.Before)
}

// inRegion is an option for a call. It prefers the region that the server has named to the configured one.
func (s *s3Store) inRegion(o *s3.Options) {
	if region := s.transport.region.Load(); region != nil {
		o.Region = *region
	}
}
