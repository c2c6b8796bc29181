package names

func Used() int { return 1 }
