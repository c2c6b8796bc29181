package mistyped

var _ int = "text"
