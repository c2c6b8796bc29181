// Package nodetest starts embernode processes, and clusters of them, for tests. Only tests import
// it.
//
// A package whose TestMain calls [Main] needs no other binary: [Start] runs the test binary as
// embernode. [Launch] runs any other command line, such as an earlier release in a network
// namespace.
//
// On Linux the nodes keep their files in memory, because a slow fsync causes failovers.
package nodetest
