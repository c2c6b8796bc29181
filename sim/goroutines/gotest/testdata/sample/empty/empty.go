package empty

// go vet rejects this.
func isOne(n int) bool { return n == 1 || n == 1 }
