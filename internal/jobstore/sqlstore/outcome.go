package sqlstore

import (
	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// The first byte of a row of the table outcome.
const (
	resultMark = 'r'
	errorMark  = 'e'
)

// finish stores how a run has ended. An outcome counts from any node that has held the attempt, since all have read the
// same call. That the tool hasn't begun counts only from the present run.
func (c *change) finish(ran job, o jobstore.Outcome) {
	j := c.known[ran.seq]
	isCurrent := j.isUnfinished() && j.attemptName() == ran.attemptName()
	switch {
	case !isCurrent || (o.Verdict == jobstore.NotBegun && j.taken != ran.taken):
	case j.id == "":
		c.remove(j)
	case j.Stop != nil && (o.Verdict == jobstore.NotBegun || errdefs.ReasonOf(o.Err) == errdefs.Cancelled):
		why := &errdefs.Error{Reason: errdefs.Reason(j.Stop.Reason), Message: j.Stop.Message, MayHaveRun: errdefs.MayHaveRun(o.Err)}
		if o.Verdict != jobstore.NotBegun {
			j.Attempt++
			j = c.withFailedAttempt(j, c.attemptOf(j, o))
		}
		c.end(j, jobwire.Cancelled, nil, why)
	case o.Verdict == jobstore.NotBegun:
		c.giveBack(j, o.Err)
	default:
		c.useAttempt(j, c.keepable(j, o))
	}
}

// giveBack queues a job again, in its old place.
func (c *change) giveBack(j job, refusal error) {
	j.state, j.ready = jobwire.Queued, j.at
	if refusal != nil {
		j.Refusals++
		j.ready, j.Error = c.now+pauseAfterRefusals(j.Refusals, refusal).Microseconds(), failureOf(refusal)
	} else if j.Rank != 0 {
		j.party, j.Party, j.ready = asidePrefix+j.Tool, j.party, j.Rank
	}
	c.put(j)
}

// keepable replaces a result that can't be kept. Results may take an owner to twice its quota, since it can't foresee them.
func (c *change) keepable(j job, o jobstore.Outcome) jobstore.Outcome {
	var e *errdefs.Error
	switch size := int64(len(o.Result)); {
	case size > jobwire.MaxValue:
		e = errdefs.New(errdefs.PayloadTooLarge, "the tool has run, and its result of %d bytes is too large to keep; at most %d are", size, jobwire.MaxValue)
	case size > rowOverhead && c.checkQuota(j.owner, usage{bytes: size - j.OutcomeSize}, 2) != nil:
		e = errdefs.New(errdefs.PayloadTooLarge, "the tool has run, and its result of %d bytes is too large to keep within max_job_bytes", size)
	default:
		return o
	}
	e.Ran, e.Hint = true, "let the tool write its result to a file or a bucket"
	return jobstore.Outcome{Verdict: jobstore.Rejected, Err: e, Node: o.Node, Worker: o.Worker}
}

func (c *change) useAttempt(j job, o jobstore.Outcome) {
	j.Attempt++
	if o.Err != nil {
		j = c.withFailedAttempt(j, c.attemptOf(j, o))
	} else {
		j.Success = c.attemptOf(j, o)
	}
	goesOn := j.Stop == nil && o.Verdict != jobstore.Revoked
	earliest := c.now
	if jobstore.IsCrash(o.Err) { // A repeating job skips ever more runs.
		j.Crashes++
		earliest += pauseAfter(j.Crashes, o.Err).Microseconds()
	} else {
		j.Crashes = 0
	}
	next := j.Plan.after(max(earliest, j.at, j.Plan.First-1)) // A run on request may precede the first one.
	switch {
	case goesOn && o.Verdict == jobstore.Ended && o.Err != nil && j.Attempt < j.Plan.Attempts:
		j.Serial, j.Error = j.Serial+1, failureOf(o.Err)
		c.effects.failed = append(c.effects.failed, failure{job: j.describe(), err: o.Err})
		c.queue(j, c.now+pauseAfter(j.Attempt, o.Err).Microseconds())
	case goesOn && next != 0:
		j = c.keepRun(j, o)
		j.Attempt = 0
		c.queue(c.withOutcome(j, o.Result, o.Err), next)
	case j.Stop != nil && next != 0:
		c.end(j, jobwire.Cancelled, o.Result, o.Err)
	case o.Err != nil:
		c.end(j, jobwire.Failed, nil, o.Err)
	default:
		c.end(j, jobwire.Done, o.Result, nil)
	}
}

func (c *change) queue(j job, due int64) {
	j.state, j.at, j.ready, j.Refusals, j.Rank = jobwire.Queued, due, due, 0, 0
	c.put(j)
}

func (c *change) end(j job, state jobwire.State, result []byte, err error) {
	j = c.withOutcome(j, result, err)
	j.state, j.at = state, c.now
	c.put(j)
	c.noteEnd(j, err)
}

func (c *change) noteEnd(j job, err error) {
	c.effects.ended = append(c.effects.ended, j.state)
	if j.state == jobwire.Failed {
		c.effects.failed = append(c.effects.failed, failure{job: j.describe(), err: err, isFinal: true})
	}
}

// withOutcome stores an outcome for a job's readers. The job's next attempt is another call.
func (c *change) withOutcome(j job, result []byte, err error) job {
	encoded := encodeOutcome(result, err)
	c.unwritten.outcomes[j.seq] = encoded
	c.effects.changed = append(c.effects.changed, j.id)
	j.Serial, j.Error, j.OutcomeSize = j.Serial+1, failureOf(err), int64(len(encoded))
	j.OutcomeSerial, j.HasFailed, j.OutcomeSum = j.Serial, err != nil, checksumOf(encoded)
	return j
}

func encodeOutcome(result []byte, failure error) []byte {
	if failure == nil {
		return append([]byte{resultMark}, result...)
	}
	encoded, err := proto.Marshal(errdefs.ToProto(failure))
	if err != nil { // One of its texts isn't UTF-8.
		e := errdefs.Of(failure)
		encoded, _ = proto.Marshal(errdefs.ToProto(&errdefs.Error{Reason: e.Reason, Message: shorten(e.Message), Public: shorten(e.PublicText()), MayHaveRun: e.MayHaveRun, Ran: e.Ran}))
	}
	return append([]byte{errorMark}, encoded...)
}

func decodeOutcome(encoded []byte) ([]byte, error) {
	if encoded[0] == resultMark {
		return encoded[1:], nil
	}
	var stored snakepitv1.Error
	if err := proto.Unmarshal(encoded[1:], &stored); err != nil {
		return nil, errdefs.Wrap(errdefs.Internal, err, "read the job's error")
	}
	e := errdefs.FromProto(&stored)
	e.NotBegun = e.Reason == errdefs.Cancelled && !e.MayHaveRun && !e.Ran // ToProto has left it out.
	return nil, e
}
