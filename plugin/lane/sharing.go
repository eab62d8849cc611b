package lane

import (
	"os"
	"slices"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The features for which descriptors come with the host's hello, in this order.
const (
	featureArena  = "arena"
	featureClaims = "claims"
	featureMarks  = "marks" // named beside claims, whose descriptor is then the file of marks
)

// A filePasser is a carrier that can give descriptors to the other side.
type filePasser interface {
	// WriteWithFiles is Write for one frame. The files stay the caller's.
	WriteWithFiles(frame *snakepitv1.Frame, files []*os.File) error
}

// sharing is what a host has in common with its worker beside the carrier.
type sharing struct {
	loans  *loans  // nil: every message takes the carrier
	claims *claims // nil: no call is revoked for waiting long
	marks  *marks  // nil on a lane with claims
}

// offer writes the host's hello, with the features that cfg asks for and the system has.
func (s *sharing) offer(carrier Carrier, cfg Config, hello *snakepitv1.Hello) error {
	passer, ok := carrier.(filePasser)
	if !ok {
		return sayHello(carrier, hello)
	}
	var files []*os.File
	add := func(feature string, more []*os.File, err error) {
		if err == nil {
			hello.Features = append(hello.Features, feature)
			files = append(files, more...)
		} else if cfg.Logger != nil {
			cfg.Logger.Warn("the lane is slower without a feature", "feature", feature, "error", err)
		}
	}
	if cfg.ArenaSize > 0 {
		loans, more, err := newLoans(cfg)
		s.loans = loans
		hello.LoanThreshold = uint64(max(cfg.LoanThreshold, 0))
		add(featureArena, more, err)
	}
	if cfg.MarkAfter > 0 {
		marks, more, err := newMarks()
		s.marks = marks
		add(featureMarks, more, err)
		if err == nil { // a worker that doesn't know marks counts the descriptors by this name
			hello.Features = append(hello.Features, featureClaims)
		}
	} else if cfg.RevokeAfter > 0 {
		claims, more, err := newClaims()
		s.claims = claims
		add(featureClaims, more, err)
	}
	err := passer.WriteWithFiles(&snakepitv1.Frame{Kind: &snakepitv1.Frame_Hello{Hello: hello}}, files)
	for _, f := range files {
		_ = f.Close() // nothing was written to it
	}
	return err
}

// keep closes all but the named features.
func (s *sharing) keep(features []string) {
	if s.loans != nil && !slices.Contains(features, featureArena) {
		s.loans.close()
		s.loans = nil
	}
	if s.claims != nil && !slices.Contains(features, featureClaims) {
		s.claims.close()
		s.claims = nil
	}
	if s.marks != nil && !slices.Contains(features, featureMarks) {
		s.marks.close()
		s.marks = nil
	}
}

// closeAll closes the features of a lane that other goroutines may still ask for.
func closeAll(s sharing) { s.keep(nil) }
