// Package operator has the simulated operators, whose inputs are part of the plan.
//
// An operator is a host that sends administrative commands, as a person with redis-cli would. Each
// input names a node and a command. The operator finishes one command before it starts the next,
// and retries after a timeout or a transient error.
//
// In a command, "@node-3" stands for a node's address and "#node-3" for its ID. A node may also be
// named by its role at the time when the command is sent; see env.Env.IndexOf.
//
//	1.5s input operator-1 node-2 CLUSTER MEET @node-1 7000
//	3s input operator-1 owner-866 CLUSTER SETSLOT 866 MIGRATING #node-2
//
// A CLUSTER MEET is finished when CLUSTER NODES lists the other node.
package operator
