package bucket

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/internal/files"
)

// parallel is how many requests a backup or a restore has under way.
const parallel = 8

// Store has the objects below one prefix, to which keys are relative. It's safe for concurrent use. It repeats
// failed requests and bounds their time, and its errors have no credentials.
type Store interface {
	// Put writes an object. Every List that begins afterwards has it.
	Put(ctx context.Context, key string, data []byte) error
	// Get reads at most o.Size bytes of a listed object.
	Get(ctx context.Context, o Object) ([]byte, error)
	// List passes each object whose key begins with folder to use, in any order, until use fails.
	List(ctx context.Context, folder string, use func(Object) error) error
	// Delete removes an object, if it exists.
	Delete(ctx context.Context, key string) error
	// Close ends the connections.
	Close()
}

// Object is an entry of a listing.
type Object struct {
	Key        string
	Size       int64
	IsArchived bool // its storage class is one that must be brought back before a Get
}

// ErrArchived is the cause of the error of a Get for an object that the store has archived.
var ErrArchived = errors.New("the object is archived")

// ArchivedHint says what to do about ErrArchived.
const ArchivedHint = "bring the archived objects back in the store, as `aws s3api restore-object` does, and let no lifecycle rule archive this prefix"

// Options say how a store is used. The zero value asks for no encryption, and lets the driver place the bucket's name.
type Options struct {
	Addressing string // InPath or InHostName; otherwise the driver chooses
	Encryption string // what each Put asks for: AES256 or aws:kms
	KMSKey     string // empty: the store chooses
}

// The places of the bucket's name in a request, as the knob backup_addressing calls them.
const (
	InPath     = "path"
	InHostName = "virtual"
)

// Driver opens a store.
type Driver func(ctx context.Context, at files.BucketURL, options Options) (Store, error)
