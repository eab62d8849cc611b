package proc

// Tree is a process table by parent.
type Tree map[int][]Stat

// NewTree sorts a table by parent.
func NewTree(all []Stat) Tree {
	t := make(Tree, len(all))
	for _, s := range all {
		t[s.PPID] = append(t[s.PPID], s)
	}
	return t
}

// Below returns the processes that descend from root, parents before their children. Root
// is never among them, even if the table holds a ring, as it may because it's read in pieces.
func (t Tree) Below(root int) []Stat {
	seen := map[int]bool{root: true}
	var below []Stat
	parent := root
	for at := 0; ; at++ { // below is also the queue of the parents that are still to be visited
		for _, s := range t[parent] {
			if !seen[s.PID] {
				seen[s.PID] = true
				below = append(below, s)
			}
		}
		if at == len(below) {
			return below
		}
		parent = below[at].PID
	}
}

// Below returns the processes in all that descend from root, as [Tree.Below] does.
func Below(root int, all []Stat) []Stat { return NewTree(all).Below(root) }
