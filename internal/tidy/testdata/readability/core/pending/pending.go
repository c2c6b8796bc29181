package pending

var stirred bool
