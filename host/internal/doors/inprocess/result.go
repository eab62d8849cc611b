package inprocess

import (
	"runtime/debug"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// decode decodes a result with as few copies as its memory allows.
func decode(result driver.Message, out any, loan *snakepit.Loan, rules values.Rules) error {
	rules.Owned = result.Owned || result.Release != nil
	if result.Release != nil {
		loan.Add(result.Release)
		return decodeShared(result.Payload, out, rules)
	}
	return snakepit.DecodeResultBy(rules, result.Payload, out)
}

// decodeShared decodes memory that a faulty worker may change meanwhile.
func decodeShared(result []byte, out any, rules values.Rules) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if v := recover(); v != nil {
			err = errdefs.New(errdefs.InvalidResult, "the result can't be read in place: %v", v)
		}
	}()
	return snakepit.DecodeResultBy(rules, result, out)
}
