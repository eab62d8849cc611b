package lane

import (
	"os"
	"runtime"
	"slices"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The features for which descriptors come with the host's hello, in this order.
const (
	featureArena  = "arena"
	featureClaims = "claims"
	featureMarks  = "marks" // named beside claims, whose descriptor is then the file of marks
)

// featureSpool has a descriptor too. That follows the hellos, since a released worker counts those of the hello.
const featureSpool = "spool"

// A filePasser is a carrier that can give descriptors to the other side.
type filePasser interface {
	// WriteWithFiles is Write for one frame. The files stay the caller's.
	WriteWithFiles(frame *snakepitv1.Frame, files []*os.File) error
	// readThrough makes the spool the source of all that comes after the hello.
	readThrough(s *spool)
}

// sharing is what a host has in common with its worker beside the carrier.
type sharing struct {
	loans  *loans  // nil: every message takes the carrier
	claims *claims // nil: no call is revoked for waiting long
	marks  *marks  // nil on a lane with claims
	spool  *spool  // nil: the worker sends each frame at once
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
		} else {
			warnWithout(cfg, feature, err)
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
	if hasOrderedStores {
		hello.Features = append(hello.Features, featureSpool)
	}
	err := passer.WriteWithFiles(&snakepitv1.Frame{Kind: &snakepitv1.Frame_Hello{Hello: hello}}, files)
	for _, f := range files {
		_ = f.Close() // nothing was written to it
	}
	return err
}

// hasOrderedStores says that other cores see a core's stores in their order. A spool needs that, since
// Python has no fences.
const hasOrderedStores = runtime.GOARCH == "amd64"

// giveSpool writes the frame for which a worker waits that has named the feature. Without memory for a
// spool the frame has no descriptor.
func (s *sharing) giveSpool(carrier Carrier, cfg Config) error {
	passer, ok := carrier.(filePasser)
	if !ok || !hasOrderedStores {
		return nil
	}
	frame := &snakepitv1.Frame{Optional: true}
	spool, file, err := newSpool()
	if err != nil {
		warnWithout(cfg, featureSpool, err)
		return carrier.Write([]*snakepitv1.Frame{frame})
	}
	defer func() { _ = file.Close() }() // nothing was written to it
	s.spool = spool
	if s.claims != nil {
		s.claims.spool = spool
	}
	passer.readThrough(spool)
	return passer.WriteWithFiles(frame, []*os.File{file})
}

func warnWithout(cfg Config, feature string, err error) {
	if cfg.Logger != nil {
		cfg.Logger.Warn("the lane is slower without a feature", "feature", feature, "error", err)
	}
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
	if s.spool != nil && !slices.Contains(features, featureSpool) { // after the claims, which use it
		s.spool.close()
		s.spool = nil
	}
}

// closeAll closes the features of a lane that other goroutines may still ask for.
func closeAll(s sharing) { s.keep(nil) }
