//go:build integration && linux

package integration_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestRecipesWorkAsWritten begins each recipe in an empty folder, as a reader who has come for only that recipe does.
func TestRecipesWorkAsWritten(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, recipe := range strings.Split(page(t, "docs/recipes.md"), "\n## ")[1:] {
		title, _, _ := strings.Cut(recipe, "\n")
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			text := withFreeAddress(t, recipe)
			for _, address := range []string{"127.0.0.1:7071", "127.0.0.1:7072", "127.0.0.1:7073"} {
				text = strings.ReplaceAll(text, address, program.FreeAddress(t))
			}
			p := newPlace(t)
			p.useOurEnvironment(t)
			p.wantTranscript(t, text)
		})
	}
}

// The recipe's own commands show no Go program, so this test builds the clients that they generate.
func TestOldAndNewGoClientFitTheRecipesToolThatHasBothNames(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	versions := program.Blocks(page(t, "docs/recipes.md"), "python")
	before, both, after := versions[0], versions[1], versions[2]
	for field, version := range map[string]string{"Coupon": before, "Discount": after} {
		t.Run(field, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			p.useOurEnvironment(t)
			p.write(t, "shop.py", version)
			p.write(t, "both.py", both)
			p.write(t, "main.go", strings.Replace(shopClient, "FIELD", field, 1))
			if out := p.shell(t, "snakepit gen go shop.py --package main --out tools.go"); out != "" {
				t.Fatal(out)
			}
			build := exec.CommandContext(t.Context(), "go", "build", "-o", filepath.Join(p.dir, "client"),
				filepath.Join(p.dir, "main.go"), filepath.Join(p.dir, "tools.go"))
			build.Dir = program.Root(t)
			if out, err := build.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			const script = "snakepit serve both.py --workers 1 > host.log 2>&1 &\nsnakepit status --wait 1m > /dev/null\n./client\nkill $!; wait"
			if got, want := p.shell(t, script), "<nil>\n3000 <nil>\n"; got != want {
				t.Errorf("CheckTools and the call gave %q, want %q", got, want)
			}
		})
	}
}

// shopClient checks its generated client against the running host, and sends a discount under the name FIELD.
const shopClient = `package main

import (
	"context"
	"fmt"
	"log"

	"github.com/snakepit-go/snakepit/host/client"
)

func main() {
	ctx := context.Background()
	sp, err := client.Dial(ctx, "")
	if err != nil {
		log.Fatal(err)
	}
	defer sp.Close()
	shop := New(sp)
	fmt.Println(shop.CheckTools(ctx))
	fmt.Println(shop.Total(ctx, TotalArgs{Order: Order{Cents: 4000, FIELD: new(1000)}}))
}
`
