package hardware_test

import (
	"encoding/json"
	"testing"

	"github.com/snakepit-go/snakepit/internal/hardware"
)

func TestInstancesAreAListInJSON(t *testing.T) {
	t.Parallel()
	d := hardware.Device{MIG: "MIG-1 MIG-2"}
	text, err := json.Marshal(d)
	if want := `{"index":0,"name":"","uuid":"","memory_total_bytes":0,"memory_free_bytes":0,"mig":["MIG-1","MIG-2"]}`; err != nil || string(text) != want {
		t.Errorf("%s, %v", text, err)
	}
	var back hardware.Device
	if err := json.Unmarshal(text, &back); err != nil || back != d {
		t.Errorf("%+v, %v", back, err)
	}
}
