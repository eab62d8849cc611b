package mcptool

import (
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

var (
	schemaPath = regexp.MustCompile(`^(?:validating (?:root|/properties/([^/:]+)[^:]*): )+(?:\w+: )?`)
	bound      = regexp.MustCompile(`^(-?\d+/\d+)( is [a-z ]+ )(-?[\d.]+)$`)
)

// Misfit words an error of jsonschema-go for people. That library names each schema on its way, and writes
// numbers as fractions.
func Misfit(err error) string {
	place := schemaPath.FindStringSubmatch(err.Error())
	if place == nil {
		return err.Error()
	}
	text := strings.TrimPrefix(err.Error(), place[0])
	if found := bound.FindStringSubmatch(text); found != nil {
		text = decimal(found[1]) + found[2] + decimal(found[3])
	}
	if place[1] == "" {
		return text
	}
	return "in the field " + strconv.Quote(place[1]) + ", " + text
}

func decimal(text string) string {
	exact, ok := new(big.Rat).SetString(text)
	if !ok {
		return text
	}
	number, _ := exact.Float64()
	return strconv.FormatFloat(number, 'f', -1, 64)
}
