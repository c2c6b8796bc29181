package nofunctions

func Unused() int { return 1 }
