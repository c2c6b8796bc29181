// Package info describes a node for INFO, MEMORY STATS and CLIENT LIST. It reads the other
// components, and nothing that it computes affects them. Its own state is the samples for rates,
// the counters at the last CONFIG RESETSTAT, and the progress of loading.
package info
