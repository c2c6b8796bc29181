package words

func Reigns() {}
