// Package env holds the state that all components of a core.Node share: the current step, the
// settings, the keys, the cluster, the counters, and the flags with which a component asks for work
// later in the step. It has no behaviour of its own.
package env
