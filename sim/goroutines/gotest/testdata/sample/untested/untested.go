package untested

var _ = missing
