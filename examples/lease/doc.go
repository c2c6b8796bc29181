// Command lease simulates a server that leases a lock to one client at a time. The guide in
// docs/simulator/your-protocol.md builds it from an empty directory, finding and fixing three bugs
// on the way. The other files in this directory are the guide's final result.
package main
