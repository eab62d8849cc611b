package lane

import (
	"context"
	"crypto/subtle"
	"errors"
	"slices"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The values for the parameter dialled of open.
const (
	asDialler  = true
	asAcceptor = false
)

func open(ctx context.Context, carrier Carrier, cfg Config, dialled bool) (*Lane, error) {
	broken := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(broken)
		_ = carrier.Close() // frees the two below, which say what's wrong
	})
	var shared sharing
	l, err := greet(carrier, cfg, dialled, &shared)
	if !stop() {
		closeAll(shared)
		<-broken
		return nil, contextError(ctx, errdefs.Where{})
	}
	if err != nil {
		closeAll(shared)
		return nil, errors.Join(carrierError(err), carrier.Close())
	}
	l.sharing = shared
	return l, nil
}

// greet exchanges hellos: the side that dialled speaks first.
func greet(carrier Carrier, cfg Config, dialled bool, shared *sharing) (*Lane, error) {
	hello := cfg.Limits.own().hello()
	hello.Agent = cut(cfg.Agent, maxName)
	compact, hasCompact := carrier.(compacter)
	if dialled && hasCompact {
		hello.Features = append(hello.Features, featureCompact, featureDeclared, featureIdentity, featureState, featureForm, featureChunks)
	}
	if dialled {
		hello.Token = cfg.Token
		if err := shared.offer(carrier, cfg, hello); err != nil {
			return nil, err
		}
	}
	theirs, err := hearHello(carrier)
	if err != nil {
		return nil, err
	}
	if !dialled {
		if len(cfg.Token) > 0 && subtle.ConstantTimeCompare(cfg.Token, theirs.GetToken()) != 1 {
			return nil, errdefs.New(errdefs.Unauthenticated, "the other side's handshake has a wrong token")
		}
		if err := sayHello(carrier, hello); err != nil {
			return nil, err
		}
	}
	if dialled && hasCompact && slices.Contains(theirs.GetFeatures(), featureCompact) {
		compact.useCompact()
	}
	if dialled && slices.Contains(theirs.GetFeatures(), featureSpool) {
		if err := shared.giveSpool(carrier, cfg); err != nil {
			return nil, err
		}
	}
	shared.keep(theirs.GetFeatures())
	return agree(carrier, cfg, dialled, theirs)
}

func agree(carrier Carrier, cfg Config, dialled bool, theirs *snakepitv1.Hello) (*Lane, error) {
	if common := min(version, theirs.GetVersionMax()); common < version || common < theirs.GetVersionMin() {
		return nil, errdefs.New(errdefs.VersionMismatch, "the other side speaks versions %d to %d of the lane, this one only version %d",
			theirs.GetVersionMin(), theirs.GetVersionMax(), version)
	}
	peer, err := limitsOf(theirs)
	if err != nil {
		return nil, err
	}
	l := newLane(carrier, cfg, dialled, peer)
	l.agent = cut(theirs.GetAgent(), maxName)
	l.dropsDeclared = slices.Contains(theirs.GetFeatures(), featureCompact) && !slices.Contains(theirs.GetFeatures(), featureDeclared)
	l.dropsIdentity = slices.Contains(theirs.GetFeatures(), featureCompact) && !slices.Contains(theirs.GetFeatures(), featureIdentity)
	l.dropsForm = slices.Contains(theirs.GetFeatures(), featureCompact) && !slices.Contains(theirs.GetFeatures(), featureForm)
	l.takesState = slices.Contains(theirs.GetFeatures(), featureState)
	return l, nil
}

func sayHello(carrier Carrier, hello *snakepitv1.Hello) error {
	return carrier.Write([]*snakepitv1.Frame{{Kind: &snakepitv1.Frame_Hello{Hello: hello}}})
}

func hearHello(carrier Carrier) (*snakepitv1.Hello, error) {
	f, err := carrier.Read()
	if err != nil {
		return nil, err
	}
	if f.GetHello() == nil {
		return nil, errdefs.New(errdefs.Protocol, "the other side didn't begin with the protocol's handshake")
	}
	return f.GetHello(), nil
}
