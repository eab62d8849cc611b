package arch_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

// textRules are what no file of ours may say. The patterns are written so that
// they don't match themselves.
func textRules() []textRule {
	return []textRule{
		{
			regexp.MustCompile(`(^|[^\w.$}/-])/(?:work|root|farm|home/\w+|Users/\w+)/`),
			[]string{"/work", "/root", "/farm", "/home", "/users"},
			"a path of one machine",
		},
		{
			regexp.MustCompile(`\b(?:TOD[O]|FIXM[E]|XX[X])\b`),
			[]string{"todo", "fixme", "xxx"},
			"unfinished work",
		},
		{
			regexp.MustCompile(`(?i)\bnot[ ](?:yet )?implemented\b`),
			[]string{"implemented"},
			"unfinished work",
		},
		{
			regexp.MustCompile(`(?i)pypi[.]org|pythonhosted[.]org|proxy[.]golang|sum[.]golang|registry[.]npmjs`),
			[]string{"pypi", "pythonhosted", ".golang", "npmjs"},
			"a registry's host name: the client's own setting says where packages come from",
		},
		{
			regexp.MustCompile(`(?i)\bissue[ ]#?\d`),
			[]string{"issue"},
			"an issue's number: say what it's about",
		},
		{
			regexp.MustCompile(`\bDETAILS\b(?:\.md)?[ ]?\d*`),
			[]string{"details"},
			"a document that isn't in the repository",
		},
		{
			regexp.MustCompile(`(?i)\b(?:failed|unable)[ ]to\b`),
			[]string{"failed", "unable"},
			"an empty phrase: say where it happened",
		},
		{
			regexp.MustCompile(`[ \t]+$`),
			[]string{" \n", "\t\n"},
			"a space at the end of the line",
		},
	}
}

type textRule struct {
	pattern *regexp.Regexp
	// Each line that matches contains one of these, once it's in lower case. Looking for them is far quicker than the pattern.
	clues []string
	means string
}

func TestTextSpeaksOfTheProjectAlone(t *testing.T) {
	t.Parallel()
	for _, path := range ourFiles(t) {
		content, err := os.ReadFile(path)
		if os.IsNotExist(err) { // removed from the tree, not yet from the index
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		report(t, textFaults(path, content))
	}
}

// textFaults finds the lines of one file that break a text rule. Binary files say
// nothing.
func textFaults(path string, content []byte) []string {
	if bytes.IndexByte(content, 0) >= 0 {
		return nil
	}
	var faults []string
	rules := textRules()
	for i, line := range strings.Split(string(content), "\n") {
		lower := strings.ToLower(line) + "\n"
		for _, rule := range rules {
			if !slices.ContainsFunc(rule.clues, func(clue string) bool { return strings.Contains(lower, clue) }) {
				continue
			}
			if hit := rule.pattern.FindString(line); hit != "" {
				faults = append(faults, fmt.Sprintf("%s:%d: %q is %s", path, i+1, strings.TrimSpace(hit), rule.means))
			}
		}
	}
	return faults
}

// ourFiles are the files of the repository, those not yet added too, without what
// a generator or a fuzzer wrote.
func ourFiles(t *testing.T) []string {
	t.Helper()
	root := filepath.Join("..", "..")
	var files []string
	for _, name := range program.Files(t) {
		if foreign.MatchString(name) {
			continue
		}
		files = append(files, filepath.Join(root, name))
	}
	return files
}

// foreign are the files that others wrote, or machines did.
var foreign = regexp.MustCompile(`(^LICENSE|^NOTICE|\.sum|\.pb\.go|_pb2(_grpc)?\.pyi?|/testdata/.*|\.png)$`)
