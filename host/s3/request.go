package s3

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// S3 expects a client to repeat a request after 500 or 503, with growing pauses.
	defaultAttempts = 6
	maxBackoff      = 3 * time.Second
	// outageWait is how long a request is repeated during an outage, however many attempts that takes.
	outageWait = 40 * time.Second
	// answerWait bounds the silence after one attempt was sent.
	answerWait = 20 * time.Second
	// requestWait bounds a request with all its attempts. Each MiB of the object adds waitPerMiB.
	requestWait = 45 * time.Second
	waitPerMiB  = 30 * time.Second
)

// attempt sends a request once, and passes inRegion to the SDK.
type attempt func(ctx context.Context, inRegion func(*s3.Options)) error

// brokenBodyError is the error of a download that has begun.
type brokenBodyError struct{ error }

// RetryableError tells the SDK's retryer that another attempt may succeed.
func (brokenBodyError) RetryableError() bool { return true }

// readBody reads size bytes, and closes body. Its error has io.EOF if the body is whole, but shorter.
func readBody(body io.ReadCloser, size int64) ([]byte, error) {
	defer func() { _ = body.Close() }() // it was only read
	data := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
	if _, err := io.CopyN(data, body, size); err != nil {
		return nil, brokenBodyError{err}
	}
	return data.Bytes(), nil
}

// request repeats send while another attempt may succeed, and explains its last error. size is that of the object.
// The SDK's own loop counts only attempts, and doesn't repeat a download that breaks off.
func (s *store) request(ctx context.Context, action string, size int64, send attempt) error {
	ctx, cancel := context.WithTimeoutCause(ctx, requestWait+time.Duration(size>>20)*waitPerMiB, errTooSlow)
	defer cancel()
	var firstFailure time.Time
	for failures, refusals := 1, 0; ; failures++ {
		err := s.followRegion(ctx, send)
		if err == nil || ctx.Err() != nil {
			return s.explain(ctx, action, err)
		}
		if failures == 1 {
			firstFailure = time.Now()
		}
		if !s.isOutage(err) {
			refusals++
			if refusals >= s.maxAttempts || (!s.key.discardIfRefused(err) && !s.retryer.IsErrorRetryable(err)) {
				return s.explain(ctx, action, err)
			}
		} else if failures >= s.maxAttempts && time.Since(firstFailure) >= outageWait {
			s.hasAnswered.Store(false) // The next backup doesn't wait again for a store that is gone.
			return s.explain(ctx, action, err)
		}
		pause, _ := s.retryer.RetryDelay(failures, err) // fails only without randomness, and then the pause is zero
		if !sleep.For(ctx, pause) {
			return s.explain(ctx, action, ctx.Err())
		}
	}
}

// isOutage reports whether the store is at its address, but out of order. A failed connection to a store that has never
// answered is more likely a wrong address.
func (s *store) isOutage(err error) bool {
	switch statusOf(err) {
	case http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
		http.StatusTooManyRequests:
		return true
	case http.StatusOK: // A listing has broken off.
		return errors.Is(err, io.ErrUnexpectedEOF) || s.retryer.IsErrorRetryable(err)
	}
	if broken, ok := errors.AsType[brokenBodyError](err); ok {
		return !errors.Is(broken.error, io.EOF)
	}
	_, lacksIssuer := errors.AsType[issuerDownError](err)
	return (isUnanswered(err) || lacksIssuer) && s.hasAnswered.Load()
}

func isUnanswered(err error) bool {
	_, is := errors.AsType[*smithyhttp.RequestSendError](err)
	return is
}

// followRegion signs for the region that the store names, and keeps that region once it works. It does so only at an
// endpoint that the operator has set, since Amazon's own host names have the region in them.
func (s *store) followRegion(ctx context.Context, send attempt) error {
	sendIn := func(region string) error { return send(ctx, func(o *s3.Options) { o.Region = region }) }
	region := *s.region.Load()
	refusal := sendIn(region)
	named := regionIn(refusal)
	if !s.hasEndpoint || named == "" || named == region {
		return refusal
	}
	err := sendIn(named)
	if regionIn(err) != "" { // The region needs another endpoint, and the first answer says which.
		return refusal
	}
	s.region.Store(&named)
	return err
}
