package setup

func covered() bool { return true }
