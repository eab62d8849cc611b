package s3

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"regexp"
	"sync/atomic"

	"github.com/aws/smithy-go/middleware"
)

const (
	regionHeader = "X-Amz-Bucket-Region"
	// maxRefusal is how much of an error's body is searched for a region.
	maxRefusal = 4096
)

// transport sends the SDK's signed requests. It follows no redirect, which could lead to any host.
type transport struct {
	*http.Transport

	hasAnswered *atomic.Bool
}

// leaveEncodingUnsigned keeps the SDK from signing Accept-Encoding, which Google's store and some proxies rewrite.
func leaveEncodingUnsigned(stack *middleware.Stack) error {
	_, _ = stack.Finalize.Remove("DisableAcceptEncodingGzip") // fails for an operation that doesn't set the header
	return nil
}

// Do implements s3.HTTPClient.
func (t transport) Do(r *http.Request) (*http.Response, error) {
	r.Header.Set("Accept-Encoding", "identity")
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	answer, err := (&http.Client{Transport: t.Transport, CheckRedirect: noRedirect}).Do(r) //nolint:gosec // the operator's own store
	if err != nil {
		return nil, err
	}
	t.hasAnswered.Store(true)
	// A front end that asks the store for gzip may pass the answer on as it is.
	if answer.Header.Get("Content-Encoding") == "gzip" {
		plain, err := gzip.NewReader(answer.Body)
		if err == nil {
			readFrom(answer, plain)
		} else if !errors.Is(err, io.EOF) { // An empty body stays as it is.
			_ = answer.Body.Close() // it was only read
			return nil, err
		}
	}
	if answer.StatusCode == http.StatusBadRequest && answer.Header.Get(regionHeader) == "" {
		copyRegionToHeader(answer)
	}
	return answer, nil
}

var regionElement = regexp.MustCompile(`<Region>([\w-]+)</Region>`)

// copyRegionToHeader saves the element Region of an error, which the SDK drops.
func copyRegionToHeader(answer *http.Response) {
	head, _ := io.ReadAll(io.LimitReader(answer.Body, maxRefusal)) // The SDK meets the error again.
	if found := regionElement.FindSubmatch(head); found != nil {
		answer.Header.Set(regionHeader, string(found[1]))
	}
	readFrom(answer, io.MultiReader(bytes.NewReader(head), answer.Body))
}

// readFrom replaces the content of an answer's body.
func readFrom(answer *http.Response, content io.Reader) {
	answer.Body = struct {
		io.Reader
		io.Closer
	}{content, answer.Body}
}
