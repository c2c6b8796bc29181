// Package respconn reads the replies that the actors of a simulated cluster get from a node.
package respconn
