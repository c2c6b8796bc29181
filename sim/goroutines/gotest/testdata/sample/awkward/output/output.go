package output

func Used() int { return 1 }

func Unused() int { return 2 }
