package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/docs"
	"github.com/snakepit-go/snakepit/internal/nearest"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) manualCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "manual [PAGE [HEADING…]]",
		Short: "Print a page of the manual",
		Long: `Print a page of the manual as Markdown, or only the section whose heading has the given words. Without
a page, list the pages. The program carries the manual of its own version, without the pictures.`,
		Example:           "  snakepit manual\n  snakepit manual sessions | less\n  snakepit manual json cluster status",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: completePage,
	}, func(_ context.Context, args []string) error {
		text, err := manualText(args)
		if err != nil {
			return err
		}
		_, err = io.WriteString(p.stdout, text)
		return err
	})
}

func manualText(args []string) (string, error) {
	pages := manualPages()
	if len(args) == 0 {
		return pageList(pages), nil
	}
	if len(args) > 1 && pages[pageName(args[0]+"-"+args[1])] != "" {
		args = append([]string{args[0] + "-" + args[1]}, args[2:]...)
	}
	file, anchor, _ := strings.Cut(args[0], "#")
	name := pageName(file)
	page, ok := pages[name]
	if !ok {
		hint := cmp.Or(nearest.Hint(name, maps.Keys(pages)), "`snakepit manual` lists the pages")
		return "", output.Usagef("the manual has no page %q: %s", output.Clip(args[0]), hint)
	}
	return section(page, anchor+" "+strings.Join(args[1:], " "))
}

// manualPages returns the text of each page by its name. Reading embedded files can't fail.
func manualPages() map[string]string {
	pages := map[string]string{}
	for _, pattern := range []string{"*.md", "reference/*.md"} {
		files, _ := fs.Glob(docs.Pages, pattern)
		for _, file := range files {
			text, _ := docs.Pages.ReadFile(file)
			pages[pageName(file)] = string(text)
		}
	}
	return pages
}

// pageName also takes the target of a link in a page.
func pageName(file string) string { return strings.TrimSuffix(path.Base(strings.ToLower(file)), ".md") }

func pageList(pages map[string]string) string {
	return aligned(func(w io.Writer) {
		for _, name := range slices.Sorted(maps.Keys(pages)) {
			title, _, _ := strings.Cut(pages[name], "\n")
			_, _ = fmt.Fprintf(w, "%s\t%s\n", name, strings.TrimPrefix(title, "# "))
		}
	})
}

// heading is a heading of a page, and the offset of its line.
type heading struct {
	title         string
	level, offset int
}

func headings(page string) (all []heading) {
	offset, inCode := 0, false
	for line := range strings.Lines(page) {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
		}
		marks, title, _ := strings.Cut(line, " ")
		if !inCode && marks != "" && strings.Trim(marks, "#") == "" {
			all = append(all, heading{strings.TrimSpace(title), len(marks), offset})
		}
		offset += len(line)
	}
	return all
}

// section returns the shortest heading that has these words, with all that stands under it. Without words it's the page.
func section(page, words string) (string, error) {
	all, wanted := headings(page), letters(words)
	if wanted == "" {
		return page, nil
	}
	matching := slices.DeleteFunc(slices.Clone(all), func(h heading) bool { return !strings.Contains(letters(h.title), wanted) })
	if len(matching) == 0 {
		var titles strings.Builder
		for _, h := range all {
			titles.WriteString("\n  " + h.title)
		}
		return "", output.Usagef("the page has no heading %q; its headings are:%s", output.Clip(strings.TrimSpace(words)), titles.String())
	}
	best := slices.MinFunc(matching, func(a, b heading) int { return len(letters(a.title)) - len(letters(b.title)) })
	for _, next := range all {
		if next.offset > best.offset && next.level <= best.level {
			return page[best.offset:next.offset], nil
		}
	}
	return page[best.offset:], nil
}

// letters makes a heading and its anchor alike. The program's name before a command or a class doesn't count.
func letters(text string) string {
	words := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return strings.TrimPrefix(strings.Join(words, ""), "snakepit")
}

func completePage(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return slices.Sorted(maps.Keys(manualPages())), cobra.ShellCompDirectiveNoFileComp
}
