package cli

import (
	"errors"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit/internal/config"
)

// seconds is a flag that takes a duration, or a number of seconds.
type seconds struct{ value *time.Duration }

var _ pflag.Value = (*seconds)(nil)

func (s *seconds) Type() string { return "duration" }

func (s *seconds) String() string {
	if *s.value == 0 {
		return ""
	}
	return s.value.String()
}

func (s *seconds) Set(text string) error {
	d, err := config.ParseDuration(text)
	if err != nil || d <= 0 {
		return errors.New("want a duration above 0, like 30s, 2m or 1.5")
	}
	*s.value = d
	return nil
}

// withUnit is a flag like seconds that refuses a plain number, where a mistaken unit would delete data.
type withUnit struct{ seconds }

func (w *withUnit) Set(text string) error {
	if !strings.ContainsFunc(text, unicode.IsLetter) || w.seconds.Set(text) != nil {
		return errors.New("want a duration above 0 with its unit, like 30d or 12h")
	}
	return nil
}
