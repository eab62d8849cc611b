package assembly_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestProgramWithoutS3IsToldHowToGetIt(t *testing.T) {
	t.Parallel()
	err := assembly.Check(assembly.Config{Adapter: "tools", Set: []string{"backup_dir=s3://vault/shop"}})
	if errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), "s3.Driver()") {
		t.Errorf("got %v", err)
	}
}
