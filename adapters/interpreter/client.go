package interpreter

import (
	"context"
	"io"
	"slices"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// Adapter is the value of the knob adapter for a pool that runs cells.
const Adapter = "builtin:interpreter"

// Client calls the tools of one interpreter. Its methods block as [snakepit.Caller.Call] does.
type Client struct {
	sp      snakepit.Caller
	options []snakepit.CallOption
}

// New returns a client whose calls have these options. With [snakepit.Session] they share variables and files.
// Without it, each call gets a fresh interpreter. Add [snakepit.Pool] if another pool has tools of the same names.
func New(sp snakepit.Caller, options ...snakepit.CallOption) *Client {
	return &Client{sp: sp, options: slices.Clone(options)}
}

// Run runs a cell. A cell that would outlast the call's deadline is stopped just before it, and rolled back.
func (c *Client) Run(ctx context.Context, code string, options ...snakepit.CallOption) (Result, error) {
	return snakepit.Call[Result](ctx, c.sp, "run", map[string]any{"code": code}, c.with(options)...)
}

// Stream is [Client.Run], and also writes the cell's output as it comes. A writer may be nil, and its error cancels the cell.
// Without a deadline in ctx, the host's stream_timeout applies.
func (c *Client) Stream(ctx context.Context, code string, stdout, stderr io.Writer, options ...snakepit.CallOption) (Result, error) {
	for chunk, err := range snakepit.Stream[Result](ctx, c.sp, "run", map[string]any{"code": code}, c.with(options)...) {
		if err != nil || chunk.State != "" { // Only the result has a state.
			return chunk, err
		}
		to, text := stdout, chunk.Stdout
		if text == "" {
			to, text = stderr, chunk.Stderr
		}
		if to == nil {
			continue
		}
		if _, err := io.WriteString(to, text); err != nil {
			return Result{}, err
		}
	}
	e := errdefs.New(errdefs.InvalidResult, "the tool run has ended without the result of a cell")
	e.Hint, e.MayHaveRun = "is "+Adapter+" the pool's adapter?", true
	return Result{}, e
}

// PutFile writes a file into the session's folder, in which cells run. name is a relative path, and
// missing folders are made. It fails with disk_full if the files would exceed sandbox_folder_size. Writing a database
// of SQLite or DuckDB removes the log beside it, so write a log after its database.
func (c *Client) PutFile(ctx context.Context, name string, content []byte, options ...snakepit.CallOption) error {
	if content == nil {
		content = []byte{}
	}
	return c.sp.Call(ctx, "put_file", map[string]any{"name": name, "content": content}, nil, c.with(options)...)
}

// File reads a file of the session's folder. If calls were lost and no cell's result has said so, the first call of
// File, Files or Variables fails with conflict, and the next one gives what the session has now. File also fails with
// conflict for a database whose log has changes, so let a cell close its connections first.
func (c *Client) File(ctx context.Context, name string, options ...snakepit.CallOption) ([]byte, error) {
	file, err := snakepit.Call[values.File](ctx, c.sp, "get_file", map[string]any{"name": name}, c.with(options)...)
	return file.Content, err
}

// Files lists the files in the session's folder and below it.
func (c *Client) Files(ctx context.Context, options ...snakepit.CallOption) ([]FileEntry, error) {
	return snakepit.Call[[]FileEntry](ctx, c.sp, "list_files", nil, c.with(options)...)
}

// Variables lists the session's variables.
func (c *Client) Variables(ctx context.Context, options ...snakepit.CallOption) ([]Variable, error) {
	return snakepit.Call[[]Variable](ctx, c.sp, "variables", nil, c.with(options)...)
}

// Reset forgets the session's variables and imports, and keeps its files. Closing the session removes both.
func (c *Client) Reset(ctx context.Context, options ...snakepit.CallOption) error {
	return c.sp.Call(ctx, "reset", nil, nil, c.with(options)...)
}

// with overrides the caller's rules for decoding, which are for its own types. A chunk has few of the fields of a [Result].
func (c *Client) with(options []snakepit.CallOption) []snakepit.CallOption {
	return slices.Concat(c.options, options, []snakepit.CallOption{snakepit.AllowZeros()})
}
