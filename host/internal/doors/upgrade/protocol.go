package upgrade

import "time"

const (
	// preparedLine is what a successor sends once its configuration is checked. goLine
	// is the answer of the old process once everything belongs to the successor.
	preparedLine = "prepared\n"
	goLine       = "go\n"
	// preparedForPortLine replaces preparedLine in a successor that takes the HTTP port. goLine then comes
	// with the files of a Parcel, and the next line is its state.
	preparedForPortLine = "prepared for the port\n"
	// rulesFormat is the line that follows either of those two in the same write. It has the newest version
	// of the registry's rules that the successor knows.
	rulesFormat = "rules %d\n"
	// poolsPrefix begins the line after that one, also in the same write. Its further words are the digests of the
	// successor's pools.
	poolsPrefix = "pools"
	// takesSessionsWord is a further word of that line, which is no digest. The answer to it is goWithSessionsLine in
	// the place of goLine. A block with the sessions that have left their homes then comes before the kept results.
	takesSessionsWord  = "+sessions"
	goWithSessionsLine = "go with sessions\n"
	// maxPoolsLine is room for some 80,000 pools, in bytes.
	maxPoolsLine = 1 << 20
	// buildingPrefix and a pool's name are the line that a successor sends every buildingEvery while
	// it builds that pool's environment. builtLine follows when the build has ended.
	buildingPrefix = "building "
	builtLine      = "built\n"
	buildingEvery  = time.Second
	// keepWaitingEvery is how often a successor that tries a worker renews prepareTimeout.
	keepWaitingEvery = 5 * time.Second
	// refusedPrefix and a JSON object are what a successor sends in the place of preparedLine if a pool's worker
	// doesn't start.
	refusedPrefix = "refused "
	// maxRefusal is how many characters each text of that object has at most. The line then fits into maxLine.
	maxRefusal = 2000
	maxLine    = 32 << 10
	// prepareTimeout bounds the wait for the successor's next line.
	prepareTimeout = 30 * time.Second
	// buildStopWait is how long a successor may take to end its build and remove the build's files.
	buildStopWait = 12 * time.Second
	// resultsWait bounds the passing of the kept results, which follow goLine.
	resultsWait = 10 * time.Second
	// killWait bounds the wait for the death of a process that was killed.
	killWait = 5 * time.Second
)

// A host passes these files to its successor, in this order. A host with the knob socket adds that
// listener, and then a host with the knob health_listen adds that one.
const (
	controlFile = iota
	listenerFile
	dataLockFile
	runLockFile
	handedFiles
)
