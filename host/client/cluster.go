package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// ClusterStatus returns the state of the cluster as this client's node sees it. The
// node asks the others, for at most a second. Errors: conflict for a host that isn't a
// node of a cluster.
func (c *Client) ClusterStatus(ctx context.Context) (*snakepitv1.ClusterStatusResponse, error) {
	return c.cluster().Status(ctx, &snakepitv1.ClusterStatusRequest{})
}

// ClusterEvents lists what has happened to the cluster since the start of this client's
// node, oldest first. Errors: conflict for a host that isn't a node of a cluster;
// unimplemented when its version can't tell.
func (c *Client) ClusterEvents(ctx context.Context) ([]*snakepitv1.ClusterEvent, error) {
	r, err := c.cluster().Events(ctx, &snakepitv1.ClusterEventsRequest{})
	return r.GetEvents(), err
}

// NewClusterToken makes a token with which nodes may join within a day. uses is the number of
// nodes, and zero stands for one. label, of at most 256 bytes, says what the token is for.
func (c *Client) NewClusterToken(ctx context.Context, uses uint32, label string) (token string, err error) {
	r, err := c.cluster().NewToken(ctx, &snakepitv1.ClusterNewTokenRequest{Uses: uses, Label: label})
	return r.GetToken(), err
}

// JoinTokens lists the tokens with which nodes may join or have joined, the oldest first.
// They come without their secrets.
func (c *Client) JoinTokens(ctx context.Context) ([]*snakepitv1.ClusterToken, error) {
	r, err := c.cluster().ListTokens(ctx, &snakepitv1.ClusterListTokensRequest{})
	return r.GetTokens(), err
}

// RevokeJoinToken revokes a token, and returns it. id is its id, or a prefix that fits no
// other token. Nodes that have joined with it stay. It blocks until the token is of no use
// any more. Errors: invalid_arguments for an unknown id; those of a write.
func (c *Client) RevokeJoinToken(ctx context.Context, id string) (*snakepitv1.ClusterToken, error) {
	r, err := c.cluster().RevokeToken(ctx, &snakepitv1.ClusterRevokeTokenRequest{Id: id})
	return r.GetToken(), err
}

// LeaveCluster ends this node's membership for good, and then its host. The node's
// sessions move to other nodes, and its calls finish. progress, which may be nil, is
// called after each step. The end of ctx doesn't stop it. If no other node has room for
// a session, it fails with conflict and the node stays. With force it leaves all the
// same, and these sessions wait for room, with only their replicated state.
func (c *Client) LeaveCluster(ctx context.Context, force bool, progress func(*snakepitv1.ClusterLeaveResponse)) error {
	stream, err := c.cluster().Leave(ctx, &snakepitv1.ClusterLeaveRequest{Force: force})
	if err != nil {
		return err
	}
	return follow(stream, progress)
}

// RemoveNode ends another node's membership for good. It blocks until that node
// certainly serves no session any more. Errors: conflict when too few live voters would
// remain, and for the leader; invalid_arguments for an unknown node; not_leader when no
// node leads.
func (c *Client) RemoveNode(ctx context.Context, id string) error {
	_, err := c.cluster().Remove(ctx, &snakepitv1.ClusterRemoveRequest{Node: id})
	return err
}

// ForgetNode removes the record of a node that isn't a member any more. Errors:
// conflict for a member; those of a write.
func (c *Client) ForgetNode(ctx context.Context, id string) error {
	_, err := c.cluster().Forget(ctx, &snakepitv1.ClusterForgetRequest{Node: id})
	return err
}

// DrainNode begins to move a node's sessions and its copies of checkpoints to other nodes. It returns once the cluster has
// recorded that. The node may be switched off when [Client.ClusterStatus] shows its drain as "done". Errors: conflict when
// fewer than two other nodes serve; invalid_arguments for a node that is no member; those of a write.
func (c *Client) DrainNode(ctx context.Context, id string) error {
	_, err := c.cluster().Drain(ctx, &snakepitv1.ClusterDrainRequest{Node: id})
	return err
}

// UndoDrain lets a node get sessions and copies again. Errors: those of a write.
func (c *Client) UndoDrain(ctx context.Context, id string) error {
	_, err := c.cluster().Drain(ctx, &snakepitv1.ClusterDrainRequest{Node: id, Undo: true})
	return err
}

// TransferLeadership makes another node the leader; with an empty id any voter that has
// caught up. Errors: conflict when that node can't lead; not_leader when no node leads.
func (c *Client) TransferLeadership(ctx context.Context, id string) error {
	_, err := c.cluster().Transfer(ctx, &snakepitv1.ClusterTransferRequest{Node: id})
	return err
}

// MoveSession moves a session to the node with this id, with its state and what its
// adapter saves. It waits for the session's running calls; ctx bounds that. It returns
// the node that had the session, which is the given node if there was nothing to move.
//
// Errors: session_not_found; invalid_arguments for an unknown node; conflict for a node
// that gets no sessions, and for a session that is tied to its node; pool_not_found;
// session_quota; host_unreachable when a node involved doesn't answer; unimplemented
// when the version of such a node can't do it.
func (c *Client) MoveSession(ctx context.Context, session, node string) (from string, err error) {
	r, err := c.cluster().MoveSession(ctx, &snakepitv1.ClusterMoveSessionRequest{Session: session, Node: node})
	return r.GetFrom(), err
}

// Rebalance moves sessions until, in each pool, the numbers of sessions of any two
// nodes that are up differ by one at most. step, which may be nil, gets the plan and
// then the result of each move. With DryRun nothing moves, and step gets the moves that
// are planned. A failed move doesn't stop the others, and isn't an error. When ctx ends no
// further move begins. Errors: pool_not_found; conflict for a host that isn't a node of a
// cluster; unimplemented when its version can't do it.
func (c *Client) Rebalance(ctx context.Context, r *snakepitv1.ClusterRebalanceRequest, step func(*snakepitv1.ClusterRebalanceResponse)) error {
	stream, err := c.cluster().Rebalance(ctx, r)
	if err != nil {
		return err
	}
	return follow(stream, step)
}

// Backup writes a backup: the sessions with their state and their memory, the nodes, the processes and the stored jobs.
// The backup is complete only if Backup returns no error. If a checkpoint can't be read or the store of jobs is damaged,
// w gets all the rest, and the error is not_found.
func (c *Client) Backup(ctx context.Context, w io.Writer) error {
	memory, err := c.BackupWith(ctx, w, &snakepitv1.ClusterBackupRequest{})
	if err != nil || len(memory.GetReasons()) == 0 {
		return err
	}
	var lacks []string
	if memory.GetLacksJobs() {
		lacks = append(lacks, "the stored jobs")
	}
	if memory.GetLacking() > 0 {
		lacks = append(lacks, fmt.Sprintf("the memory of %d sessions", memory.GetLacking()))
	}
	return errdefs.New(errdefs.NotFound, "the backup is written, but lacks %s: %s", strings.Join(lacks, " and "), strings.Join(memory.GetReasons(), "; "))
}

// BackupWith is [Client.Backup] that can leave the memory of sessions out, and says what the
// backup has of that. The result may be nil if no session has a checkpoint. A checkpoint that
// can't be read is no error, nor is a damaged store of jobs, so look at Lacking and LacksJobs.
func (c *Client) BackupWith(ctx context.Context, w io.Writer, r *snakepitv1.ClusterBackupRequest) (memory *snakepitv1.ClusterBackupMemory, err error) {
	ctx, cancel := context.WithCancel(ctx) // After an error of w, the host must let go of the checkpoints.
	defer cancel()
	stream, err := c.cluster().Backup(ctx, r)
	if err != nil {
		return nil, err
	}
	for {
		piece, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return memory, nil
		}
		if err != nil {
			return nil, err
		}
		memory = piece.GetMemory()
		if _, err := w.Write(piece.GetData()); err != nil {
			return nil, err
		}
	}
}

// BackupToBucket has the host write a backup to s3://BUCKET/PREFIX, with the host's key. It blocks until the backup
// is written, and the end of ctx cancels the backup. progress gets bytes, and may be nil. A checkpoint that can't be
// read is no error, so look at Lacks.
func (c *Client) BackupToBucket(
	ctx context.Context, r *snakepitv1.ClusterBackupToBucketRequest, progress func(done, total int64),
) (last *snakepitv1.ClusterBackupToBucketResponse, err error) {
	stream, err := c.cluster().BackupToBucket(ctx, r)
	if err != nil {
		return nil, err
	}
	for {
		next, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return last, nil
		}
		if err != nil {
			return nil, err
		}
		last = next
		if progress != nil {
			progress(last.GetDone(), last.GetTotal())
		}
	}
}

func (c *Client) cluster() snakepitv1.ClusterClient { return snakepitv1.NewClusterClient(c.conn) }
