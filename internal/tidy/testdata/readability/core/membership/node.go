// Package membership. It is an implementation package: its exported names keep working, but new
// programs should not use them.
package membership

type Node struct {
	part  // want embedding
	*more // want embedding
	named part
}

type other struct{ part }
