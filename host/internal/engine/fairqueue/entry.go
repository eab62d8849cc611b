package fairqueue

// Entry is a place in a Queue. The exported fields are set before Push and stay as
// they are while the entry is queued.
type Entry[T any] struct {
	Value  T // what waits
	Class  Class
	Flow   Flow
	Weight int  // the flow's share of the turns beside other flows'; at least 1
	First  bool // the entry goes to the front of its flow; if the flow was empty, its turn is next

	queue *Queue[T]     // the queue that the entry was last in
	flow  *flowQueue[T] // the flow that the entry was last in
	link  Link[*Entry[T]]
}

// Leave takes the entry out of its queue, and reports whether it was in one.
func (e *Entry[T]) Leave() bool { return e.queue != nil && e.queue.remove(e) }

// Behind returns the next entry of the same flow and class, or nil.
func (e *Entry[T]) Behind() *Entry[T] {
	if next := e.link.Next(); next != nil {
		return next.Value
	}
	return nil
}

// Class says which entries are served first.
type Class int8

// The classes, from the highest to the lowest.
const (
	Nested Class = iota // calls that were made by a call which holds a slot until they have run
	High
	Normal
	Low
	classes
	noClass Class = -1
)

// ClassOf returns the class of a call. Unless the call is nested, a priority above zero is High, and a
// priority below zero is Low.
func ClassOf(priority int, nested bool) Class {
	switch {
	case nested:
		return Nested
	case priority > 0:
		return High
	case priority < 0:
		return Low
	}
	return Normal
}

// Flow names the entries that share one turn: those of a caller, else of a session,
// else all that name neither. A caller and a session of one name are different flows.
type Flow struct {
	kind flowKind
	name string
}

type flowKind uint8

const (
	flowShared  flowKind = iota // entries without a name
	flowSession                 // entries of one session
	flowCaller                  // entries of one caller
)

// FlowOf is the flow of a call; empty names stand for none.
func FlowOf(caller, session string) Flow {
	switch {
	case caller != "":
		return Flow{flowCaller, caller}
	case session != "":
		return Flow{flowSession, session}
	}
	return Flow{}
}

// MaxWeight is the largest weight of a flow.
const MaxWeight = 100

// Weight returns the flow's weight. weights has the weights of callers; any other flow weighs 1.
func (f Flow) Weight(weights map[string]int) int {
	if len(weights) == 0 || f.kind != flowCaller {
		return 1
	}
	return min(max(weights[f.name], 1), MaxWeight)
}
