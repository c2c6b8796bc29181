// Package env is what the actors of a simulated cluster share: the world, the layout of the nodes,
// the facts, and the phase of the run. The actors (packages node, client, operator and drill)
// do not import each other. They see a node through package facts, and declare in an interface of
// their own what else they need of another actor.
package env
