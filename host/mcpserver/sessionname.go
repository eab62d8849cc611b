package mcpserver

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"strings"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Models make up the same few names, and the chats behind one token would share those sessions. So a model asks for a
// session, and the host names it. A name ends in a checksum, by which every node and every later host knows it without a record.
const (
	// askForSession is the value of sessionArgument that begins a session.
	askForSession = "new"
	// sessionKey has a new session's name in a result's _meta.
	sessionKey = "snakepit/session"

	namePrefix = "mcp-"
	// The parts of a name have so many letters, of five bits each.
	randomLetters, checkLetters = 20, 6
)

// sessionNameOf returns the name of the session that a call begins. seed is random, and each request of that call has it.
func sessionNameOf(seed string) driver.SessionID {
	random := lettersOf("name "+seed, randomLetters)
	return driver.SessionID(namePrefix + random + lettersOf("check "+random, checkLetters))
}

func lettersOf(text string, count int) string {
	sum := sha256.Sum256([]byte(text))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:count])
}

// checkSessionName refuses a name that sessionNameOf hasn't made.
func checkSessionName(name driver.SessionID) error {
	letters, hasPrefix := strings.CutPrefix(string(name), namePrefix)
	if hasPrefix && len(letters) == randomLetters+checkLetters && letters[randomLetters:] == lettersOf("check "+letters[:randomLetters], checkLetters) {
		return nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "%s has a name that the host hasn't made, and the tool hasn't run", sessionArgument)
	e.Hint = `pass "` + askForSession + `" to begin a session, and then exactly the name that its result gives`
	return e
}

// withSessionName tells the caller the name of the session that its call has begun, also after an error. Some clients give
// their model only the blocks, and others only the structured content.
func withSessionName(result *mcp.CallToolResult, name driver.SessionID) *mcp.CallToolResult {
	if name == "" {
		return result
	}
	advice := `This call has begun a session. To go on in it, pass "` + sessionArgument + `": "` + string(name) + `" in each call of any tool.`
	result.Content = append(result.Content, &mcp.TextContent{Text: advice})
	result.Meta = mcp.Meta{sessionKey: name}
	if structured, ok := result.StructuredContent.(map[string]json.RawMessage); ok {
		structured[sessionArgument] = encode(name)
	}
	return result
}
