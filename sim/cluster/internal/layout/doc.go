// Package layout says where the nodes of a simulated cluster are: the names and addresses of their
// hosts, and the configuration with which they begin.
package layout
