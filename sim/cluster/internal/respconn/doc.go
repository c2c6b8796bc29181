// Package respconn is the connection on which the clients, operators and drills of a simulated
// cluster speak RESP to a node.
package respconn
