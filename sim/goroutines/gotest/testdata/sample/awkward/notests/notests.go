package notests

func Unused() int { return 1 }
