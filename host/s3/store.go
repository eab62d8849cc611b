package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // Content-MD5 is the checksum that all stores know
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/logging"

	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// S3 expects a client to repeat a request after 500 or 503, with growing pauses.
	maxAttempts = 6
	maxBackoff  = 3 * time.Second
	// answerWait bounds the silence after one attempt was sent.
	answerWait = 20 * time.Second
	// requestWait bounds a request with all its attempts. Each MiB of the object adds waitPerMiB.
	requestWait = 45 * time.Second
	waitPerMiB  = 30 * time.Second
)

// Driver returns the value for embed.Config.S3. Its type is private, and may change.
func Driver() bucket.Driver { return open }

// store implements bucket.Store.
type store struct {
	client     *s3.Client
	transport  *http.Transport
	at         files.BucketURL
	encryption bucket.Encryption
}

func open(ctx context.Context, at files.BucketURL, encryption bucket.Encryption) (bucket.Store, error) {
	cfg, err := config.LoadDefaultConfig(ctx, config.WithLogger(logging.Nop{}))
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "the AWS_ variables or AWS's configuration files can't be used")
	}
	// The SDK's own client has AWS_CA_BUNDLE, but no way to close its connections.
	base, ok := cfg.HTTPClient.(*awshttp.BuildableClient)
	if !ok {
		base = awshttp.NewBuildableClient()
	}
	s := &store{transport: base.GetTransport(), at: at, encryption: encryption}
	s.transport.ResponseHeaderTimeout = answerWait
	s.client = s3.NewFromConfig(cfg, s.configure)
	return s, nil
}

func (s *store) configure(o *s3.Options) {
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	o.HTTPClient = &http.Client{Transport: s.transport, CheckRedirect: noRedirect}
	o.Credentials = quietCredentials{o.Credentials}
	o.Region = cmp.Or(o.Region, "us-east-1")
	// Other stores than AWS's often lack a host name for each bucket, and the SDK's newer checksums.
	o.UsePathStyle = o.BaseEndpoint != nil
	o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
	o.Retryer = retry.NewStandard(func(r *retry.StandardOptions) {
		r.MaxAttempts, r.MaxBackoff, r.RateLimiter = maxAttempts, maxBackoff, ratelimit.None
	})
}

func bound(ctx context.Context, size int64) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, requestWait+time.Duration(size>>20)*waitPerMiB, errTooSlow)
}

// Put implements bucket.Store.
func (s *store) Put(ctx context.Context, key string, data []byte) error {
	ctx, cancel := bound(ctx, int64(len(data)))
	defer cancel()
	sum := md5.Sum(data) //nolint:gosec // as at the import
	in := &s3.PutObjectInput{
		Bucket: &s.at.Bucket, Key: new(s.at.Prefix + key), Body: bytes.NewReader(data),
		ContentMD5: new(base64.StdEncoding.EncodeToString(sum[:])), ServerSideEncryption: types.ServerSideEncryption(s.encryption.Kind),
	}
	if s.encryption.KMSKey != "" {
		in.SSEKMSKeyId = &s.encryption.KMSKey
	}
	_, err := s.client.PutObject(ctx, in)
	return s.explain(ctx, "write to", err)
}

// Get implements bucket.Store.
func (s *store) Get(ctx context.Context, o bucket.Object) ([]byte, error) {
	ctx, cancel := bound(ctx, o.Size)
	defer cancel()
	for attempt := 1; ; attempt++ { // The SDK doesn't repeat a request whose answer breaks off.
		out, err := s.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.at.Bucket, Key: new(s.at.Prefix + o.Key)})
		if err != nil {
			return nil, s.explain(ctx, "read from", err)
		}
		data := make([]byte, o.Size)
		_, err = io.ReadFull(out.Body, data)
		_ = out.Body.Close() // it was only read
		if err == nil || attempt == maxAttempts {
			return data, s.explain(ctx, "read from", err)
		}
	}
}

// List implements bucket.Store. A page has at most 1,000 keys, and only IsTruncated tells whether more follow.
func (s *store) List(ctx context.Context, folder string, use func(bucket.Object) error) error {
	for token := (*string)(nil); ; {
		page, err := s.page(ctx, folder, token)
		if err != nil {
			return err
		}
		for _, o := range page.Contents {
			if err := use(s.objectOf(o)); err != nil {
				return err
			}
		}
		if !aws.ToBool(page.IsTruncated) {
			return nil
		}
		// The SDK's paginator would end here without an error, and a part of the backups would pass for all.
		if next := aws.ToString(page.NextContinuationToken); next == "" || next == aws.ToString(token) {
			return errdefs.New(errdefs.Protocol, "list %s: the store cuts the list short, and names no next page", s.at)
		}
		token = page.NextContinuationToken
	}
}

// objectOf doesn't take GLACIER_IR for archived, since such an object can be read at once.
func (s *store) objectOf(o types.Object) bucket.Object {
	return bucket.Object{
		Key: strings.TrimPrefix(aws.ToString(o.Key), s.at.Prefix), Size: max(0, aws.ToInt64(o.Size)),
		IsArchived: o.StorageClass == types.ObjectStorageClassGlacier || o.StorageClass == types.ObjectStorageClassDeepArchive,
	}
}

func (s *store) page(ctx context.Context, folder string, token *string) (*s3.ListObjectsV2Output, error) {
	ctx, cancel := bound(ctx, 0)
	defer cancel()
	page, err := s.client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &s.at.Bucket, Prefix: new(s.at.Prefix + folder), ContinuationToken: token})
	return page, s.explain(ctx, "list", err)
}

// Delete implements bucket.Store.
func (s *store) Delete(ctx context.Context, key string) error {
	ctx, cancel := bound(ctx, 0)
	defer cancel()
	_, err := s.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.at.Bucket, Key: new(s.at.Prefix + key)})
	if codeOf(err) == "NoSuchKey" { // S3 itself answers with success.
		return nil
	}
	return s.explain(ctx, "delete from", err)
}

// Close implements bucket.Store.
func (s *store) Close() { s.transport.CloseIdleConnections() }
