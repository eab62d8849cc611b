//go:build integration && models

package models_test

import (
	"os"
	"testing"

	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/integration/models/testdata/typed"
)

func TestTensorsAndArrowMakeTheRoundTripOfAGeneratedClient(t *testing.T) {
	python := "python=" + os.Getenv("SNAKEPIT_TEST_MODELS_PYTHON")
	const path = "integration/models/testdata/typed"
	goRun(t, "./cmd/snakepit", "gen", "go", path+".py", "--out", path+"/typed.gen.go", "--check", "--set", python)
	sp, err := embed.Start(t.Context(), embed.Config{Adapter: "testdata/typed.py", Workers: 1, Set: []string{python}})
	noError(t, err)
	defer func() { noError(t, sp.Close()) }()
	client := typed.New(sp)
	got, err := client.Samples(t.Context())
	noError(t, err)
	same, err := client.AreSamples(t.Context(), typed.AreSamplesArgs{Plain: got.V0, IDs: got.V1, Matrix: got.V2, Table: got.V3})
	if err != nil || !same {
		t.Errorf("%+v came back otherwise: %v", got, err)
	}
}
