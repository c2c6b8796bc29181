// Package status implements `embernode status`. It takes a survey, diagnoses it, and prints the
// nodes, the problems and their remedies.
package status
