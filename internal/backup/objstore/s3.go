package objstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// S3Options say how to reach a bucket. Everything else comes from the AWS_* variables.
type S3Options struct {
	// Endpoint is the server's URL. The default is AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, the
	// profile's endpoint_url, or Amazon's.
	Endpoint string
}

const (
	// s3Timeout limits one operation with its retries. It lets a pack through at 30 kB/s.
	s3Timeout = 10 * time.Minute
	// contactTimeout limits the wait for a server's first response. Silence from the start is more
	// likely a wrong endpoint or a firewall than a slow server.
	contactTimeout = 15 * time.Second
)

type s3Store struct {
	client *minio.Core
	bucket string
	prefix string // empty, or with a slash at its end

	contactTimeout time.Duration
	responded      atomic.Bool
}

func openS3(location string, options S3Options) (Store, error) {
	bucket, prefix, _ := strings.Cut(location, "/")
	if err := s3utils.CheckValidBucketName(bucket); err != nil || strings.Contains(bucket, ":") {
		return nil, fmt.Errorf("%q is not a bucket's name: write s3://bucket/path, and give the server with --endpoint", bucket)
	}
	if prefix = strings.Trim(path.Clean("/"+prefix), "/"); prefix != "" {
		prefix += "/"
	}
	profile := readProfile()
	server, err := parseEndpoint(cmp.Or(options.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), profile.endpoint, "https://s3.amazonaws.com"))
	if err != nil {
		return nil, err
	}
	transport, err := newTransport(server.Scheme == "https")
	if err != nil {
		return nil, err
	}
	creds, err := findCredentials(profile)
	if err != nil {
		return nil, CredentialsError{err}
	}
	client, err := minio.NewCore(server.Host, &minio.Options{
		Creds:     creds,
		Secure:    server.Scheme == "https",
		Transport: transport,
		Region:    cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), profile.region),
	})
	if err != nil {
		return nil, fmt.Errorf("S3 endpoint %s: %w", server, err)
	}
	return &s3Store{client: client, bucket: bucket, prefix: prefix, contactTimeout: contactTimeout}, nil
}

func parseEndpoint(endpoint string) (*url.URL, error) {
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.User != nil || strings.Trim(u.Path, "/") != "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("the S3 endpoint must be a URL without a path or a user, such as https://s3.example.com:9000")
	}
	return u, nil
}

func newTransport(secure bool) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(secure)
	bundle := os.Getenv("AWS_CA_BUNDLE")
	if err != nil || !secure || bundle == "" {
		return transport, err
	}
	certificates, err := os.ReadFile(bundle)
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
	}
	transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(certificates) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %s has no certificate in PEM form", bundle)
	}
	return transport, nil
}

func (s *s3Store) String() string { return strings.TrimSuffix("s3://"+s.bucket+"/"+s.prefix, "/") }

// Put sends one request, so that no multipart upload can be left behind. The server checks the MD5.
func (s *s3Store) Put(ctx context.Context, name string, data []byte) error {
	ctx, cancel := context.WithTimeout(ctx, s3Timeout)
	defer cancel()
	options := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, DisableContentSha256: true}
	_, err := s.client.Client.PutObject(ctx, s.bucket, s.prefix+name, bytes.NewReader(data), int64(len(data)), options)
	return s.explain("write", name, err)
}

func (s *s3Store) Get(ctx context.Context, name string) ([]byte, error) {
	return s.get(ctx, name, minio.GetObjectOptions{})
}

func (s *s3Store) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+length-1); err != nil {
		return nil, s.explain("read", name, err)
	}
	data, err := s.get(ctx, name, options)
	if err == nil && int64(len(data)) < length {
		return nil, s.explain("read", name, ErrShort)
	}
	return data, err
}

// get repeats a request whose body breaks off. The client library retries only up to the headers.
func (s *s3Store) get(ctx context.Context, name string, options minio.GetObjectOptions) ([]byte, error) {
	const attempts = 3
	ctx, cancel := context.WithTimeout(ctx, s3Timeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		body, info, _, err := s.client.GetObject(ctx, s.bucket, s.prefix+name, options)
		if err != nil {
			return nil, s.explain("read", name, err)
		}
		data := bytes.NewBuffer(make([]byte, 0, min(max(info.Size, 0), 64<<20)+bytes.MinRead))
		_, err = io.Copy(data, body)
		_ = body.Close() // it was only read
		if err == nil || attempt == attempts {
			return data.Bytes(), s.explain("read", name, err)
		}
	}
}

func (s *s3Store) List(ctx context.Context, folder string) ([]Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, s3Timeout)
	defer cancel()
	ctx, stop := s.awaitContact(ctx) // every command begins with a listing
	defer stop()
	prefix := s.prefix
	if folder != "" {
		prefix += folder + "/"
	}
	var entries []Entry
	for object := range s.client.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: prefix}) {
		if object.Err != nil {
			return nil, s.explain("list", folder, cmp.Or(context.Cause(ctx), object.Err))
		}
		name, isFolder := strings.CutSuffix(strings.TrimPrefix(object.Key, prefix), "/")
		if name != "" { // some tools make an object for the folder itself
			entries = append(entries, Entry{Name: name, Size: object.Size, Folder: isFolder})
		}
	}
	// The iterator ends without an error when the context does. A partial listing must never
	// pass for a whole one, since prune deletes what no listed backup needs.
	if err := context.Cause(ctx); err != nil {
		return nil, s.explain("list", folder, err)
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries, nil
}

// awaitContact returns a context that ends early if the server has never responded.
func (s *s3Store) awaitContact(ctx context.Context) (_ context.Context, stop func()) {
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotFirstResponseByte: func() { s.responded.Store(true) }})
	ctx, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(s.contactTimeout, func() {
		if !s.responded.Load() {
			cancel(fmt.Errorf("no response from %s for %s: check --endpoint and the network", s.client.EndpointURL(), s.contactTimeout))
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

func (s *s3Store) Delete(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, s3Timeout)
	defer cancel()
	err := s.explain("delete", name, s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{}))
	if errors.Is(err, ErrNotExist) {
		return nil
	}
	return err
}

// explain names the operation, and adds what to do about the errors that an operator can fix.
func (s *s3Store) explain(operation, name string, err error) error {
	if err == nil {
		return nil
	}
	server := s.client.EndpointURL()
	response := minio.ToErrorResponse(err)
	switch {
	case response.Code == minio.NoSuchKey:
		err = ErrNotExist
	case response.Code == "InvalidRange":
		err = ErrShort
	case response.Code == minio.NoSuchBucket:
		err = fmt.Errorf("the bucket %q does not exist at %s: check its name and --endpoint, or create it", s.bucket, server)
	case response.Code == "InvalidAccessKeyId", response.Code == "SignatureDoesNotMatch", response.Code == "ExpiredToken":
		err = fmt.Errorf("%s refuses the credentials (%s): check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or AWS_PROFILE", server, response.Code)
	case response.Code == minio.AccessDenied:
		err = fmt.Errorf("access denied by %s: check the bucket's name, and that the credentials may %s there", server, operation)
	case response.Code == "AuthorizationHeaderMalformed", response.Code == "PermanentRedirect", response.StatusCode == http.StatusMovedPermanently:
		err = fmt.Errorf("%w: set AWS_REGION to the bucket's region", err)
	case response.Code == "InvalidObjectState":
		err = fmt.Errorf("%w: the object is archived; keep backups in a storage class that can be read at once", err)
	case errors.As(err, new(x509.UnknownAuthorityError)):
		err = fmt.Errorf("%v: set AWS_CA_BUNDLE to a file with the certificate of the server's CA", err)
	case errors.Is(err, http.ErrSchemeMismatch):
		err = fmt.Errorf("%s does not use TLS: give the endpoint as http://%s", server, server.Host)
	case errors.As(err, new(*url.Error)) && !errors.Is(err, context.Canceled):
		// Not wrapped: the command's advice for a refused connection is about nodes.
		err = fmt.Errorf("cannot reach the S3 server: %v: check --endpoint and the network", err)
	}
	return fmt.Errorf("%s %s: %w", operation, strings.TrimSuffix(s.String()+"/"+name, "/"), err)
}
