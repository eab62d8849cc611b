package quota

import (
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/identity"
)

// Subject is the bearer of one verified JWT.
type Subject struct {
	Caller    identity.Caller // what a tool is told, without the address
	Reads     bool            // the JWT has the role read, perhaps beside the role call
	Quota     *Table          // counts all JWTs of one subject together
	Withdrawn *atomic.Bool    // set when the issuer has withdrawn the key of the signature
}
