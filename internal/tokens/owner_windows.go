package tokens

// giveToOwner has nothing to do, since a folder inherits the data directory's access list.
func (DataDir) giveToOwner(string) error { return nil }
