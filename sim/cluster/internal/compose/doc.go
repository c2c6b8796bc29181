// Package compose makes the operations in which features meet. It draws commands and their options
// from the grammar in the command table, so a new command or option is drawn without further code,
// and nests them in scripts, databases and transactions, which may watch a key.
//
//	grammar.go, values.go  draw an operation
//	states.go              puts a key into a state that a command would rarely find
//	plain.go               draws single commands for the linearizability checker's history
//	operation.go           its form in a plan, and its keys
//	request.go             its form on the wire
//	reference.go           judges its replies and effects, given the keys that it found
//	model.go               does so again with the linearizability checker's model, where that can
//	respell.go             turns further commands into those that the model has
//	laws.go                judges the effect of any command by rules that hold for all
//	features.go            names its options and its nesting, for the gaps of a sweep
//
// The operations have keys of their own, in the slots of the other keys. The simulator's check of
// acknowledged writes shows that each operation found its keys in their latest versions. Together
// with the judgement here, that makes the operations linearizable.
//
// The model lacks geo commands, HyperLogLogs, floats, encodings and large collections. It judges
// neither errors nor an MGET of a collection.
package compose
