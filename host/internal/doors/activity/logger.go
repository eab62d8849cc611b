package activity

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// workerID has the name of the pool as its group.
var workerID = regexp.MustCompile(`^(.+)-[0-9a-f]{8}-\d+$`)

// Tee returns a logger that writes to the logger to. Whatever level that logger has, the journal gets the
// lines from the level info on, and all that workers print.
func (j *Journal) Tee(to hclog.Logger) hclog.Logger { return tee{Logger: to, journal: j} }

type tee struct {
	hclog.Logger

	journal *Journal
	// where comes only from With. The fields of a line may be a worker's own, and mustn't decide who reads it.
	where errdefs.Where
}

// Log gets the lines of workers. What they print has the level debug.
func (t tee) Log(level hclog.Level, message string, pairs ...any) {
	t.Logger.Log(level, message, pairs...)
	t.Keep(level, message, pairs...)
}

// LogLines keeps a message with its line breaks. The log gets one line, so that no text can forge an entry.
func (t tee) LogLines(level hclog.Level, message string, pairs ...any) {
	t.Logger.Log(level, strings.ReplaceAll(message, "\n", " "), pairs...)
	t.Keep(level, message, pairs...)
}

// Keep gives a line to the journal alone. Package plugin calls it for output that goes to a terminal.
func (t tee) Keep(level hclog.Level, message string, pairs ...any) {
	if level >= hclog.Info || t.where.Worker != "" {
		t.journal.addLine(&entry{
			Where: t.where, at: time.Now(), level: level,
			message: t.journal.clean(message, maxMessage), detail: t.fieldsOf(pairs),
		})
	}
}

func (t tee) Info(message string, pairs ...any)  { t.Log(hclog.Info, message, pairs...) }
func (t tee) Warn(message string, pairs ...any)  { t.Log(hclog.Warn, message, pairs...) }
func (t tee) Error(message string, pairs ...any) { t.Log(hclog.Error, message, pairs...) }

func (t tee) With(pairs ...any) hclog.Logger {
	t.Logger = t.Logger.With(pairs...)
	for pair := range slices.Chunk(pairs, 2) {
		value := fmt.Sprint(pair[1:]...)
		switch pair[0] {
		case "pool":
			t.where.Pool = value
		case "worker":
			t.where.Worker = value
			if found := workerID.FindStringSubmatch(value); found != nil {
				t.where.Pool = found[1]
			}
		}
	}
	return t
}

func (t tee) Named(name string) hclog.Logger {
	t.Logger = t.Logger.Named(name)
	return t
}

func (t tee) ResetNamed(name string) hclog.Logger {
	t.Logger = t.Logger.ResetNamed(name)
	return t
}

func (t tee) fieldsOf(pairs []any) string {
	var fields []string
	for pair := range slices.Chunk(pairs, 2) {
		name := fmt.Sprint(pair[0])
		fields = append(fields, name+"="+t.journal.Redact(name, fmt.Sprint(pair[1:]...)))
	}
	return names.Abridge(strings.Join(fields, " "), maxMessage)
}
