// Command interpreter lets Python cells analyse a CSV file in a sandbox. They ask this program for exchange
// rates, draw a chart, and survive a crash. A real program would get such cells from a model or a customer.
//
//	go run ./examples/interpreter
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/host/embed"
)

// options are what the flags say.
type options struct {
	python, csv, chart string
}

func main() {
	var o options
	flag.StringVar(&o.python, "python", "", "an `interpreter` with the SDK, pandas and matplotlib (default: the host installs them)")
	flag.StringVar(&o.csv, "csv", "examples/interpreter/sales.csv", "a `file` with the columns tea, amount and currency")
	flag.StringVar(&o.chart, "chart", "chart.png", "the `file` for the chart")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "interpreter:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	knobs := []string{"host_tools=rate", "packages=pandas,matplotlib"}
	if o.python != "" {
		knobs = []string{"host_tools=rate", "python=" + o.python}
	}
	sp, err := embed.Start(ctx, embed.Config{Adapter: interpreter.Adapter, Workers: 1, Set: knobs, Progress: os.Stderr})
	if err != nil {
		return err
	}
	return errors.Join(analyse(ctx, sp, o), sp.Close())
}

func cells() []string {
	return []string{
		"import pandas as pd\nsales = pd.read_csv('sales.csv')\nprint(len(sales), 'sales')",
		"rates = {c: host.rate(currency=c) for c in sales.currency.unique()}\n" +
			"euros = (sales.amount * sales.currency.map(rates)).groupby(sales.tea).sum().round()\neuros.to_dict()",
		"del euros\nimport ctypes\nctypes.string_at(0)",
		"euros.sort_values().plot.barh(title='Sales in euros', figsize=(9, 4));",
	}
}

func analyse(ctx context.Context, sp snakepit.Caller, o options) error {
	csv, err := os.ReadFile(o.csv)
	if err != nil {
		return err
	}
	py := interpreter.New(sp, snakepit.Session("demo"))
	if err := errors.Join(snakepit.Handle(ctx, sp, "rate", rate), py.PutFile(ctx, "sales.csv", csv)); err != nil {
		return err
	}
	var result interpreter.Result
	for _, code := range cells() {
		say(">>> %s\n", strings.ReplaceAll(code, "\n", "\n... "))
		result, err = py.Stream(ctx, code, os.Stdout, os.Stderr)
		if err != nil {
			return err
		}
		if result.Value != "" {
			say("%s\n", result.Value)
		}
		if result.Error != nil {
			say("%v (state: %s)\n", result.Error, result.State)
		}
	}
	if len(result.Images) == 0 {
		return errors.New("the last cell has drawn no chart")
	}
	say("The chart is in %s\n", o.chart)
	return os.WriteFile(o.chart, result.Images[0].Content, 0o600)
}

// rateQuery is the arguments of the host tool rate.
type rateQuery struct {
	Currency string `json:"currency"`
}

// rate gives a made-up price of a currency in euros. Cells have no network, so they ask the program.
func rate(_ context.Context, q rateQuery) (float64, error) {
	euros, ok := map[string]float64{"EUR": 1, "GBP": 1.2, "USD": 0.9, "JPY": 0.006}[q.Currency]
	if !ok {
		return 0, snakepit.Public(fmt.Errorf("there is no rate for %q", q.Currency))
	}
	return euros, nil
}

func say(format string, args ...any) { _, _ = fmt.Fprintf(os.Stdout, format, args...) }
