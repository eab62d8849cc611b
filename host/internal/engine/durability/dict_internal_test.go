package durability

import "testing"

func TestMissingDictNeverServesAgain(t *testing.T) {
	t.Parallel()
	all := []dictState{dictAwake, dictSealed, dictMissing}
	for _, from := range all {
		for _, to := range all {
			want := to
			if from == dictMissing {
				want = dictMissing
			}
			d := &dict{state: from}
			d.transition(to)
			if !d.is(want) {
				t.Errorf("from %d to %d: the state is %d", from, to, d.state)
			}
		}
	}
}
