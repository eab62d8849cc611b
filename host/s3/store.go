package s3

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5" //nolint:gosec // Content-MD5 is the checksum that all stores know
	"encoding/base64"
	"os"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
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

// Driver returns the value for embed.Config.S3. Its type is private, and may change.
func Driver() bucket.Driver {
	hasAnswered := new(atomic.Bool) // A host opens the store anew for each backup.
	return func(ctx context.Context, at files.BucketURL, options bucket.Options) (bucket.Store, error) {
		return open(ctx, at, options, hasAnswered)
	}
}

// store implements bucket.Store.
type store struct {
	transport

	client      *s3.Client
	at          files.BucketURL
	options     bucket.Options
	key         credentials
	region      atomic.Pointer[string] // for which requests are signed
	hasEndpoint bool                   // the operator has set the store's address
	retryer     aws.Retryer            // knows which errors pass, and the pauses
	maxAttempts int                    // of a request, except during an outage
}

func open(ctx context.Context, at files.BucketURL, options bucket.Options, hasAnswered *atomic.Bool) (bucket.Store, error) {
	cfg, err := loadConfig(ctx)
	if err != nil {
		return nil, errdefs.Wrap(errdefs.InvalidConfig, err, "the AWS_ variables or AWS's configuration files can't be used")
	}
	// The SDK's own client has AWS_CA_BUNDLE, but no way to close its connections.
	base, ok := cfg.HTTPClient.(*awshttp.BuildableClient)
	if !ok {
		base = awshttp.NewBuildableClient()
	}
	s := &store{
		transport: transport{base.GetTransport(), hasAnswered}, at: at, options: options, key: credentials{provider: cfg.Credentials},
		retryer:     retry.NewStandard(func(r *retry.StandardOptions) { r.MaxBackoff = maxBackoff }),
		maxAttempts: cmp.Or(cfg.RetryMaxAttempts, defaultAttempts),
	}
	s.ResponseHeaderTimeout = answerWait
	s.region.Store(&cfg.Region)
	s.client = s3.NewFromConfig(cfg, s.configure)
	return s, nil
}

// loadConfig gives the default region also to the client that assumes a role, unless the operator has set only the
// store's endpoint. That client ignores AWS_ENDPOINT_URL, and with a region it would send the role's token to Amazon.
func loadConfig(ctx context.Context) (aws.Config, error) {
	const defaultRegion = "us-east-1"
	quiet := config.WithLogger(logging.Nop{})
	cfg, err := config.LoadDefaultConfig(ctx, quiet)
	if err != nil || cfg.Region != "" {
		return cfg, err
	}
	hasEndpoint := s3.NewFromConfig(cfg).Options().BaseEndpoint != nil // also by AWS_ENDPOINT_URL_S3 or a profile
	if hasEndpoint && os.Getenv("AWS_ENDPOINT_URL_STS") == "" {
		cfg.Region = defaultRegion
		return cfg, nil
	}
	return config.LoadDefaultConfig(ctx, quiet, config.WithDefaultRegion(defaultRegion))
}

func (s *store) configure(o *s3.Options) {
	s.hasEndpoint = o.BaseEndpoint != nil
	o.HTTPClient, o.Credentials = s.transport, &s.key
	o.APIOptions = append(o.APIOptions, leaveEncodingUnsigned)
	// Other stores than AWS's often lack a host name for each bucket, and the SDK's newer checksums.
	o.UsePathStyle = s.options.Addressing == bucket.InPath || (s.hasEndpoint && s.options.Addressing != bucket.InHostName)
	o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
	o.Retryer, o.RetryMaxAttempts = aws.NopRetryer{}, 0 // request repeats
}

// Put implements bucket.Store.
func (s *store) Put(ctx context.Context, key string, data []byte) error {
	sum := md5.Sum(data) //nolint:gosec // as at the import
	in := &s3.PutObjectInput{
		Bucket: &s.at.Bucket, Key: new(s.at.Prefix + key),
		ContentMD5: new(base64.StdEncoding.EncodeToString(sum[:])), ServerSideEncryption: types.ServerSideEncryption(s.options.Encryption),
	}
	if s.options.KMSKey != "" {
		in.SSEKMSKeyId = &s.options.KMSKey
	}
	return s.request(ctx, writing, int64(len(data)), func(ctx context.Context, inRegion func(*s3.Options)) error {
		in.Body = bytes.NewReader(data)
		_, err := s.client.PutObject(ctx, in, inRegion)
		return err
	})
}

// Get implements bucket.Store.
func (s *store) Get(ctx context.Context, o bucket.Object) (data []byte, err error) {
	err = s.request(ctx, "read from", o.Size, func(ctx context.Context, inRegion func(*s3.Options)) error {
		out, err := s.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.at.Bucket, Key: new(s.at.Prefix + o.Key)}, inRegion)
		if err != nil {
			return err
		}
		data, err = readBody(out.Body, o.Size)
		return err
	})
	return data, err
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

func (s *store) page(ctx context.Context, folder string, token *string) (page *s3.ListObjectsV2Output, err error) {
	in := &s3.ListObjectsV2Input{Bucket: &s.at.Bucket, Prefix: new(s.at.Prefix + folder), ContinuationToken: token}
	err = s.request(ctx, "list", 0, func(ctx context.Context, inRegion func(*s3.Options)) (err error) {
		page, err = s.client.ListObjectsV2(ctx, in, inRegion)
		return err
	})
	return page, err
}

// Delete implements bucket.Store.
func (s *store) Delete(ctx context.Context, key string) error {
	return s.request(ctx, "delete from", 0, func(ctx context.Context, inRegion func(*s3.Options)) error {
		_, err := s.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.at.Bucket, Key: new(s.at.Prefix + key)}, inRegion)
		if codeOf(err) == "NoSuchKey" { // S3 itself answers with success.
			return nil
		}
		return err
	})
}

// Close implements bucket.Store.
func (s *store) Close() { s.CloseIdleConnections() }
