package n

var stirred bool // want retired-word
