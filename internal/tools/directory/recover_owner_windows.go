package directory

// returnToOwner does nothing, because new files inherit the permissions of their directory.
func returnToOwner(string) error { return nil }
