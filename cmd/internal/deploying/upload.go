// Package deploying is the work of `snakepit deploy`: it sends a folder to a host, follows the rollout,
// and shows versions.
package deploying

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/bundle/packing"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Client talks to the host that takes a deploy.
type Client struct {
	snakepitv1.DeploysClient

	Progress io.Writer
	Warnings io.Writer // also written if no progress is shown
	Config   ConfigFile

	ProtectSessions bool // a version fails if its code can't load a checkpoint
}

// Upload sends a folder, and returns the version that has it.
func (c Client) Upload(ctx context.Context, source string) (*bundle.Version, error) {
	folder, err := packing.Scan(source)
	if err != nil {
		return nil, err
	}
	hash, err := folder.Hash()
	if err != nil {
		return nil, err
	}
	c.announce(folder, hash)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Deploy(ctx)
	if err != nil {
		return nil, err
	}
	send := func(piece []byte) error {
		return stream.Send(&snakepitv1.DeployRequest{Bundle: hash, Data: piece, ProtectSessions: c.ProtectSessions, StrandSessions: !c.ProtectSessions})
	}
	if err := folder.Pack(bundle.Sender(send)); err != nil && !errors.Is(err, io.EOF) { // EOF: the host has refused it, and its answer says why
		return nil, err
	}
	answer, err := stream.CloseAndRecv()
	return answer.GetVersion(), explainBodyLimit(err)
}

// explainBodyLimit names the cause if the HTTP port has cut an upload off. gRPC reports that as a
// broken connection, with only the text of the error.
func explainBodyLimit(err error) error {
	if err == nil || !strings.Contains(err.Error(), new(http.MaxBytesError).Error()) {
		return err
	}
	e := errdefs.New(errdefs.PayloadTooLarge, "the bundle is larger than this token may send, and nothing was deployed")
	e.Hint = "`snakepit token create NAME --role admin --max-body 512MiB` makes a token for any bundle"
	return e
}

func (c Client) announce(folder *packing.Folder, hash string) {
	c.sayf("sending bundle %s: %s, %s", bundle.Short(hash), output.Count(folder.Files, "file", "s"), output.Bytes(uint64(max(folder.Size(), 0))))
	if len(folder.Assumed) > 0 {
		c.sayf("the folder has no %s, so it runs with {%s}", bundle.ConfigFile, strings.Join(folder.Assumed, ", "))
	}
	if len(folder.LeftOut) > 0 {
		c.sayf("left out: %s", ListPaths(folder.LeftOut))
	}
	if root := folder.UVProjectAbove(); root != "" {
		const warning = "warning: the folder is a part of the uv project %s, whose uv.lock the nodes don't get; to run with its packages, deploy that folder\n"
		_, _ = fmt.Fprintf(c.Warnings, warning, output.Cell(root)) // a failed write can't be reported
	}
	if len(folder.WithKeys) > 0 {
		const warning = "warning: all nodes get the private keys in %s; in %s, a line `NAME` leaves a file out, and `!NAME` ends this warning\n"
		_, _ = fmt.Fprintf(c.Warnings, warning, output.Cell(ListPaths(folder.WithKeys)), bundle.IgnoreFile) // a failed write can't be reported
	}
}

// ListPaths joins the first hundred paths.
func ListPaths(paths []string) string {
	const most = 100
	if len(paths) > most {
		return fmt.Sprintf("%s, and %d more", strings.Join(paths[:most], ", "), len(paths)-most)
	}
	return strings.Join(paths, ", ")
}

func (c Client) sayf(format string, args ...any) {
	_, _ = fmt.Fprintln(c.Progress, output.Cell(fmt.Sprintf(format, args...))) // progress may be lost
}
