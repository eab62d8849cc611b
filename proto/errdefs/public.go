package errdefs

import "cmp"

// PublicText returns what a caller that isn't an operator may read of e's message. It's the message itself, unless that
// has the text of an unexpected exception, of an invalid result or of a failed start. Such a text may quote a password or
// another caller's data. The fields of e decide, and never the words of its message.
func (e *Error) PublicText() string {
	switch {
	case e.Public != "":
		return e.Public
	case e.Reason == StartFailed:
		return "a worker couldn't start"
	case e.Reason == InvalidResult && e.Path != "":
		return e.Path + ": " + invalidResultText
	case e.Reason == InvalidResult:
		return invalidResultText
	case e.IsUnexpected():
		return cmp.Or(cut(e.Exception.Type), "an exception")
	case mayQuoteStart(e.Reason):
		return "the pool has no worker for the call"
	}
	return e.Message
}

const invalidResultText = "the tool's result doesn't fit its hint, or can't be encoded"

// IsPrivate reports whether e's message has a text that only operators may read.
func (e *Error) IsPrivate() bool { return e.PublicText() != e.Message }

// IsUnexpected reports whether e has the text of an exception that no tool has meant for its callers. An exception
// with an HTTP status is meant for them. So is an error of snakepit.Public, which has neither bases nor a traceback.
func (e *Error) IsUnexpected() bool {
	x := e.Exception
	if x == nil || e.Response.HasStatus() {
		return false
	}
	return x.Traceback != "" || (len(x.Bases) > 0 && x.Message != "")
}

// mayQuoteStart reports whether errors of a reason name a failed start as their cause. Older nodes, workers and stored jobs
// have such errors without Error.Public, so these reasons are private unless that field is set.
func mayQuoteStart(r Reason) bool { return r == NoWorkers || r == PoolStarting || r == CircuitOpen }

// MessageOf stands for the message of err among the arguments of [New] and [Wrap]. Unlike the message as a string, it keeps
// a private text private.
func MessageOf(err error) error { return messageError{Of(err)} }

type messageError struct{ of *Error }

func (m messageError) Error() string { return m.of.Message }

// withPublic returns a copy of args in which each error that has a private text is replaced by its public text. It returns
// nil if there is no such error.
func withPublic(args []any) (public []any) {
	for i, arg := range args {
		err, _ := arg.(error)
		text, isPrivate := publicQuote(err)
		if !isPrivate {
			continue
		}
		if public == nil {
			public = append(public, args...)
		}
		public[i] = text
	}
	return public
}

// publicQuote returns what stands for an error inside another's public text, if it or an error that it wraps is private.
func publicQuote(err error) (text string, isPrivate bool) {
	switch e := err.(type) { //nolint:errorlint // it walks the tree itself, since an Error decides for its causes
	case messageError:
		return e.of.PublicText(), e.of.IsPrivate()
	case *Error:
		if e != nil && e.IsPrivate() {
			return string(e.Reason) + ": " + e.PublicText(), true
		}
	case interface{ Unwrap() error }:
		return publicQuote(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			if text, isPrivate := publicQuote(inner); isPrivate {
				return text, true
			}
		}
	}
	return "", false
}
